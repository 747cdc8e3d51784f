// Package repair keeps the replicas of the data equal, and moves data when nodes join or leave. It
// pulls: each node compares its data with its peers' data and fetches the samples that it lacks. It
// stores them through the ordinary append path. Both sides of a pair do so. The rule that merges
// samples does not depend on their order, so both nodes end with the union.
//
//	            ┌───────────── Repairer ─────────────┐  Question    ┌─ peer ─┐
//	Round ─────▶│ walk: sums → leaves → pieces       │─────────────▶│ Answer │
//	Step ──────▶│        → digests of series         │◀─────────────│        │
//	Repair ────▶│ take what differs ── Append ▶ store│◀── samples ──│ Fetch  │
//	            └────────────────────────────────────┘              └────────┘
//
// # The walk
//
// Two nodes first compare one sum of digests over all partitions that both own. Where the sums
// differ, they compare groups of partitions, then partitions, then the windows of each partition
// ([shard.Leaf]). They cut a window that differs into pieces of 30 s and compare the count and the
// digest of the samples in each piece. This shows when a node was away. If this node lacks most of
// the samples of the differing pieces, it fetches those pieces whole. Otherwise it compares the
// digests of single series, and fetches only the series that differ. So the traffic grows with the
// amount of missing data.
//
// # Writes on their way
//
// Under load the newest window always differs, because some writes have reached only one of the two
// nodes. So repair leaves samples alone that are younger than Options.Settle. It looks into a
// partition of the newest window only when the partition differed in several rounds in a row. A
// window that is over is repaired at once. So is a window that did not change since the last
// comparison.
//
// # Deletes
//
// A peer that has not yet applied a delete would give the deleted samples back. So two nodes are
// compared only when both have applied the same deletes. [Repairer.Delete] keeps samples that were
// requested before a delete from being stored after it.
//
// # Changes of the ring
//
// A node that gains partitions copies them with the same walk, in two passes. The first pass copies
// each partition from one owner. The second pass begins when all nodes know the new ring and no
// write by the old ring is under way any more. It copies from so many owners that every
// acknowledged write is found. The replicas need not be equal at the end, because the node also
// receives every new write. A node that is killed in the middle starts to compare again and loses
// nothing. The change is finished when all nodes that gain partitions have copied them.
// Before a walk, the node takes whole blocks of the times that it mostly lacks.
// Downsampled data has no digests. Each pass copies all of it, after the samples.
//
// A node that has lost partitions asks their owners to fetch from it what they lack. It drops its
// own copy when each owner has everything. A node that leaves hands over its partitions in the same
// way before it goes.
//
// When the write consistency is raised, writes must reach more owners than before. Each owner then
// walks the other owners once, to fetch writes that were acknowledged without it.
//
// A node that was restored from a backup, or whose log was repaired, has lost samples that it
// acknowledged. It fetches them from the other owners with the same walk. Until then no query
// relies on its copies.
package repair
