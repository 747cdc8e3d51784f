// Package addon lets a node run as an add-on of Home Assistant. It reads the options, and asks the
// Supervisor for the broker. The Supervisor can back up the data while the node runs.
//
//	/data/options.json   the Supervisor writes it
//	/data/live           the data folder of the running node; backups leave it out
//	/data/saved          the last snapshot, or the data folder of the stopped node
//
// A restore empties /data, and brings back only saved. The next start makes it the live folder.
package addon
