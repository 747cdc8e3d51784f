package view

import (
	"maps"
	"math"
	"slices"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
)

// bounds are the times (after, until] for which a block of buckets answers.
type bounds struct{ after, until int64 }

// coarsen lets buckets answer for times without samples. allowed is the longest bucket (ms) that
// the reader accepts. A sample that came after its time had expired is read from the bucket, as
// soon as the bucket includes it.
func (v *View) coarsen(allowed int64) {
	byStep := map[int64][]*block.Block{}
	for _, b := range v.Coarse {
		if m := b.Meta(); m.Resolution <= allowed && retention.Level(v.Policy.Levels, m) > 0 {
			byStep[m.Resolution] = append(byStep[m.Resolution], b)
		}
	}
	if len(byStep) == 0 {
		return
	}
	used := map[*block.Block][]bounds{}
	after := slices.Repeat([]int64{math.MinInt64}, len(v.Policy.Keep))
	for class := range after {
		v.coarsenClass(class, byStep, used, after)
	}
	if len(used) == 0 {
		return
	}
	for _, step := range slices.Sorted(maps.Keys(byStep)) {
		for _, b := range byStep[step] {
			if used[b] != nil {
				v.Blocks = append(v.Blocks, b)
			}
		}
	}
	v.bounds, v.after = used, after
}

// coarsenClass finds the bounds for the series of one class.
func (v *View) coarsenClass(class int, byStep map[int64][]*block.Block, used map[*block.Block][]bounds, after []int64) {
	oldest, finer := v.oldest(), []*block.Block(nil)
	kept := v.Cuts.Of(class, 0)
	for _, step := range slices.Sorted(maps.Keys(byStep)) {
		first, made := int64(math.MaxInt64), int64(math.MinInt64)
		for _, b := range byStep[step] {
			m := b.Meta()
			first = min(first, m.MinTime)
			for _, c := range m.Covers {
				made = max(made, c.End)
			}
		}
		oldest = max(oldest, min(kept, made))
		if first >= oldest {
			continue
		}
		until := chunk.BucketEnd(oldest, step)
		if finer == nil {
			after[class] = until
		}
		for _, b := range finer {
			used[b][class].after = until
		}
		for _, b := range byStep[step] {
			if used[b] == nil {
				used[b] = slices.Repeat([]bounds{{math.MaxInt64, math.MinInt64}}, len(after))
			}
			used[b][class] = bounds{math.MinInt64, until}
		}
		oldest, finer, kept = first, byStep[step], v.Cuts.Of(class, retention.Level(v.Policy.Levels, byStep[step][0].Meta()))
	}
}

// samplesFrom returns the time up to which buckets answer for a series.
func (v *View) samplesFrom(h *Series) int64 {
	if v.bounds == nil {
		return math.MinInt64
	}
	return v.after[h.Class]
}

// oldest returns the time of the oldest sample, or math.MaxInt64 if there is none.
func (v *View) oldest() int64 {
	t := int64(math.MaxInt64)
	for _, b := range v.Blocks {
		t = min(t, b.Meta().MinTime)
	}
	for _, m := range v.Tables {
		if lo, hi := m.Bounds(); lo <= hi {
			t = min(t, lo)
		}
	}
	return t
}

// buckets appends the buckets of a series that overlap [mint, maxt] to dst. Each is a chunk with
// statistics and no data. A block answers only for the times in its bounds.
func (v *View) buckets(dst []chunk.Chunk, h *Series, mint, maxt int64) ([]chunk.Chunk, error) {
	if v.bounds == nil {
		return dst, nil
	}
	var found []chunk.Stats
	var rows []block.Row
	for _, p := range h.Parts {
		all, ok := v.bounds[p.Block]
		if !ok || all[h.Class].until == math.MinInt64 {
			continue
		}
		lim, level := all[h.Class], retention.Level(v.Policy.Levels, p.Block.Meta())
		var err error
		if rows, err = p.Block.Chunks(rows[:0], p.Ord, mint, maxt); err != nil {
			return nil, err
		}
		found = found[:0]
		for _, r := range rows {
			left, err := tombstone.AppendLeft(nil, p.Block, r, v.Gone(h, p, level, mint))
			if err != nil {
				return nil, err
			}
			for _, c := range left {
				if found, err = c.AppendBuckets(found); err != nil {
					return nil, err
				}
			}
		}
		for _, s := range found {
			end := chunk.BucketEnd(s.MaxTime, p.Block.Meta().Resolution)
			if s.Count() == 0 || end <= lim.after || end > lim.until || s.MaxTime < mint || s.MinTime > maxt {
				continue
			}
			dst = append(dst, chunk.Chunk{Stats: s, Encoding: chunk.Downsampled})
		}
	}
	return dst, nil
}

// needRaw also asks for the data of chunks that samplesAfter will cut.
func (v *View) needRaw(h *Series, need chunk.Need) chunk.Need {
	if v.bounds == nil || need == nil {
		return need
	}
	return func(lo, hi int64) bool { return lo <= v.after[h.Class] || need(lo, hi) }
}

// samplesAfter removes the samples for which buckets answer.
func (v *View) samplesAfter(dst []chunk.Chunk, from int, after int64) ([]chunk.Chunk, error) {
	var cols chunk.Columns
	for i := from; i < len(dst); i++ {
		c := &dst[i]
		if c.MinTime > after || c.Encoding.IsHistogram() {
			continue
		}
		cols.Reset()
		if err := c.AppendTo(&cols); err != nil {
			return nil, err
		}
		n, _ := slices.BinarySearch(cols.T, after+1)
		samples := make([]series.Sample, 0, len(cols.T)-n)
		for j := n; j < len(cols.T); j++ {
			samples = append(samples, series.Sample{T: cols.T[j], V: cols.V[j]})
		}
		cut, err := chunk.Encode(nil, chunk.Slice(samples))
		if err != nil {
			return nil, err
		}
		dst = slices.Replace(dst, i, i+1, cut...)
		i += len(cut) - 1
	}
	return dst, nil
}

// coarsely returns a view with buckets of up to a resolution (ms). It is valid until v closes.
func (v *View) coarsely(allowed int64) *View {
	if allowed <= 0 {
		return v
	}
	own := *v
	own.Blocks = slices.Clip(v.Blocks)
	own.coarsen(allowed)
	return &own
}
