// Package store is the only door to the samples of one node. It joins the log, the head and the
// blocks, and keeps two promises: samples that Append accepted survive a crash, and queries see
// them at once, bit for bit.
//
//	Append ──▶ log ──fsync──▶ done
//	      └──▶ memtable ──freeze──▶ frozen memtable ──flush──▶ blocks ──compact──▶ fewer blocks
//	                                     └── then its part of the log is removed
//	queries ◀── view: all memtables and blocks
//
// The packages below this one each know one thing:
//
//	view        reads samples, without deleted and expired ones
//	ledger      digests, by which replicas compare their samples
//	tombstone   deletes
//	retention   how long each series is kept
//	exemplars   the newest exemplars, in memory
//	reserve     room on the disk for deletes when it is full
//
// # Memtables
//
// The store freezes the active memtable when it is full or old, and begins a new log segment with
// the next one. The log repeats the labels of a series in each memtable's part. So each part can be
// replayed alone, and is removed when its memtable is flushed. There is no checkpoint.
//
// Replicas get the same writes and would all flush at the same moment. So after a start, and after
// a flush that a client asked for, the first memtable is frozen early. How early depends on the
// node's name.
//
// # Series that come and go
//
// A registry holds the labels of active series, and several memtables share one. When more than a
// quarter of its series have had no sample for half an hour, the next memtable begins with a new
// registry. An idle series thus leaves memory with the last memtable that has samples of it.
//
// # Background work
//
// Flushes, merges and repairs are throttled (package throttle). A flush starts with a tenth of the
// time and speeds up as the next memtable fills. It runs at full speed when that is a quarter full,
// or when a caller waits for the flush.
//
// # Deletes
//
// Delete flushes memory, and then writes a tombstone. Queries hide what the tombstone covers in
// older blocks, and merges drop it for good. A tombstone is removed when no block needs it.
//
// # Retention
//
// Queries hide expired samples at once. Merges drop them, and a block with samples that expired
// most of a day ago is rewritten. Samples stay on the disk until their buckets are made, and for an
// hour after a stricter retention was set.
//
// # Partitions
//
// Each series belongs to one partition (package shard). A context can limit a reader to some
// partitions. Merges drop the partitions that this node does not own.
//
// # Stubs
//
// Package archive replaces old blocks by stubs. Readers, digests and tombstones treat a stub like
// any block. Merges and snapshots leave it out.
//
// # Damage
//
// If a checksum of a block fails, the store rebuilds its index or moves the block to quarantine,
// and the reader tries again. The status lists quarantined blocks.
//
// # Locks
//
// A goroutine takes them in this order:
//
//	ledger.one   while digests are counted
//	gate         for reading while a batch goes to the log and the memtable,
//	             for writing while the active memtable is exchanged
//	viewMu       for moments only; guards what readers see
//
// An append holds none of them while it waits for its fsync.
package store
