package view

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/head"
	"github.com/minitrue/minitrue/chunk/store/retention"
)

// Hide works out what retention hides now. Expired samples stay visible until their buckets are
// made. The caller holds the lock of the store's view.
func (v *View) Hide(p *retention.Policy, newest int64) {
	v.Policy, v.Cuts = p, p.Cuts(newest)
	v.shown = v.Cuts
	levels := p.Levels
	if v.Cuts == nil || len(levels) == 0 {
		return
	}
	made := slices.Repeat([]int64{retention.Never}, len(levels)+1)
	made[len(levels)] = math.MaxInt64
	for _, b := range v.Coarse {
		m := b.Meta()
		if i := retention.Level(p.Levels, m) - 1; i >= 0 {
			for _, c := range m.Covers {
				made[i] = max(made[i], c.End)
			}
		}
	}
	v.shown = make(retention.Cuts, len(v.Cuts))
	for class, levels := range v.Cuts {
		for level, cut := range levels {
			v.shown[class] = append(v.shown[class], min(cut, made[level]))
		}
	}
}

// Strict also hides expired samples whose buckets are not made yet. Digests need that, because
// replicas make buckets at different times.
func (v *View) Strict() *View {
	v.shown = v.Cuts
	return v
}

// Classify sets the classes of series, if a reader from mint on needs them.
func (v *View) Classify(hits []Series, mint int64) {
	if len(v.Policy.Rules) == 0 || mint >= v.Cuts.Latest() && v.bounds == nil {
		return
	}
	var b labels.ScratchBuilder
	for i := range hits {
		hits[i].Class = v.Policy.Class(v.Labels(&hits[i], &b))
	}
}

// CutOf returns the time before which the samples of a series are hidden, if it may hide a sample
// at t. It returns retention.Never for a series without a key.
func (v *View) CutOf(key []byte, t int64) int64 {
	if t >= v.shown.Latest() || key == nil {
		return retention.Never
	}
	return v.shown.Of(v.Policy.ClassOfKey(key), 0)
}

// Gone returns the times of a part of a series that are deleted or expired for a reader from mint
// on.
func (v *View) Gone(h *Series, p Part, level int, mint int64) []chunk.Interval {
	gone := v.deleted(p)
	if cut := v.shown.Of(h.Class, level); mint < cut {
		gone = append(gone, chunk.Interval{Min: math.MinInt64, Max: cut - 1})
	}
	return gone
}

// scanTable is Scan of a memtable without expired samples.
func (v *View) scanTable(dst []chunk.Chunk, buf *[]byte, t *Table, h *Series, ref head.Ref, mint, maxt int64, need chunk.Need) ([]chunk.Chunk, error) {
	cut := v.shown.Of(h.Class, 0)
	if lo, _ := t.Bounds(); mint >= cut || lo >= cut {
		return t.Scan(dst, buf, ref, mint, maxt, need)
	}
	wanted := need
	if need != nil {
		wanted = func(lo, hi int64) bool { return lo < cut || need(lo, hi) }
	}
	from := len(dst)
	dst, err := t.Scan(dst, buf, ref, mint, maxt, wanted)
	if err != nil {
		return nil, err
	}
	return DropBefore(dst, from, cut)
}

// DropBefore removes the samples before a time from the chunks dst[from:].
func DropBefore(dst []chunk.Chunk, from int, cut int64) ([]chunk.Chunk, error) {
	if !slices.ContainsFunc(dst[from:], func(c chunk.Chunk) bool { return c.MinTime < cut }) {
		return dst, nil
	}
	all := slices.Clone(dst[from:])
	dst = dst[:from]
	for _, c := range all {
		var err error
		if dst, err = chunk.Without(dst, c, []chunk.Interval{{Min: math.MinInt64, Max: cut - 1}}); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// hidden reports whether all samples of a series in [mint, maxt] are expired.
func (v *View) hidden(h *Series, mint, maxt int64) (bool, error) {
	cut := v.shown.Of(h.Class, 0)
	if mint >= cut || v.any(h, cut, maxt) {
		return false, nil
	}
	for _, p := range h.Parts {
		if p.Block.Meta().MinTime >= cut {
			return false, nil
		}
	}
	var buf []byte
	cs, err := v.chunks(nil, &buf, h, mint, maxt, chunk.NeedNone, nil)
	return len(cs) == 0, err
}

// DeletedOf returns the deleted times of a series of a block.
func (v *View) DeletedOf(b *block.Block, ord uint32) []chunk.Interval { return v.deleted(Part{b, ord}) }

// deleted returns the deleted times of a part of a series.
func (v *View) deleted(p Part) []chunk.Interval {
	if len(v.Masks) == 0 {
		return nil
	}
	return v.Masks[p.Block].Of(p.Ord)
}

// AgesOf returns the ages of a block. Without rules it returns none: retention then hides whole
// windows.
func (v *View) AgesOf(b *block.Block) (retention.Ages, error) {
	if len(v.Policy.Rules) == 0 {
		return retention.Ages{}, nil
	}
	return v.Ages.Of(b, v.Policy, v.Cuts)
}

// partlyHidden returns the selected series of a block if some series of the block have expired for
// a reader from mint on. Otherwise it returns nil.
func (v *View) partlyHidden(b *block.Block, mint int64, ms []*labels.Matcher) ([]Series, error) {
	if latest := v.shown.Latest(); mint >= latest || b.Meta().MinTime >= latest {
		return nil, nil
	}
	a, err := v.Ages.Of(b, v.Policy, v.Cuts)
	if err != nil {
		return nil, err
	}
	hides := false
	for class, age := range a.ByClass {
		hides = hides || age.Known && age.Ends < v.shown.Of(class, 0)
	}
	if !hides {
		return nil, nil
	}
	ords, err := b.Postings(ms...)
	if err != nil {
		return nil, err
	}
	hits := make([]Series, len(ords))
	for i, ord := range ords {
		hits[i].Parts = []Part{{b, ord}}
	}
	v.Classify(hits, mint)
	return hits, nil
}

// memoryHides reports whether memory may have expired samples for a reader from mint on.
func (v *View) memoryHides(mint int64) bool {
	latest := v.shown.Latest()
	return mint < latest && slices.ContainsFunc(v.Tables, func(t *Table) bool {
		lo, _ := t.Bounds()
		return lo < latest
	})
}

// FirstTimes returns the time of the first sample of each class of a block, for classes that
// retention has reached.
func (v *View) FirstTimes(b *block.Block) ([]int64, error) {
	m := b.Meta()
	if len(v.Policy.Rules) == 0 {
		return []int64{m.MinTime}, nil
	}
	out := slices.Repeat([]int64{math.MaxInt64}, len(v.Policy.Keep))
	a, err := v.Ages.Of(b, v.Policy, v.Cuts)
	if err != nil {
		return nil, err
	}
	for class, age := range a.ByClass {
		if age.Known {
			out[class] = age.First
		}
	}
	return out, nil
}
