// Package doctor finds what is wrong with a node or a cluster, and says what helps.
//
//	minitruectl doctor ──▶ one node ──▶ each node: its Facts, and the nodes that it cannot reach
//	        └── Checkup ──▶ Examine ──▶ findings
//
// Nodes only tell facts. The rules are a pure function in the tool.
package doctor
