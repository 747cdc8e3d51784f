// Package pack keeps the samples of chunks in a bucket. A pack is a row of immutable objects of
// about half a megabyte. A [Writer] returns a [Ref] for each chunk, and a [Reader] finds the chunk
// by it with one request.
//
//	packs/<ULID>/000000:  page │ page │ …
//	page:                 u32 length │ u32 CRC-32C │ zstd(entry │ entry │ …)
//	entry:                uvarint length │ times │ uvarint length │ data
//	Ref:                  ULID │ u32 object │ u32 offset of the page │ u32 entry
//
// Numbers are big endian. The checksum covers the place of the page and its compressed bytes. So a
// reader also notices an object under a wrong name.
package pack
