// Package archive moves old samples to a bucket, and keeps one copy there for the whole cluster.
//
//	blocks of a period ──first owner──▶ pack ──each owner──▶ stub in place of the blocks
//
//	packs/<ULID>/    samples (package pack), and the files of a stub for them (package block)
//	claims/<ULID>    the packs that one node uses; only that node writes it
//	unused/<ULID>    since when no node claims a pack
//
// # Moving
//
// A node replaces the blocks of a period when packs have the same digest for each partition. So
// moving never changes the samples of a node, and needs no lock and no order among nodes. Where no
// pack is equal, the first owner of the partition writes one, and the others wait. Late samples,
// deletes and retention only make the digests differ again.
//
// A pack is worn when some of its partitions are claimed no more. It may hold deleted samples, so
// the owners write the rest again.
//
// # Inheriting
//
// A node knows a partition when it has all stubs for it. A new owner gets their list from a node
// that knows the partition. If no node does, all copies were lost, and the claims give the list.
//
// # Removing
//
// One node removes packs without a claim, and claims of former nodes. It waits until every member
// has renewed its claim long after that. A member renews only while it knows all its partitions.
package archive
