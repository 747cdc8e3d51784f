package view

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
)

// err returns an error if an index was damaged. Labels that the view has returned may then be
// wrong.
func (v *View) err() error {
	for _, b := range v.Blocks {
		if err := b.Err(); err != nil {
			v.Recovered(err)
			return err
		}
	}
	return nil
}

// chunks appends the chunks of a series that overlap [mint, maxt] to dst, by MinTime.
//
// need decides by their times which chunks come with data; nil means all. The others have
// statistics only. Data from blocks is valid until the view closes. Data from memory is appended to
// buf. If w is not nil, blocks join the chunks of its windows, as [selection.Joiner] says.
func (v *View) chunks(dst []chunk.Chunk, buf *[]byte, h *Series, mint, maxt int64, need chunk.Need, w *selection.Windows) ([]chunk.Chunk, error) {
	dst, err := v.read(dst, buf, h, mint, maxt, need, w)
	if err != nil {
		v.Recovered(err)
	}
	return dst, err
}

func (v *View) read(dst []chunk.Chunk, buf *[]byte, h *Series, mint, maxt int64, need chunk.Need, w *selection.Windows) ([]chunk.Chunk, error) {
	from := len(dst)
	dst, err := v.samples(dst, buf, h, mint, maxt, need, w)
	if err == nil {
		dst, err = v.buckets(dst, h, mint, maxt)
	}
	if err != nil {
		return nil, err
	}
	SortByTime(dst[from:])
	return dst, nil
}

// rowsPool has memory for the rows of a series. A year of a reading a second has 15,000 of them.
var rowsPool = sync.Pool{New: func() any { return new([]block.Row) }}

// samples is read without buckets, in no order.
func (v *View) samples(dst []chunk.Chunk, buf *[]byte, h *Series, mint, maxt int64, need chunk.Need, w *selection.Windows) ([]chunk.Chunk, error) {
	var err error
	from := len(dst)
	reused := rowsPool.Get().(*[]block.Row)
	defer rowsPool.Put(reused)
	rows := *reused
	defer func() { *reused = rows }()
	rows = v.prefetch(rows, h, mint, maxt, need, w)
	for _, p := range h.Parts {
		if _, coarse := v.bounds[p.Block]; coarse {
			continue
		}
		gone := v.Gone(h, p, 0, mint)
		if rows, err = v.rows(rows[:0], h, p, gone, mint, maxt, w); err != nil {
			return nil, err
		}
		for _, r := range rows {
			if chunk.Overlap(gone, r.MinTime, r.MaxTime) {
				if dst, err = tombstone.AppendLeft(dst, p.Block, r, gone); err != nil {
					return nil, err
				}
				continue
			}
			c := chunk.Chunk{Stats: r.Stats, Encoding: r.Encoding}
			if need == nil || need(r.MinTime, r.MaxTime) || r.MinTime <= v.samplesFrom(h) {
				if c, err = p.Block.Chunk(r); err != nil {
					return nil, err
				}
			}
			dst = append(dst, c)
		}
	}
	for _, t := range v.Tables {
		if ref := h.RefIn(t); ref != 0 {
			if dst, err = v.scanTable(dst, buf, t, h, ref, mint, maxt, v.needRaw(h, need)); err != nil {
				return nil, err
			}
		}
	}
	if v.bounds != nil {
		return v.samplesAfter(dst, from, v.samplesFrom(h))
	}
	return dst, nil
}

// prefetch begins all downloads for a series, so that they overlap. It reuses the memory of rows.
func (v *View) prefetch(rows []block.Row, h *Series, mint, maxt int64, need chunk.Need, w *selection.Windows) []block.Row {
	for _, p := range h.Parts {
		if !p.Block.Stub() {
			continue
		}
		rows, _ = v.rows(rows[:0], h, p, nil, mint, maxt, w) // the reader meets the same error
		for _, r := range rows {
			if need == nil || need(r.MinTime, r.MaxTime) {
				p.Block.Prefetch(r)
			}
		}
	}
	return rows
}

// rows appends the rows of a part of a series. If w is not nil, a row may stand for several chunks
// of a window. Rows that gone or buckets touch stand for one chunk.
func (v *View) rows(dst []block.Row, h *Series, p Part, gone []chunk.Interval, mint, maxt int64, w *selection.Windows) ([]block.Row, error) {
	if w == nil {
		return p.Block.Chunks(dst, p.Ord, mint, maxt)
	}
	return p.Block.Joined(dst, p.Ord, mint, maxt, w.Only, func(t int64) int64 {
		if t <= v.samplesFrom(h) {
			return math.MinInt64
		}
		return untouched(gone, t, w.Until(t))
	})
}

// untouched returns the last time from t to end before a gone one.
func untouched(gone []chunk.Interval, t, end int64) int64 {
	for _, i := range gone {
		if i.Min <= end && i.Max >= t {
			end = max(i.Min, math.MinInt64+1) - 1
		}
	}
	return end
}

func SortByTime(cs []chunk.Chunk) {
	byTime := func(a, b chunk.Chunk) int { return cmp.Compare(a.MinTime, b.MinTime) }
	if !slices.IsSortedFunc(cs, byTime) {
		slices.SortStableFunc(cs, byTime)
	}
}
