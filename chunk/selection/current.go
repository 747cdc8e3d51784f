package selection

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/pace"
)

// Current selects series for a reader that looks back 5 minutes. Readings of series that report
// seldom are repeated while they are current; see package pace. The other series come as they are.
func Current(ctx context.Context, s Scanner, mint, maxt int64, ms ...*labels.Matcher) (Selection, error) {
	sel, err := s.Scan(pace.WithOlder(ctx), mint, maxt, ms...)
	if err != nil {
		return nil, err
	}
	c := &current{sel, mint, maxt, pace.WantsTimes(ctx)}
	if g, ok := sel.(gapped); ok && !c.times {
		g.OnGap(c.hold)
		return sel, nil
	}
	return c, nil
}

// gapped is a Selection that finds gaps itself. So series without gaps cost nothing more.
type gapped interface {
	// OnGap sets a function that changes the chunks dst[from:] of each series with a gap. They come
	// with data.
	OnGap(change func(dst []chunk.Chunk, from int, need chunk.Need) ([]chunk.Chunk, error))
}

// Timed is the result of [Current] under [pace.WithTimes].
type Timed interface {
	// Read is Chunks. It also reports whether the values were changed to the times of the readings.
	// If not, the reader must take the time of each sample.
	Read(dst []chunk.Chunk, buf *[]byte, i int, need chunk.Need) (_ []chunk.Chunk, changed bool, err error)
}

type current struct {
	Selection
	mint, maxt int64
	times      bool // readings have their time as value
}

// Chunks implements [Selection].
func (s *current) Chunks(dst []chunk.Chunk, buf *[]byte, i int, need chunk.Need) ([]chunk.Chunk, error) {
	dst, _, err := s.Read(dst, buf, i, need)
	return dst, err
}

// Read implements [Timed].
func (s *current) Read(dst []chunk.Chunk, buf *[]byte, i int, need chunk.Need) (_ []chunk.Chunk, changed bool, err error) {
	from := len(dst)
	if dst, err = s.Selection.Chunks(dst, buf, i, need); err != nil || !s.changes(dst[from:]) {
		return dst, false, err
	}
	if need != nil {
		if dst, err = s.Selection.Chunks(dst[:from], buf, i, nil); err != nil {
			return nil, false, err
		}
	}
	dst, err = s.hold(dst, from, need)
	return dst, true, err
}

// changes reports whether hold changes the chunks of a series. If not, their samples still have
// their own values, and a querier of times reads their times.
func (s *current) changes(cs []chunk.Chunk) bool {
	return pace.Gap(cs, s.mint, s.maxt) || s.times && slices.ContainsFunc(cs, isHistogram)
}

func isHistogram(c chunk.Chunk) bool { return c.Encoding.IsHistogram() }

// hold repeats the readings in the chunks dst[from:].
func (s *current) hold(dst []chunk.Chunk, from int, need chunk.Need) ([]chunk.Chunk, error) {
	held := !pace.Brisk(dst[from:]) && pace.Gap(dst[from:], s.mint, s.maxt) && !slices.ContainsFunc(dst[from:], isHistogram)
	if !held && !s.times {
		return s.unchanged(dst, from, need)
	}
	readings, err := s.readings(dst[from:])
	if err != nil {
		return nil, err
	}
	if !s.times && !pace.Holds(&readings, s.mint) {
		return s.unchanged(dst, from, need)
	}
	if held {
		all := readings
		readings = chunk.Columns{}
		pace.Hold(&readings, &all, s.mint, s.maxt)
	}
	return s.encode(dst[:from], readings)
}

// unchanged removes the history from the chunks dst[from:]. Chunks from memory came with data in
// the place of statistics, so they get these if the reader asked for them.
func (s *current) unchanged(dst []chunk.Chunk, from int, need chunk.Need) (_ []chunk.Chunk, err error) {
	own := slices.DeleteFunc(dst[from:], func(c chunk.Chunk) bool { return c.MaxTime < s.mint })
	for i := 0; i < len(own) && err == nil; i++ {
		if c := &own[i]; c.Encoding == chunk.XOR && need != nil && !need(c.MinTime, c.MaxTime) {
			c.Stats, err = c.Measure()
		}
	}
	return dst[:from+len(own)], err
}

// encode appends the samples in the range to dst, as chunks. They are longer than those of a block,
// because nobody cuts them.
func (s *current) encode(dst []chunk.Chunk, all chunk.Columns) ([]chunk.Chunk, error) {
	const most = 1 << 12 // samples of a chunk
	lo, hi := chunk.Bounds(all.T, s.mint, s.maxt)
	for lo < hi {
		end := min(lo+most, hi)
		c := chunkenc.NewXORChunk()
		app, err := c.Appender()
		if err != nil {
			return nil, err
		}
		for i := lo; i < end; i++ {
			app.Append(0, all.T[i], all.V[i])
		}
		stats := chunk.NoStats()
		stats.ObserveColumns(chunk.Columns{T: all.T[lo:end], V: all.V[lo:end]})
		dst = append(dst, chunk.Chunk{Stats: stats, Encoding: chunk.XOR, Data: c.Bytes()})
		lo = end
	}
	return dst, nil
}

// readings decodes chunks. Of a bucket it returns the last sample. The value of a histogram is its
// sum, which only its time replaces.
func (s *current) readings(cs []chunk.Chunk) (all chunk.Columns, err error) {
	for i := range cs {
		switch c := &cs[i]; {
		case c.Encoding == chunk.Downsampled:
			all.T, all.V = append(all.T, c.MaxTime), append(all.V, c.Last)
		case c.Encoding.IsHistogram():
			err = appendSums(&all, c)
		default:
			err = c.AppendTo(&all)
		}
		if err != nil {
			return all, err
		}
	}
	if s.times {
		for i, t := range all.T {
			if !value.IsStaleNaN(all.V[i]) {
				all.V[i] = float64(t) / 1000
			}
		}
	}
	return all, nil
}

// timedSeries is a series whose values are the times of its samples, in seconds.
type timedSeries struct{ oneSeries }

func (s *timedSeries) Iterator(chunkenc.Iterator) chunkenc.Iterator {
	return &timedIterator{s.oneSeries.Iterator(nil)}
}

type timedIterator struct{ chunkenc.Iterator }

func (it *timedIterator) At() (int64, float64) {
	t, v := it.Iterator.At()
	if !value.IsStaleNaN(v) {
		v = float64(t) / 1000
	}
	return t, v
}

func appendSums(dst *chunk.Columns, c *chunk.Chunk) error {
	it, err := c.Iterator(nil)
	if err != nil {
		return err
	}
	for it.Next() != chunkenc.ValNone {
		t, h := it.AtFloatHistogram(nil)
		dst.T, dst.V = append(dst.T, t), append(dst.V, h.Sum)
	}
	return it.Err()
}
