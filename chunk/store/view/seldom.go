package view

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/pace"
)

// addSeldom adds the selected series that report seldom and may have a current reading from before
// mint (ms). hits are the series that [View.Find] has found in [mint, maxt].
func (v *View) addSeldom(ctx context.Context, hits []Series, mint, maxt int64, ms []*labels.Matcher) ([]Series, error) {
	from := pace.From(mint)
	f := found{hits: hits}
	for _, b := range v.Blocks {
		if !before(b, pace.Oldest(mint), mint) {
			continue
		}
		ords, err := v.seldomIn(ctx, b, ms)
		if err == nil {
			err = f.addBlock(b, ords, len(hits))
		}
		if err != nil {
			v.Recovered(err)
			return nil, err
		}
	}
	if !v.inMemory(mint, maxt) && v.inMemory(from, mint) {
		f.addMemory(v.FindInMemory(Limit(ctx), ms))
	}
	v.Classify(f.hits, from)
	return f.hits, nil
}

// seldomIn returns the selected series of a block that may report seldom. A delete changes the
// pauses of a series, so such a series counts too.
func (v *View) seldomIn(ctx context.Context, b *block.Block, ms []*labels.Matcher) ([]uint32, error) {
	seldom, err := b.Seldom()
	if err != nil || len(seldom) == 0 && v.Masks[b] == nil {
		return nil, err
	}
	ords, err := b.Postings(ms...)
	if err != nil {
		return nil, err
	}
	ords = slices.DeleteFunc(ords, func(ord uint32) bool {
		_, ok := slices.BinarySearch(seldom, ord)
		return !ok && len(v.deleted(Part{b, ord})) == 0
	})
	if only := Limit(ctx); only != nil {
		return b.Within(ords, only)
	}
	return ords, nil
}

// withHistory returns a series with the parts that decide for how long its readings are current: as
// many samples before mint (ms) as package pace looks at. They begin at since (ms) or later. It
// reads no samples.
func (v *View) withHistory(h *Series, mint int64) (_ *Series, since int64, _ error) {
	from := pace.From(mint)
	own := *h
	own.Parts = slices.Clone(h.Parts)
	var buf []byte
	cs, err := v.samples(nil, &buf, &own, from, mint-1, chunk.NeedNone, nil)
	if err != nil {
		return nil, 0, err
	}
	var ls labels.Labels
	for _, older := range v.older(from, mint) {
		end, samples := older.Meta().MaxTime, uint64(0)
		for i := range cs {
			switch {
			case cs[i].MinTime <= end:
			case cs[i].MaxTime >= mint:
				samples++
			default:
				samples += cs[i].Samples
			}
		}
		if samples > pace.Pauses {
			break
		}
		if slices.ContainsFunc(own.Parts, func(p Part) bool { return p.Block == older }) {
			continue
		}
		if ls.IsEmpty() {
			ls = v.Labels(h, &labels.ScratchBuilder{})
		}
		ord, ok, err := older.Find(ls)
		if err != nil {
			return nil, 0, err
		}
		if !ok {
			continue
		}
		one := Series{ID: h.ID, Class: h.Class, Parts: []Part{{older, ord}}}
		if cs, err = v.samples(cs, &buf, &one, from, mint-1, chunk.NeedNone, nil); err != nil {
			return nil, 0, err
		}
		own.Parts = append(own.Parts, one.Parts[0])
	}
	return &own, historyStart(cs, mint), nil
}

// historyStart returns a time (ms) from which enough samples follow before mint. Chunks may overlap
// and repeat samples, so one chunk must have enough on its own. Without chunks it returns mint.
func historyStart(cs []chunk.Chunk, mint int64) int64 {
	if len(cs) == 0 {
		return mint
	}
	since := pace.From(mint)
	for i := range cs {
		if cs[i].MaxTime < mint && cs[i].Samples > pace.Pauses {
			since = max(since, cs[i].MinTime)
		}
	}
	return since
}

// before reports whether a block ends in [from, mint).
func before(b *block.Block, from, mint int64) bool {
	end := b.End()
	return from <= end && end < mint
}

// older returns the blocks that end in [from, mint), the newest first.
func (v *View) older(from, mint int64) []*block.Block {
	var all []*block.Block
	for _, b := range v.Blocks {
		if before(b, from, mint) {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b *block.Block) int { return cmp.Compare(b.Meta().MaxTime, a.Meta().MaxTime) })
	return all
}
