package selection

import (
	"context"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/estimate"
)

// Samples calls take with the float samples of each series, in time order and by window. Buckets
// are replaced by estimated samples. part is valid until take returns.
func Samples(ctx context.Context, s Selection, w Windows, take func(i, window int, part chunk.Columns) error) error {
	var sc scratch
	var err error
	var buckets estimate.Reader
	for i := range s.Len() {
		if err = ctx.Err(); err != nil {
			return err
		}
		sc.data = sc.data[:0]
		if sc.chunks, err = s.Chunks(sc.chunks[:0], &sc.data, i, nil); err != nil {
			return err
		}
		for j := range sc.chunks {
			c := &sc.chunks[j]
			if c.Encoding.IsHistogram() {
				continue
			}
			sc.cols.Reset()
			if c.Encoding == chunk.Downsampled {
				buckets.Append(&sc.cols, &c.Stats)
			} else if err = c.AppendTo(&sc.cols); err != nil {
				return err
			}
			if err = w.parts(&sc.cols, func(window int, part chunk.Columns) error { return take(i, window, part) }); err != nil {
				return err
			}
		}
	}
	return s.Err()
}

// parts calls take with the samples of each window.
func (w *Windows) parts(cols *chunk.Columns, take func(window int, part chunk.Columns) error) error {
	if len(cols.T) == 0 {
		return nil
	}
	for i := max(w.at(cols.T[0]), 0); i < len(w.Starts) && w.Starts[i] <= min(cols.T[len(cols.T)-1], w.End); i++ {
		lo, hi := chunk.Bounds(cols.T, w.Starts[i], w.last(i))
		if lo == hi {
			continue
		}
		if err := take(i, chunk.Columns{T: cols.T[lo:hi], V: cols.V[lo:hi]}); err != nil {
			return err
		}
	}
	return nil
}
