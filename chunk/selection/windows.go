package selection

import (
	"sort"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/estimate"
)

// Windows divide a range of time into consecutive parts. Times are in ms.
type Windows struct {
	Starts []int64 // in order; a window ends before the next one starts
	End    int64   // of the last window, inclusive

	Only chunk.Fields // the statistics that somebody reads; 0 means all
}

// Joiner is a Selection that can join chunks.
type Joiner interface {
	// Joined is Chunks with w.Need. Several chunks of a window may come as one, and those without
	// data have only the statistics that somebody reads.
	Joined(dst []chunk.Chunk, buf *[]byte, i int, w *Windows) ([]chunk.Chunk, error)
}

// Chunks appends the chunks of series i of a selection for Add.
func (w *Windows) Chunks(dst []chunk.Chunk, buf *[]byte, s Selection, i int) ([]chunk.Chunk, error) {
	if j, ok := s.(Joiner); ok {
		return j.Joined(dst, buf, i, w)
	}
	return s.Chunks(dst, buf, i, w.Need)
}

// at returns the window of a time. It is −1 before the first one.
func (w *Windows) at(t int64) int {
	if len(w.Starts) == 1 {
		if t < w.Starts[0] {
			return -1
		}
		return 0
	}
	// Most windows have about the same length, so a guess is usually right.
	n := len(w.Starts) - 1
	i := int(float64(t-w.Starts[0]) / float64(w.Starts[n]-w.Starts[0]) * float64(n))
	for _, i := range [...]int{i, i + 1} {
		if 0 <= i && i < n && w.Starts[i] <= t && t < w.Starts[i+1] {
			return i
		}
	}
	return sort.Search(len(w.Starts), func(i int) bool { return w.Starts[i] > t }) - 1
}

// last returns the last millisecond of window i.
func (w *Windows) last(i int) int64 {
	if i+1 < len(w.Starts) {
		return min(w.Starts[i+1]-1, w.End)
	}
	return w.End
}

// Until returns the last time of the window that has t. It returns t−1 if there is none.
func (w *Windows) Until(t int64) int64 {
	if i := w.at(t); i >= 0 && t <= w.End {
		return w.last(i)
	}
	return t - 1
}

// whole reports whether all times from lo to hi are in the same window.
func (w *Windows) whole(lo, hi int64) bool {
	i := w.at(lo)
	return i >= 0 && hi <= w.last(i)
}

// Need reports whether a chunk must be decoded for Add. It is a [chunk.Need].
func (w *Windows) Need(lo, hi int64) bool { return !w.whole(lo, hi) }

// Add adds the float samples of a chunk to the rows of their windows. cols is memory for decoding.
func (w *Windows) Add(rows []chunk.Stats, cols *chunk.Columns, c *chunk.Chunk) error {
	if c.Encoding.IsHistogram() || c.MaxTime < w.Starts[0] || c.MinTime > w.End {
		return nil
	}
	first := max(w.at(c.MinTime), 0)
	if c.MinTime >= w.Starts[0] && c.MaxTime <= w.last(first) {
		rows[first].Add(c.Stats)
		return nil
	}
	buckets := c.Encoding == chunk.Downsampled
	if !buckets {
		cols.Reset()
		if err := c.AppendRange(cols, w.Starts[0], w.End); err != nil {
			return err
		}
	}
	for i := first; i < len(w.Starts) && w.Starts[i] <= min(c.MaxTime, w.End); i++ {
		if buckets {
			rows[i].Add(estimate.Part(&c.Stats, w.Starts[i], w.last(i)))
		} else {
			rows[i].Add(between(cols, w.Starts[i], w.last(i)))
		}
	}
	return nil
}

// between returns the statistics of the samples in [mint, maxt] (ms).
func between(cols *chunk.Columns, mint, maxt int64) chunk.Stats {
	lo, hi := chunk.Bounds(cols.T, mint, maxt)
	s := chunk.NoStats()
	s.ObserveColumns(chunk.Columns{T: cols.T[lo:hi], V: cols.V[lo:hi]})
	return s
}

// from returns the windows without the time before mint, and how many windows lie before it.
func (w *Windows) from(mint int64) (Windows, int) {
	i := w.at(mint)
	if i < 0 {
		return *w, 0
	}
	late := Windows{Starts: append([]int64{mint}, w.Starts[i+1:]...), End: w.End, Only: w.Only}
	return late, i
}
