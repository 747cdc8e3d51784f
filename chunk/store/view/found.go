package view

import (
	"math/bits"
	"slices"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
)

// found collects the series of several places. Each keeps the position where it was first found.
// All blocks are sorted alike. If they come first, a reader that takes the series in order needs
// each page only for a moment, and a small cache suffices.
type found struct {
	hits []Series
	next int // the likely position of the next series: most blocks have the same ones

	// table is a hash table of hits[:indexed] by id, with linear probing. A slot has a position
	// plus 1, or 0 if it is empty. A map would also store each id.
	table   []int32
	indexed int
}

// addBlock adds some series of a block. It leaves hits[:from] as they are.
func (f *found) addBlock(b *block.Block, ords []uint32, from int) error {
	ids, err := b.IDs(ords)
	if err != nil {
		return err
	}
	known := f.begin(len(ords))
	var parts []Part // the first part of each series, in one allocation
	for k, ord := range ords {
		switch i := f.position(ids[k], known); {
		case i < 0:
			parts = append(slices.Grow(parts, len(ords)-k), Part{b, ord})
			f.hits = append(f.hits, Series{ID: ids[k], Parts: slices.Clip(parts[len(parts)-1:])})
		case i >= from:
			f.hits[i].Parts = append(f.hits[i].Parts, Part{b, ord})
		}
	}
	return nil
}

// addMemory adds series of registries. It may keep the slice.
func (f *found) addMemory(hits []Series) {
	if len(f.hits) == 0 {
		f.hits = hits
		return
	}
	known := f.begin(len(hits))
	for _, h := range hits {
		if i := f.position(h.ID, known); i < 0 {
			f.hits = append(f.hits, h)
		} else if old := &f.hits[i]; old.Registry == nil {
			old.Registry, old.Ref = h.Registry, h.Ref
		}
	}
}

// begin begins a place with n series. It returns the number of series from earlier places.
func (f *found) begin(n int) int {
	f.next, f.hits = 0, slices.Grow(f.hits, max(0, n-len(f.hits)))
	return len(f.hits)
}

// position looks for a series among the first known hits. It returns −1 if it is not there.
func (f *found) position(id series.ID, known int) int {
	if known == 0 {
		return -1
	}
	if f.next < known && f.hits[f.next].ID == id {
		f.next++
		return f.next - 1
	}
	if len(f.table) < 2*known {
		f.table, f.indexed = make([]int32, 2<<bits.Len(uint(known))), 0
	}
	for ; f.indexed < known; f.indexed++ {
		*f.slot(f.hits[f.indexed].ID) = int32(f.indexed + 1)
	}
	f.next = int(*f.slot(id))
	return f.next - 1
}

// slot returns the slot of a series, or the empty one where it belongs.
func (f *found) slot(id series.ID) *int32 {
	for at := id.Lo; ; at++ {
		if s := &f.table[at&uint64(len(f.table)-1)]; *s == 0 || f.hits[*s-1].ID == id {
			return s
		}
	}
}
