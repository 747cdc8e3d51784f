package kernel

import (
	"math"
	"slices"
)

func (w *Window) deriv() float64 {
	slope, _ := w.line(w.t[w.lo])
	return slope
}

func (w *Window) predict() float64 {
	slope, now := w.line(w.now)
	return slope*w.Args[0] + now
}

// line fits a line by least squares. It returns the slope per second, and the value at origin (ms).
// The sums nearly cancel out, so they must be rounded as those of Prometheus are.
func (w *Window) line(origin int64) (slope, value float64) {
	t, v := w.t[w.lo:w.hi], w.values()
	if !slices.ContainsFunc(v, func(y float64) bool { return y != v[0] }) {
		if math.IsInf(v[0], 0) {
			return math.NaN(), math.NaN()
		}
		return 0, v[0]
	}
	var sx, sy, sxx, sxy running
	for i, y := range v {
		x := Seconds(t[i] - origin)
		sx, sy, sxx, sxy = sx.plus(x), sy.plus(y), sxx.plus(float64(x*x)), sxy.plus(float64(x*y))
	}
	n, x, y, xy := float64(len(v)), sx.total(), sy.total(), sxy.total()
	if math.IsNaN(y + xy) { // a running sum does not know infinities
		w.scratch = w.scratch[:0]
		for i, y := range v {
			w.scratch = append(w.scratch, Seconds(t[i]-origin)*y)
		}
		y, xy = Sum(v), Sum(w.scratch)
	}
	slope = (xy - x*y/n) / (sxx.total() - x*x/n)
	return slope, y/n - slope*x/n
}

// smooth is Holt's linear method (1957).
func (w *Window) smooth() float64 {
	v, alpha, beta := w.values(), w.Args[0], w.Args[1]
	level, trend := v[0], v[1]-v[0]
	for _, x := range v[1:] {
		next := alpha*x + (1-alpha)*(level+trend)
		level, trend = next, beta*(next-level)+(1-beta)*trend
	}
	return level
}

// variance returns the variance of a population. Two plain passes suffice for a short window whose
// values differ within their first digits. Otherwise rounding shows in the result, and the values
// take Prometheus's way: Welford's method (1962) with compensated sums.
func variance(v []float64) float64 {
	n := float64(len(v))
	var mean, squares float64
	if len(v) <= 4096 {
		for _, x := range v {
			mean += x - v[0]
		}
		mean = v[0] + mean/n
		for _, x := range v {
			squares += (x - mean) * (x - mean)
		}
		if squares == 0 || 1e-6*n*mean*mean < squares && squares < 1e300 {
			return squares / n
		}
	}
	var m, s running
	for i, x := range v {
		d := x - m.total()
		m.sum, m.rest = Add(d/float64(i+1), m.sum, m.rest)
		s.sum, s.rest = Add(float64(d*(x-m.total())), s.sum, s.rest)
	}
	return s.total() / n
}
