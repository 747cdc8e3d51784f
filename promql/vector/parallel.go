package vector

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// Waking another processor may take 0.1 ms. So one goroutine evaluates a few series alone, unless
// that takes longer than expected.
const (
	fewUnits = 512
	alone    = 150 * time.Microsecond
)

// parallel calls do for all of [0, n) in portions, from several goroutines with one worker each. It
// stops at the first error.
func (r *run) parallel(ctx context.Context, n, portion int, do func(w *worker, from, to int) error) error {
	var wg sync.WaitGroup
	var mu sync.Mutex // guards first and r.names
	var first error
	var next atomic.Int64
	share := func(do func(w *worker, from, to int) error) {
		w := newWorker(ctx, r.p, r.sel, r.budget, r.has)
		if w.log = r.log; r.samples {
			w.need = nil
		}
		err := w.work(ctx, n, portion, &next, do)
		r.memory.Give(w.charged)
		mu.Lock()
		defer mu.Unlock()
		if err != nil && first == nil {
			first = err
			next.Store(int64(n)) // the others stop
		}
		r.names.join(&w.names)
	}
	helpers, began := min(runtime.GOMAXPROCS(0), (n+portion-1)/portion)-1, time.Now()
	share(func(w *worker, from, to int) error {
		if n > fewUnits || time.Since(began) > alone {
			for ; helpers > 0; helpers-- {
				wg.Go(func() { share(do) })
			}
		}
		return do(w, from, to)
	})
	wg.Wait()
	return first
}

// rescue turns a panic into an error of the query, as the engine does. It must be deferred.
func rescue(log *slog.Logger, expr parser.Expr, err *error) {
	if p := recover(); p != nil {
		log.Error("panic during query evaluation", "expr", expr, "err", p, "stack", string(debug.Stack()))
		*err = fmt.Errorf("unexpected error: %v", p)
	}
}

// work takes portions until none are left.
func (w *worker) work(ctx context.Context, n, portion int, next *atomic.Int64, do func(w *worker, from, to int) error) (err error) {
	defer rescue(w.log, w.p.expr, &err)
	for began := time.Now(); ; {
		from := int(next.Add(int64(portion))) - portion
		if from >= n {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if time.Since(began) > time.Millisecond {
			runtime.Gosched() // lets short work pass, like the acknowledgement of a write
			began = time.Now()
		}
		if err := do(w, from, min(from+portion, n)); err != nil {
			return err
		}
	}
}
