package write

import (
	"math/bits"
	"slices"

	"github.com/minitrue/minitrue/shard"
)

// nodeSet is a set of nodes by their index in a ring.
type nodeSet [shard.MaxNodes / 64]uint64

func newNodeSet(list []uint16) (s nodeSet) {
	for _, n := range list {
		s.add(int(n))
	}
	return s
}

func (s *nodeSet) add(n int)      { s[n/64] |= 1 << (n % 64) }
func (s *nodeSet) has(n int) bool { return s[n/64]>>(n%64)&1 == 1 }

// common returns the number of nodes in both sets.
func (s *nodeSet) common(o *nodeSet) int {
	n := 0
	for i := range s {
		n += bits.OnesCount64(s[i] & o[i])
	}
	return n
}

// minus returns s without the nodes of o.
func (s *nodeSet) minus(o *nodeSet) nodeSet {
	out := *s
	for i := range out {
		out[i] &^= o[i]
	}
	return out
}

// route lists the nodes that get the writes of some partitions.
type route struct {
	owners, next nodeSet
	writers      []uint16 // owners and next owners, sorted
	index        uint16   // in routes.all
}

// routes are the routes of one ring.
type routes struct {
	ring  *shard.Ring
	of    [shard.Partitions]uint16 // partition → index in all
	all   []route
	cache seriesCache
}

func newRoutes(r *shard.Ring) *routes {
	rs := &routes{ring: r}
	type key struct{ owners, next nodeSet }
	known := map[key]uint16{}
	for p := range rs.of {
		k := key{newNodeSet(r.Owners(uint16(p))), newNodeSet(r.Next(uint16(p)))}
		i, ok := known[k]
		if !ok {
			i = uint16(len(rs.all))
			known[k] = i
			writers := slices.Clone(r.Writers(uint16(p)))
			slices.Sort(writers)
			rs.all = append(rs.all, route{k.owners, k.next, writers, i})
		}
		rs.of[p] = i
	}
	return rs
}
