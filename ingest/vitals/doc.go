// Package vitals stores each minute how devices and nodes are, for alerts and for graphs:
//
//	device_last_seen_seconds{device_id}   when the last message came, in Unix time
//	device_pause_seconds{device_id}       the longest pause that the device usually makes
//	minitrue_node_last_up_seconds{node}   when the node was last reached, in Unix time
//	minitrue_disk_free_bytes{node}        room on the disk with the data
//	minitrue_disk_size_bytes{node}
//	minitrue_backup_due_seconds{node}     when a backup or a trial restore is due, in Unix time
//
// Every node stores what it knows, for full minutes. Of two samples with one time, the larger wins.
// So the node that heard a device last decides, and a node is up if one other says so.
package vitals
