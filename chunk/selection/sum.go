package selection

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/minitrue/minitrue/chunk"
)

// Summed is a Selection that has only the statistics of some older samples. They have the windows
// that the statistics are wanted for.
type Summed interface {
	// Cut is the time in ms before which samples may be missing.
	Cut() int64
	// Older sets rows to the statistics of the samples of series i before the cut, by window. It
	// reports false, and changes nothing, if the selection has all samples of the series.
	Older(i int, rows []chunk.Stats) bool
}

// Sum returns the statistics of the float samples in [mint, maxt] (ms, inclusive) of all series. It
// decodes only chunks that reach outside the range, and takes the stored statistics of the others.
func Sum(ctx context.Context, s Selection, mint, maxt int64) (chunk.Stats, error) {
	a := newAdder(s, Windows{Starts: []int64{mint}, End: maxt})
	total, err := a.all(ctx)
	if err != nil {
		return total, err
	}
	return total, s.Err()
}

// batch is the number of series that a goroutine takes at a time.
const batch = 64

// all adds up all series. Float sums depend on their order, so the batches are always added in the
// same order.
func (a *adder) all(ctx context.Context) (chunk.Stats, error) {
	parts := make([]chunk.Stats, (a.sel.Len()+batch-1)/batch)
	var wg sync.WaitGroup
	var next atomic.Int64
	var failed atomic.Pointer[error]
	work := func() {
		var sc scratch
		for i := int(next.Add(1)) - 1; i < len(parts); i = int(next.Add(1)) - 1 {
			err := ctx.Err()
			if err == nil {
				parts[i], err = a.batch(&sc, i*batch, min((i+1)*batch, a.sel.Len()))
			}
			if err != nil {
				failed.CompareAndSwap(nil, &err)
				return
			}
		}
	}
	for range min(runtime.GOMAXPROCS(0), len(parts)) - 1 {
		wg.Go(work)
	}
	work()
	wg.Wait()
	total := chunk.NoStats()
	if err := failed.Load(); err != nil {
		return total, *err
	}
	for i := range parts {
		total.AddSeries(parts[i])
	}
	return total, nil
}

// batch adds up the series [from, to).
func (a *adder) batch(sc *scratch, from, to int) (chunk.Stats, error) {
	total := chunk.NoStats()
	var one [1]chunk.Stats
	for i := from; i < to; i++ {
		if err := a.series(sc, i, one[:]); err != nil {
			return total, err
		}
		total.AddSeries(one[0])
	}
	return total, nil
}
