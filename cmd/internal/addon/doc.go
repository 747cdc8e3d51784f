// Package addon has what a node needs to run as an add-on of Home Assistant: its options, the broker
// that the Supervisor names, and data that the Supervisor can back up while the node runs.
//
//	/data/options.json   the Supervisor writes it
//	/data/live           the data folder of the running node; backups leave it out
//	/data/saved          the last snapshot, or the data folder of the stopped node
//
// A restore empties /data, and brings back only saved. The next start makes it the live folder.
package addon
