package vector

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/promql/kernel"
)

// huge limits the numbers that may be added in any order. With larger numbers a sum may overflow in
// one order and not in another.
const huge = 1e300

// bounds are the units [lo, hi) of each window.
type bounds struct{ lo, hi []int }

// windows finds the bounds. A function that uses only the last sample gets no lo.
func (w *worker) windows() *bounds {
	b, g := &w.bounds, &w.p.grid
	if b.hi = g.search(b.hi, w.u.t, g.start); !w.p.fn.lasts() {
		b.lo = g.search(b.lo, w.u.t, g.start-g.back)
	}
	return b
}

// search returns how many times are up to first, up to first+step, and so on. It reuses dst. Most
// sensors keep their pace, so each count is guessed from the average pause.
func (g *grid) search(dst []int, t []int64, first int64) []int {
	dst = slices.Grow(dst[:0], g.n)[:g.n]
	at, stride := 0, 0
	if n := len(t) - 1; n > 0 {
		stride = int(min(float64(n), float64(g.step)*float64(n)/float64(uint64(t[n]-t[0]))))
	}
	for i, step := 0, g.step; i < len(dst); i, first = i+1, first+step {
		if k := at + stride; k > 0 && k+1 < len(t) && t[k-1] <= first && first < t[k+1] {
			at = k + int(uint64(t[k]-first-1)>>63) // adds 1 if t[k] ≤ first, without a branch
		} else {
			at = after(t, at, first)
		}
		dst[i] = at
	}
	return dst
}

// lasts evaluates the instant selector and last_over_time.
func (w *worker) lasts(out []float64) {
	u, g := &w.u, &w.p.grid
	for i, hi := range w.windows().hi {
		end := g.at(i)
		out[i] = absent
		if hi > 0 && u.t[hi-1] > end-g.back && math.Float64bits(u.v[hi-1]) != value.StaleNaN {
			out[i] = u.v[hi-1]
		}
	}
}

// each calls f with the units [lo, hi) of every window, and writes the results to out. An empty
// window has no value.
func (w *worker) each(out []float64, f func(lo, hi int) float64) {
	b := w.windows()
	for i := range out {
		lo, hi := b.lo[i], b.hi[i]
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
	b := w.windows()
	for i := range out {
		lo, hi := b.lo[i], b.hi[i]
		if hi-lo > long && w.ctx.Err() != nil {
			return w.ctx.Err()
		}
		if out[i] = absent; hi-lo >= k.Least {
			w.window.Move(lo, hi, g.at(i)+w.p.offset)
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
