package shard

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"
)

const (
	virtual = 150 // number of points on the ring for a node of weight 1
	probes  = 4   // places on the ring from which a partition looks for nodes
)

// point is a position of a node on the ring (a virtual node).
type point struct {
	at   uint64
	node uint16
}

// points returns the points of all nodes that can own data, in ring order.
func (r *Ring) points() []point {
	var points []point
	for i, n := range r.nodes {
		if n.Observer {
			continue
		}
		name := append([]byte(cmp.Or(n.Place, n.ID)), '/')
		for k := range max(1, int(math.Round(virtual*cmp.Or(n.Weight, 1)))) {
			points = append(points, point{xxh3.Hash(strconv.AppendInt(name, int64(k), 10)), uint16(i)})
		}
	}
	slices.SortFunc(points, func(a, b point) int {
		if a.at != b.at {
			return cmp.Compare(a.at, b.at)
		}
		return cmp.Compare(a.node, b.node)
	})
	return points
}

// place assigns partitions to the nodes for which in returns true. Each partition looks for nodes
// from several places on the ring (Karger et al. 1997). It picks the nodes whose points follow most
// closely after one of these places, first one in each zone. With a single place, the random gaps
// between points would give nodes up to 8 % more or less than their share. Several places even that
// out (Appleton and O'Reilly, Multi-probe consistent hashing, 2015).
func (r *Ring) place(owners *[Partitions][]uint16, all []point, replication int, in func(i int) bool) {
	w := walker{zones: make([]int, len(r.nodes))}
	names := map[string]int{}
	members := 0
	part := make([]bool, len(r.nodes))
	for i, n := range r.nodes {
		if part[i] = in(i); part[i] {
			members++
			if _, ok := names[n.Zone]; !ok {
				names[n.Zone] = len(names)
			}
			w.zones[i] = names[n.Zone]
		}
	}
	points := make([]point, 0, len(all))
	for _, p := range all {
		if part[p.node] {
			points = append(points, p)
		}
	}
	w.index(points)
	want := min(replication, members)
	w.want, w.wantZones = want, min(want, len(names))
	room := make([]uint16, Partitions*want)
	for p := range owners {
		owners[p] = w.collect(room[p*want:p*want:(p+1)*want], p)
	}
}

// walker finds the nodes that follow the places of a partition.
type walker struct {
	points []point
	// Index by the highest bits of a place; gives the first point there or after it.
	starts          []int32
	shift           int
	zones           []int // zone of each node
	want, wantZones int
	skipped         []uint16

	// odd spreads the kth places of all partitions evenly over the ring, in an order of its own for
	// each k. So every arc gets its share.
	odd [probes]uint64
}

func (w *walker) index(points []point) {
	width := bits.Len(uint(len(points)))
	w.points, w.shift, w.starts = points, 64-width, make([]int32, 1<<width)
	for k := range w.odd {
		w.odd[k] = xxh3.HashString(strconv.Itoa(k)) | 1
	}
	i := 0
	for s := range w.starts {
		for i < len(points) && points[i].at>>w.shift < uint64(s) {
			i++
		}
		w.starts[s] = int32(i)
	}
}

// after returns the index of the first point at a place or after it. The ring wraps around at its
// end.
func (w *walker) after(place uint64) int {
	i := int(w.starts[place>>w.shift])
	for i < len(w.points) && w.points[i].at < place {
		i++
	}
	return i % len(w.points)
}

// collect appends the owners of a partition: first the nearest nodes of different zones, then the
// nearest of the rest.
func (w *walker) collect(out []uint16, partition int) []uint16 {
	if w.want == 0 {
		return out
	}
	var places [probes]uint64
	var at [probes]int
	for k := range places {
		const arc = 1 << 64 / Partitions
		places[k] = uint64(partition)*w.odd[k]%Partitions*arc + uint64(k)*(arc/probes)
		at[k] = w.after(places[k])
	}
	w.skipped = w.skipped[:0]
	for len(out) < w.want {
		if len(out) == w.wantZones && len(w.skipped) > 0 {
			n := min(w.want-len(out), len(w.skipped))
			out, w.skipped = append(out, w.skipped[:n]...), w.skipped[n:]
			continue
		}
		nearest := 0
		for k := 1; k < probes; k++ {
			if w.points[at[k]].at-places[k] < w.points[at[nearest]].at-places[nearest] { // modulo 2⁶⁴
				nearest = k
			}
		}
		n := w.points[at[nearest]].node
		if at[nearest]++; at[nearest] == len(w.points) {
			at[nearest] = 0
		}
		switch {
		case slices.Contains(out, n) || slices.Contains(w.skipped, n):
		case len(out) < w.wantZones && slices.ContainsFunc(out, func(o uint16) bool { return w.zones[o] == w.zones[n] }):
			w.skipped = append(w.skipped, n)
		default:
			out = append(out, n)
		}
	}
	return out
}
