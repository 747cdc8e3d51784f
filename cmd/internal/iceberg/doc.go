// Package iceberg keeps an Apache Iceberg table (format version 2) equal to the complete days of a
// cluster. Other engines read the table without MiniTrue.
//
//	data/2026-01-02/<digest>-<id>.parquet   a row for each sample, sorted by metric and device
//	metadata/<id>-files.avro                the manifest: all files of a version
//	metadata/<id>-list.avro                 the manifest list: that one manifest
//	metadata/v7.metadata.json               a version, with one snapshot
//	metadata/version-hint.text              7
//
// The name of a data file has the digest of its day. Digests add up, so one question to the cluster
// shows whether any day has changed, and bisection finds the day. The table is the only state.
//
// Each version is complete by itself. If two nodes ever write at once, one version is lost, and the
// next comparison writes its days again.
package iceberg
