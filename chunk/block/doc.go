// Package block reads and writes blocks: immutable folders with the samples of a range of time. A
// block is written under another name, synced, and then renamed into place.
//
//	<root>/01J.../
//	  meta.json        what the block has, and the sizes and checksums of its files
//	  series.parquet   one row for each series, sorted by labels
//	  chunks.parquet   one row for each chunk, sorted by series and time
//	  index            finds series by labels, and rows by series (package index)
//	  digests          digests by window and partition; may be missing
//	  days             statistics by day of fast sensors; may be missing (package days)
//
// The Parquet files are the data, and any Parquet reader understands them. The other files
// are derived. If the index is missing or damaged, it is made again.
//
// # How a read finds its bytes
//
// The index knows the rows of each series. In chunks.parquet, each statistics column of a row group
// is one page. A reader decompresses the columns that it needs and keeps them in the [Cache] as
// plain arrays, so a statistic is eight bytes at a known place. [Block.Joined] adds up the chunks
// of a day there. The samples are in data pages, which are read one at a time. Chunks of a row
// group with equal times share them in a dictionary.
//
//	┌──────┬───────────────── row group 0 ────────────────┬─ row group 1 ─┬────────┐
//	│ PAR1 │ header │ min_time … │ times │ data │ data │ … │ header │ …    │ footer │
//	└──────┴────────┴────────────┴───────┴──────┴──────┴───┴───────────────┴────────┘
//
// # Stubs
//
// A stub is a block that has its samples in a bucket. Its column data has the place of each chunk
// (package pack). Its column times has one byte for a series that reports seldom. All else is as in
// other blocks, so only [Block.Chunk] needs the bucket.
//
// # Damage
//
// The checksum of a page is verified whenever it is decompressed. The index is verified when the
// block is opened. Its pages are verified again about every second while they are in use, because
// the system may read them from the disk again. [Block.Verify] checks everything.
//
// # Lifetimes
//
// [Open] returns a block with one reference. [Block.Retain] adds one, and [Block.Release] drops
// one. The last Release unmaps the files. Decompressed data stays valid as long as a reader holds
// it.
package block
