package vector

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/promql/kernel"
)

// worker evaluates one series after another. Each goroutine has its own.
type worker struct {
	ctx    context.Context
	p      *plan
	sel    selection.Selection
	budget *pointBudget
	log    *slog.Logger
	cut    func(mint, maxt int64) bool // reports whether a window cuts a chunk
	need   chunk.Need                  // selects the chunks to read; nil: all

	u       units
	charged int64 // bytes taken from the budget for u
	window  kernel.Window
	chunks  []chunk.Chunk
	data    []byte // data of chunks
	bounds  bounds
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

func newWorker(ctx context.Context, p *plan, sel selection.Selection, b *pointBudget, has []bool) *worker {
	w := &worker{ctx: ctx, p: p, sel: sel, budget: b, has: has, names: p.newNames(), out: make([]float64, p.grid.n)}
	w.cut = p.grid.cut
	if p.fn.lasts() {
		w.cut = p.grid.cutAbove // the last sample does not depend on where the chunk starts
	}
	if w.window.Args = p.args; p.kernel.Value == nil {
		w.need = w.cut
	}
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
	n := present(w.out)
	w.has[i] = n > 0 && w.p.fn.drops()
	return n, w.budget.take(n)
}

// evaluate evaluates series i. It reads the data of the chunks that need selects; nil means all.
func (w *worker) evaluate(i int, need chunk.Need) (err error) {
	if w.u.reset(); w.p.times {
		return w.times(i)
	}
	if err := w.read(i, need); err != nil {
		return err
	}
	if err := w.admit(); err != nil {
		return err
	}
	for k := range w.chunks {
		c := &w.chunks[k]
		switch {
		case c.Encoding == chunk.Histogram || c.Encoding == chunk.FloatHistogram:
			return errUnfit
		case c.Encoding == chunk.Downsampled:
			err = w.u.addBucket(w.p, &c.Stats)
		case need == nil || w.cut(c.MinTime, c.MaxTime):
			err = w.u.addSamples(w.p, c)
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
	return w.apply()
}

// over evaluates the points of a subquery into w.out, and returns the number of results.
func (w *worker) over(points []prom.FPoint) (int, error) {
	w.u.reset()
	for _, p := range points {
		w.u.t, w.u.v = append(w.u.t, p.T), append(w.u.v, p.F)
	}
	err := cmp.Or(w.ctx.Err(), w.apply())
	return present(w.out), err
}

// times evaluates series i of a selector whose values are the times of the readings.
func (w *worker) times(i int) (err error) {
	var timed bool
	w.data = w.data[:0]
	if w.chunks, timed, err = w.sel.(selection.Timed).Read(w.chunks[:0], &w.data, i, nil); err == nil {
		err = w.admit()
	}
	for k := 0; k < len(w.chunks) && err == nil; k++ {
		err = w.u.addSamples(w.p, &w.chunks[k])
	}
	for k, t := range w.u.t {
		if !timed && !isAbsent(w.u.v[k]) {
			w.u.v[k] = kernel.Seconds(t)
		}
	}
	w.lasts(w.out)
	return err
}

// admit charges for a series if the plan needs all its samples at once. The engine takes a long
// series, because it keeps only one window. It also takes buckets, and says what it estimated.
func (w *worker) admit() error {
	const most, sampleBytes = 1 << 20, 32
	if w.p.kernel.Value == nil && !w.p.times {
		return nil
	}
	var samples int64
	for i := range w.chunks {
		c := &w.chunks[i]
		if samples += int64(c.Samples); c.Encoding == chunk.Downsampled || samples > min(most, w.budget.max) {
			return errUnfit
		}
	}
	if more := samples*sampleBytes - w.charged; more > 0 {
		if err := budget.From(w.ctx).Take(more); err != nil {
			return err
		}
		w.charged += more
	}
	return nil
}

// apply computes w.out from the units.
func (w *worker) apply() error {
	switch w.p.fn {
	case fnKernel, fnFirst:
		return w.kernel(w.out)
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
