package head

import (
	"cmp"
	"slices"
	"strings"
)

// restEvery is how many series are looked at between two pauses.
const restEvery = 64

// Sorted returns all refs in the order of their labels. The caller must not change the slice.
// Sorting many new series takes long, and calls rest often to be throttled.
func (r *Registry) Sorted(rest func()) []Ref {
	r.sortMu.Lock()
	defer r.sortMu.Unlock()
	r.mu.RLock()
	fresh := slices.Clone(r.refs[len(r.sorted):])
	r.mu.RUnlock()
	if len(fresh) == 0 {
		return r.sorted
	}
	s := &sorter{Registry: r, rest: rest}
	s.sort(fresh, 0)
	merged := make([]Ref, 0, len(r.sorted)+len(fresh))
	old := r.sorted
	for len(old) > 0 && len(fresh) > 0 {
		if s.compare(old[0], fresh[0]) < 0 {
			merged, old = append(merged, old[0]), old[1:]
		} else {
			merged, fresh = append(merged, fresh[0]), fresh[1:]
		}
	}
	r.sorted = append(append(merged, old...), fresh...)
	return r.sorted
}

// sorter sorts series by their labels. It holds the lock for one series at a time, because sorting
// millions of them takes seconds.
type sorter struct {
	*Registry
	rest func()
	seen int
}

func (s *sorter) lock() {
	if s.seen++; s.seen%restEvery == 0 {
		s.rest()
	}
	s.mu.RLock()
}

// sort sorts series whose labels before an index are equal. It is a radix sort with a label as its
// digit. So it reads a series once for each label, and not once for each comparison.
func (s *sorter) sort(refs []Ref, index uint32) {
	if len(refs) <= 16 {
		slices.SortFunc(refs, s.compare)
		return
	}
	groups := map[uint32][]Ref{}
	var pairs []uint32 // by their first series; often that is their order already
	for _, ref := range refs {
		s.lock()
		p := s.pairAt(ref, index)
		s.mu.RUnlock()
		group := groups[p]
		if group == nil {
			pairs = append(pairs, p)
		}
		groups[p] = append(group, ref)
	}
	slices.SortFunc(pairs, func(a, b uint32) int {
		s.lock()
		defer s.mu.RUnlock()
		return s.comparePairs(a, b)
	})
	for _, p := range pairs {
		n := copy(refs, groups[p])
		if delete(groups, p); p != 0 {
			s.sort(refs[:n], index+1)
		}
		refs = refs[n:]
	}
}

// compare compares the labels of two series like labels.Compare.
func (s *sorter) compare(a, b Ref) int {
	s.lock()
	defer s.mu.RUnlock()
	for i := uint32(0); ; i++ {
		if pa, pb := s.pairAt(a, i), s.pairAt(b, i); pa != pb || pa == 0 {
			return s.comparePairs(pa, pb)
		}
	}
}

// pairAt returns pair i of a series, or 0 after its last one.
func (r *Registry) pairAt(ref Ref, i uint32) uint32 {
	if rec := r.series.at(uint32(ref)); i < uint32(rec.n) {
		return *r.labels.at(rec.labels + i)
	}
	return 0
}

func (r *Registry) comparePairs(a, b uint32) int {
	if a == 0 || b == 0 {
		return cmp.Compare(a, b)
	}
	pa, pb := r.pairs.at(a), r.pairs.at(b)
	if pa.name != pb.name {
		return strings.Compare(r.names[pa.name], r.names[pb.name])
	}
	return strings.Compare(pa.value, pb.value)
}
