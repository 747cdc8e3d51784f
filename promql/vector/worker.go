package vector

import (
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/selection"
)

// worker evaluates one series after another. Each goroutine has its own.
type worker struct {
	p      *plan
	sel    selection.Selection
	budget *pointBudget
	log    *slog.Logger
	cut    func(mint, maxt int64) bool // reports whether a window cuts a chunk
	need   chunk.Need                  // selects the chunks to read; nil: all

	u       units
	chunks  []chunk.Chunk
	data    []byte // data of chunks
	queue   []int32
	resets  []int32
	prefix  []doubled // prefix sums
	out     []float64
	names   names // names of series with points, if the function drops names
	has     []bool
	slab    []prom.FPoint
	ranking *ranking // for topk and bottomk
	builder labels.ScratchBuilder
}

// pointBudget limits the points that a query holds.
type pointBudget struct {
	points atomic.Int64
	max    int64
}

func (b *pointBudget) take(n int) error {
	if b.points.Add(int64(n)) > b.max {
		return prom.ErrTooManySamples("query execution")
	}
	return nil
}

func newWorker(p *plan, sel selection.Selection, b *pointBudget, has []bool) *worker {
	w := &worker{p: p, sel: sel, budget: b, has: has, names: p.newNames(), out: make([]float64, p.grid.n)}
	w.cut = p.grid.cut
	if p.fn.lasts() {
		w.cut = p.grid.cutAbove // the last sample does not depend on where the chunk starts
	}
	w.need = w.cut
	return w
}

// series evaluates series i into w.out and returns the number of its points. If there are any, the
// caller must call labels, or use note instead.
func (w *worker) series(i int) (int, error) {
	err := w.evaluate(i, w.need)
	if errors.Is(err, errCoarse) {
		err = w.evaluate(i, nil)
	}
	if err != nil {
		return 0, err
	}
	n := 0
	for _, x := range w.out {
		if !isAbsent(x) {
			n++
		}
	}
	w.has[i] = n > 0 && w.p.fn.drops()
	return n, w.budget.take(n)
}

// evaluate evaluates series i. It reads the data of the chunks that need selects; nil means all.
func (w *worker) evaluate(i int, need chunk.Need) (err error) {
	if err := w.read(i, need); err != nil {
		return err
	}
	w.u.reset()
	for k := range w.chunks {
		c := &w.chunks[k]
		switch {
		case c.Encoding == chunk.Histogram || c.Encoding == chunk.FloatHistogram:
			return errUnfit
		case c.Encoding == chunk.Downsampled:
			err = w.u.addBucket(w.p, &c.Stats)
		case need == nil || w.cut(c.MinTime, c.MaxTime):
			err = w.u.addSamples(w.p.fn, c)
		case w.p.fn.rises() && c.Min < 0:
			err = errCoarse // the increase does not limit the size of its resets
		default:
			err = w.u.addChunk(w.p.fn, &c.Stats)
		}
		if err != nil {
			return err
		}
		if int64(len(w.u.t)) > w.budget.max {
			return prom.ErrTooManySamples("query execution")
		}
	}
	if w.u.mixed {
		w.u.level(w.p.fn)
	}
	switch w.p.fn {
	case fnSelect, fnLast:
		w.lasts(w.out)
	case fnRate, fnIncrease, fnDelta:
		if w.p.grid.behind > 0 {
			w.extendedRates(w.out)
		} else {
			w.rates(w.out)
		}
	case fnSum, fnAvg:
		return w.sums(w.out)
	case fnCount:
		w.counts(w.out)
	case fnMin, fnMax:
		w.extremes(w.out)
	case fnPresent:
		w.presents(w.out)
	}
	return nil
}

// read reads the chunks of a series, with the data of those that need selects; nil means all.
// Buckets always come with their statistics, because samples made from them would contain less.
func (w *worker) read(i int, need chunk.Need) (err error) {
	w.data = w.data[:0]
	if !w.sel.Coarse() {
		w.chunks, err = w.sel.Chunks(w.chunks[:0], &w.data, i, need)
		return err
	}
	if w.chunks, err = w.sel.Chunks(w.chunks[:0], &w.data, i, chunk.NeedNone); err != nil {
		return err
	}
	n := slices.IndexFunc(w.chunks, func(c chunk.Chunk) bool { return c.Encoding != chunk.Downsampled })
	if n < 0 {
		return nil
	}
	from := w.chunks[n].MinTime
	all, err := w.sel.Chunks(nil, &w.data, i, need)
	after := slices.IndexFunc(all, func(c chunk.Chunk) bool { return c.MinTime >= from })
	if err == nil && after >= 0 {
		w.chunks = append(w.chunks[:n], all[after:]...)
	}
	return err
}
