// Package doctor finds the problems of a node or a cluster. Each comes with a remedy.
//
//	minitruectl doctor ──▶ one node ──▶ each node: its Facts, and the nodes that it cannot reach
//	        └── Checkup ──▶ Examine ──▶ findings
//
// Nodes only tell facts. The rules are a pure function in the tool.
package doctor
