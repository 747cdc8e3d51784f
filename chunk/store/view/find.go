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

// fewSeries is how many series keep the order of their arrival, as in Prometheus's head. That order
// decides between equal series in topk. More series take the order of the blocks.
const fewSeries = 256

func (v *View) look(ctx context.Context, mint, maxt int64, ms []*labels.Matcher) ([]Series, error) {
	only := Limit(ctx)
	var f found
	var recent []Series
	if v.inMemory(mint, maxt) {
		recent = v.FindInMemory(only, ms)
	}
	if len(recent) <= fewSeries {
		f.hits, recent = recent, nil
	}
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
		if err == nil {
			err = f.addBlock(b, ords, 0)
		}
		if err != nil {
			return nil, err
		}
	}
	f.addMemory(recent)
	v.Classify(f.hits, mint)
	return f.hits, nil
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
func (v *View) FindInMemory(only *shard.Set, ms []*labels.Matcher) []Series {
	var f found
	for _, r := range v.Registries {
		refs := r.SelectWithin(only, ms...)
		hits := make([]Series, 0, len(refs))
		for _, ref := range refs {
			if slices.ContainsFunc(v.Tables, func(t *Table) bool { return t.Registry == r && t.Has(ref) }) {
				hits = append(hits, Series{ID: r.ID(ref), Registry: r, Ref: ref})
			}
		}
		f.addMemory(hits)
	}
	return f.hits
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
