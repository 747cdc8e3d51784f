// Command minitruectl is the tool for operators. It simulates sensors, shows the content of
// write-ahead logs and blocks, and verifies, saves, moves and restores data.
//
//	minitruectl simulate          simulate a house or plain sensors over MQTT
//	minitruectl wal dump|repair   show or repair the write-ahead log
//	minitruectl block inspect     describe a block
//	minitruectl health            check whether a node is ready
//	minitruectl doctor            look for problems, and say what helps
//	minitruectl password          create a user for the file of --config
//	minitruectl verify            check a data folder for damage
//	minitruectl backup            back up a data folder; list, verify, prune
//	minitruectl restore           create a data folder from a backup
//	minitruectl import            send data of other servers or files
//	minitruectl export            write samples to CSV, JSON or Parquet
//
// Flags use dashes, and underscores are accepted too. The exit code is 1 for a negative result,
// such as a damaged block, or a node that is not ready.
package main
