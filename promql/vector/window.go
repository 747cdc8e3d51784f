package vector

import (
	"math"

	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/promql/kernel"
)

// huge limits the numbers that may be added in any order. With larger numbers a sum may overflow in
// one order and not in another.
const huge = 1e300

// lasts evaluates the instant selector and last_over_time.
func (w *worker) lasts(out []float64) {
	u, g := &w.u, &w.p.grid
	hi := 0
	for i := range out {
		end := g.at(i)
		for hi < len(u.t) && u.t[hi] <= end {
			hi++
		}
		out[i] = absent
		if hi > 0 && u.t[hi-1] > end-g.back && math.Float64bits(u.v[hi-1]) != value.StaleNaN {
			out[i] = u.v[hi-1]
		}
	}
}

// each calls f with the units [lo, hi) of every window, and writes the results to out. An empty
// window has no value.
func (w *worker) each(out []float64, f func(lo, hi int) float64) {
	u, g := &w.u, &w.p.grid
	lo, hi := 0, 0
	for i := range out {
		end := g.at(i)
		hi = after(u.t, hi, end)
		lo = after(u.t[:hi], lo, end-g.back)
		if out[i] = absent; lo < hi {
			out[i] = f(lo, hi)
		}
	}
}

// kernel evaluates a function of package kernel.
func (w *worker) kernel(out []float64) error {
	const long = 1 << 10 // samples of a window that is worth a look at the context
	u, g, k := &w.u, &w.p.grid, w.p.kernel
	w.window.Reset(u.t, u.v)
	lo, hi := 0, 0
	for i := range out {
		end := g.at(i)
		hi = after(u.t, hi, end)
		if lo = after(u.t[:hi], lo, end-g.back); hi-lo > long && w.ctx.Err() != nil {
			return w.ctx.Err()
		}
		if out[i] = absent; hi-lo >= k.Least {
			w.window.Move(lo, hi, end+w.p.offset)
			out[i] = k.Value(&w.window)
		}
	}
	return nil
}

// after returns the first index from i on with t[i] > x, or len(t). The search takes longer steps
// the further it gets.
func after(t []int64, i int, x int64) int {
	step := 1
	for i+step <= len(t) && t[i+step-1] <= x {
		i += step
		step *= 2
	}
	end := min(i+step, len(t))
	for i < end { // t[end:] is greater, t[:i] is not
		if m := int(uint(i+end) / 2); t[m] <= x {
			i = m + 1
		} else {
			end = m
		}
	}
	return i
}

func (w *worker) counts(out []float64) {
	w.each(out, func(lo, hi int) float64 { return float64(w.u.count(lo, hi)) })
}

func (w *worker) presents(out []float64) {
	w.each(out, func(int, int) float64 { return 1 })
}

// extremes evaluates min_over_time and max_over_time. The result is NaN only if all values are NaN.
// Of equal values (+0 and −0) the first one counts.
func (w *worker) extremes(out []float64) {
	v, isMax := w.u.v, w.p.fn == fnMax
	if w.p.grid.overlap() <= 4 {
		if isMax {
			w.each(out, func(lo, hi int) float64 { return kernel.Max(v[lo:hi]) })
		} else {
			w.each(out, func(lo, hi int) float64 { return kernel.Min(v[lo:hi]) })
		}
		return
	}
	// The queue holds the units that are extreme among all later ones. Its first unit is the
	// extreme of the window.
	q, next := w.queue[:0], 0
	w.each(out, func(lo, hi int) float64 {
		for ; next < hi; next++ {
			x := v[next]
			if math.IsNaN(x) {
				continue
			}
			for len(q) > 0 && (isMax && v[q[len(q)-1]] < x || !isMax && v[q[len(q)-1]] > x) {
				q = q[:len(q)-1]
			}
			q = append(q, int32(next))
		}
		for len(q) > 0 && int(q[0]) < lo {
			q = q[1:]
		}
		if len(q) == 0 {
			return v[hi-1]
		}
		return v[q[0]]
	})
}
