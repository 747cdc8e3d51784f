package vector

import (
	"math"

	"github.com/minitrue/minitrue/promql/kernel"
)

// doubled is a sum with its rounding error. It has twice the precision.
type doubled struct{ sum, rest float64 }

func (d doubled) plus(x float64) doubled {
	s, e := kernel.TwoSum(d.sum, x)
	d.sum, d.rest = kernel.TwoSum(s, d.rest+e)
	return d
}

func (d doubled) minus(o doubled) float64 {
	s, e := kernel.TwoSum(d.sum, -o.sum)
	return s + (e + (d.rest - o.rest))
}

// sums evaluates sum_over_time and avg_over_time.
func (w *worker) sums(out []float64) error {
	u := &w.u
	if many := w.p.grid.overlap() > 2; u.mixed || many {
		switch m := magnitude(u.v); {
		case !(m <= huge) && u.mixed:
			return errCoarse
		case m <= huge && many:
			return w.prefixSums(out, doubt(len(u.v), m))
		}
	}
	var coarse bool
	w.each(out, func(lo, hi int) float64 {
		sum, c := plain(u.v[lo:hi])
		if u.mixed {
			coarse = coarse || !w.exact(lo, hi, sum+c)
			return w.mean(sum+c, lo, hi)
		}
		x := sum + c
		if w.p.fn == fnAvg {
			n := float64(hi - lo)
			x = sum/n + c/n
		}
		switch {
		case math.Abs(x) <= math.MaxFloat64:
			return x
		case w.p.fn == fnSum:
			return kernel.Sum(u.v[lo:hi])
		}
		return kernel.Mean(u.v[lo:hi])
	})
	if coarse {
		return errCoarse
	}
	return nil
}

// magnitude returns the approximate sum of the absolute values, or NaN if one is NaN.
func magnitude(v []float64) float64 {
	var a, b, c, d float64 // four independent chains, which a processor computes in parallel
	for ; len(v) >= 4; v = v[4:] {
		a, b, c, d = a+math.Abs(v[0]), b+math.Abs(v[1]), c+math.Abs(v[2]), d+math.Abs(v[3])
	}
	for _, x := range v {
		a += math.Abs(x)
	}
	return a + b + c + d
}

// plain returns a sum and its rounding error. If both are finite, no step overflowed. Then the
// result equals that of kernel.Add bit for bit, but needs no branches.
func plain(v []float64) (sum, c float64) {
	for _, x := range v {
		var rest float64
		sum, rest = kernel.TwoSum(sum, x)
		c += rest
	}
	return sum, c
}

// mean returns the sum of a window, or its mean for avg_over_time.
func (w *worker) mean(sum float64, lo, hi int) float64 {
	if w.p.fn == fnAvg {
		return sum / float64(w.u.count(lo, hi))
	}
	return sum
}

// doubt returns the smallest difference of two prefix sums that is exact enough. magnitude is the
// sum of the absolute values of all n values. Each sum has rounding errors in its last digits. When
// large values cancel out, little more than these errors may remain.
func doubt(n int, magnitude float64) float64 { return float64(n) * magnitude * (0x1p-103 / 1e-12) }

// prefixSums computes each window's sum as the difference of two prefix sums. If that is too
// inexact, it adds up the window.
func (w *worker) prefixSums(out []float64, doubt float64) error {
	u := &w.u
	var sum doubled
	w.prefix = append(w.prefix[:0], sum)
	for _, x := range u.v {
		sum = sum.plus(x)
		w.prefix = append(w.prefix, sum)
	}
	var coarse bool
	other := 0 // index of the first non-zero value in the window
	w.each(out, func(lo, hi int) float64 {
		s := w.prefix[hi].minus(w.prefix[lo])
		if math.Abs(s) < doubt {
			for other = max(other, lo); other < hi && u.v[other] == 0; other++ {
			}
			sum, c := plain(u.v[other:hi]) // usually only zeros remain
			s = sum + c
		}
		if u.mixed && !w.exact(lo, hi, s) {
			coarse = true
		}
		return w.mean(s, lo, hi)
	})
	if coarse {
		return errCoarse
	}
	return nil
}

// exact reports whether rounded sums of chunks are exact enough for a sum of them. They are not if
// they nearly cancel out.
func (w *worker) exact(lo, hi int, sum float64) bool {
	magnitude := 0.0
	for _, x := range w.u.v[lo:hi] {
		magnitude += math.Abs(x)
	}
	return magnitude*0x1p-52 <= 1e-12*math.Abs(sum)
}
