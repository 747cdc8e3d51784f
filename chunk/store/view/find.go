package view

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/head"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Series is a selected series, and the places that may have samples of it.
type Series struct {
	ID       series.ID
	Registry *head.Registry // the newest registry that has it; nil means none
	Ref      head.Ref       // in Registry
	Parts    []Part         // one for each block
	Class    int            // class of its retention; 0 if nobody needs it
}

// RefIn returns the ref of the series in a memtable, or 0.
func (h *Series) RefIn(t *Table) head.Ref {
	if h.Registry == nil || h.Registry == t.Registry {
		return h.Ref
	}
	return t.Registry.Ref(h.ID)
}

type Part struct {
	Block *block.Block
	Ord   uint32
}

// Find returns the selected series that may have samples in [mint, maxt], in no order.
func (v *View) Find(ctx context.Context, mint, maxt int64, ms []*labels.Matcher) ([]Series, error) {
	hits, err := v.look(ctx, mint, maxt, ms)
	v.Recovered(err)
	return hits, err
}

func (v *View) look(ctx context.Context, mint, maxt int64, ms []*labels.Matcher) ([]Series, error) {
	only := Limit(ctx)
	var hits []Series
	if v.inMemory(mint, maxt) {
		hits = v.FindInMemory(only, ms)
	}
	var byID map[series.ID]int // made only if there is a second source
	for _, b := range v.Blocks {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if m := b.Meta(); m.MinTime > maxt || m.MaxTime < mint {
			continue
		}
		ords, err := b.Postings(ms...)
		if err == nil && only != nil {
			ords, err = b.Within(ords, only)
		}
		if err != nil {
			return nil, err
		}
		if byID == nil && len(hits) > 0 && len(ords) > 0 {
			byID = make(map[series.ID]int, max(len(hits), len(ords)))
			for i := range hits {
				byID[hits[i].ID] = i
			}
		}
		hits = slices.Grow(hits, len(ords))
		parts := make([]Part, len(ords)) // the first part of each series, in one allocation
		for k, ord := range ords {
			id, err := b.ID(ord)
			if err != nil {
				return nil, err
			}
			if i, ok := byID[id]; ok {
				hits[i].Parts = append(hits[i].Parts, Part{b, ord})
				continue
			}
			if byID != nil {
				byID[id] = len(hits)
			}
			parts[k] = Part{b, ord}
			hits = append(hits, Series{ID: id, Parts: parts[k : k+1 : k+1]})
		}
	}
	v.Classify(hits, mint)
	return hits, nil
}

// Limit returns the partitions that ctx limits a reader to, or nil for all.
func Limit(ctx context.Context) *shard.Set {
	only := shard.Only(ctx)
	if only != nil && only.Len() == shard.Partitions {
		return nil
	}
	return only
}

// FindInMemory returns the selected series with samples in a memtable. If only is not nil, it
// limits them to some partitions.
func (v *View) FindInMemory(only *shard.Set, ms []*labels.Matcher) (hits []Series) {
	var seen map[series.ID]bool // made only if there is a second registry
	for i, r := range v.Registries {
		if i == 1 {
			seen = make(map[series.ID]bool, len(hits))
			for j := range hits {
				seen[hits[j].ID] = true
			}
		}
		refs := r.SelectWithin(only, ms...)
		hits = slices.Grow(hits, len(refs))
		for _, ref := range refs {
			id := r.ID(ref)
			if seen[id] || !slices.ContainsFunc(v.Tables, func(t *Table) bool { return t.Registry == r && t.Has(ref) }) {
				continue
			}
			if seen != nil {
				seen[id] = true
			}
			hits = append(hits, Series{ID: id, Registry: r, Ref: ref})
		}
	}
	return hits
}

func (v *View) inMemory(mint, maxt int64) bool {
	return slices.ContainsFunc(v.Tables, func(t *Table) bool {
		lo, hi := t.Bounds()
		return lo <= maxt && hi >= mint
	})
}

func (v *View) Labels(h *Series, b *labels.ScratchBuilder) labels.Labels {
	if h.Registry != nil {
		return h.Registry.Labels(h.Ref, b)
	}
	return h.Parts[0].Block.Labels(h.Parts[0].Ord, b)
}
