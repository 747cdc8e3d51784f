// Package backup copies data folders into buckets and back. A bucket may be a folder, or in S3,
// Google Cloud Storage or Azure.
//
//	<bucket>/
//	  backups/01J….json                 a manifest: every file of a backup, with its object, size and SHA-256
//	  blocks/01J…/chunks.parquet-<xxh>  a file of a block, named by what is in it
//	  files/<sha256>                    any other file
//
// Blocks never change, so a backup uploads only files that are not in the bucket yet. Most objects
// belong to several backups. The manifest is written last, so a backup that was killed has none.
// The next backup finds the files that it uploaded, or [Bucket.Prune] removes them later. An object
// is trusted if it was read back, or if a manifest lists it and its size is right. [Bucket.Verify]
// reads all objects.
//
// A [Scheduler] in each node makes backups by itself. The backups of all nodes for one moment are a
// [Round]. A round is found, kept and removed as one thing.
package backup
