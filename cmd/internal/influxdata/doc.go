// Package influxdata reads the history in an InfluxDB, from an export or over HTTP. Its samples get
// the names that a node gives to live lines, so history and present are one series.
//
//	export ──┬─ plain numbers ───────────────┬─▶ Converter ──▶ Run, Run, …
//	         └─ texts, entities ──▶ spool ───┤
//	server ──── rows ──▶ Point ──────────────┘
//
// An export has one field a line, and is not in the order of time. But the name of an entity of
// Home Assistant depends on all of its fields, and a text ends the text before it. So the spool
// joins and sorts such lines.
package influxdata
