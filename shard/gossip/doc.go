// Package gossip knows the nodes of a cluster: their addresses, who is up, and what the cluster
// has decided. All other packages get this as one value, the [shard.View], which changes with it.
//
//	                     ┌────────────── Membership ───────────────┐
//	memberlist (SWIM) ──▶│ who is up ─┐                            │
//	                     │            ├─▶ View ──▶ writer, reader, repair
//	peers' records ─────▶│ records ───┘                            │
//	                     │    └─▶ cluster.bin, node.json           │
//	                     └─────────────────────────────────────────┘
//
// # Identity
//
// A node is a UUID in node.json of its data folder, beside the UUID of its cluster. Its name and
// addresses may change. A cluster refuses nodes of other clusters. If a data folder is copied, two
// runs have the same UUID, and the later one ends. To memberlist each run of a node is a new
// member, so a node can come back at once.
//
// # Records
//
// The cluster keeps its state in a [merkle.Set] of records. A change is on the disk in cluster.bin
// before it is confirmed.
//
//	node/<uuid>                     zone, weight and state of a node, and since when
//	addr/<uuid>                     its name and addresses; only the node itself writes them
//	copied/<uuid>                   the epoch of the last change for which it has copied its data
//	level/<uuid>                    the last decision about write-consistency that it has applied
//	setting/replication-factor      how many copies are wanted
//	setting/replication-placed      how many copies there are
//	setting/write-consistency       one, quorum or all
//	setting/write-consistency-held  how many owners have every acknowledged sample
//	setting/deletes-swept           older records of deletes do not exist any more
//	delete/<uuid>                   a delete or a correction: see package tombstone
//
// A node broadcasts each record that it writes. Each node also sends its root to another one every
// second. If the roots differ, the nodes compare the digests of 64 buckets, and exchange the
// records of the buckets that differ:
//
//	a ──root──▶ b ──digests──▶ a ──records of differing buckets──▶ b ──newer records──▶ a
//
// # Life of a node
//
//	first of a cluster ──────────────────▶ active ──Leave, Forget──▶ leaving ──Left, Copied──▶ gone
//	with seeds ──▶ joining ──Activate──────▶ ╵
//
// All nodes that are leaving go with one change. It comes before joins and before another number of
// copies, so that nothing waits for a node that is dead and forgotten. Nodes that join seconds
// apart do so with one change, too.
//
// Each node tells others, at the addresses where they were last, that they belong to its cluster.
// So a node that lost its disk, and would found a second cluster, ends before it is ready.
//
// Down is no state: a node that does not answer keeps its partitions until an operator forgets or
// replaces it. The other nodes and the seeds are tried for ever, so a cluster that was split
// becomes one again.
package gossip
