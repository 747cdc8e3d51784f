package kernel

import (
	"math"
	"math/bits"
	"slices"
	"sort"
)

// Quantile returns the φ-quantile of one or more values, for φ from 0 to 1. It interpolates between
// two values, and NaN is the smallest. It reorders v.
func Quantile(phi float64, v []float64) float64 {
	if slices.ContainsFunc(v, unordered) {
		// The comparison of Prometheus also gives its order of +0 and −0.
		sort.Slice(v, func(i, j int) bool { return v[i] < v[j] || math.IsNaN(v[i]) })
		return interpolate(phi, v)
	}
	k := int(phi * float64(len(v)-1))
	if place(v, k); k+1 < len(v) {
		above := v[k+1:]
		i := slices.Index(above, Min(above))
		above[0], above[i] = above[i], above[0]
	}
	return interpolate(phi, v)
}

// unordered reports whether the operator < leaves the place of a value open.
func unordered(x float64) bool { return math.IsNaN(x) || math.Float64bits(x) == 1<<63 }

// interpolate returns a quantile. The two values around its rank must be in their sorted places.
func interpolate(phi float64, v []float64) float64 {
	rank := float64(phi * float64(len(v)-1))
	k := int(rank)
	if part := rank - float64(k); part > 0 {
		return v[k]*(1-part) + v[k+1]*part
	}
	return v[k]
}

// place moves the value of rank k to v[k], and the larger ones behind it. It is Hoare's quickselect
// (1961). After too many bad pivots it sorts.
func place(v []float64, k int) {
	for tries := 4 * bits.Len(uint(len(v))); len(v) > 1; tries-- {
		if tries == 0 {
			slices.Sort(v)
			return
		}
		pivot := v[k]
		less := partition(v, pivot)
		if k < less {
			v = v[:less]
			continue
		}
		equal := less + partition(v[less:], math.Nextafter(pivot, math.Inf(1)))
		if k < equal {
			return
		}
		v, k = v[equal:], k-equal
	}
}

// partition moves the values below a limit to the front, and returns their number. It swaps every
// value, because a branch would often be mispredicted.
func partition(v []float64, limit float64) (n int) {
	for i, x := range v {
		v[i], v[n] = v[n], x
		below := 0
		if x < limit {
			below = 1
		}
		n += below
	}
	return n
}

// quantile keeps the window sorted while it moves by few samples.
func (w *Window) quantile() float64 {
	old := w.done
	w.done.lo, w.done.hi = w.lo, w.hi
	slow := w.lo-old.lo+w.hi-old.hi <= min((w.hi-w.lo)/6, 512)
	switch {
	case slow && len(w.sorted) > 0 && !slices.ContainsFunc(w.v[old.hi:w.hi], unordered):
		for _, x := range w.v[old.lo:w.lo] {
			i, _ := slices.BinarySearch(w.sorted, x)
			w.sorted = slices.Delete(w.sorted, i, i+1)
		}
		for _, x := range w.v[old.hi:w.hi] {
			i, _ := slices.BinarySearch(w.sorted, x)
			w.sorted = slices.Insert(w.sorted, i, x)
		}
	case slow && !slices.ContainsFunc(w.values(), unordered):
		w.sorted = append(w.sorted[:0], w.values()...)
		slices.Sort(w.sorted)
	default:
		w.sorted, w.scratch = w.sorted[:0], append(w.scratch[:0], w.values()...)
		return Quantile(w.Args[0], w.scratch)
	}
	return interpolate(w.Args[0], w.sorted)
}

// mad returns the median absolute deviation.
func (w *Window) mad() float64 {
	if slices.ContainsFunc(w.values(), math.IsNaN) {
		return math.NaN()
	}
	w.scratch = append(w.scratch[:0], w.values()...)
	median := Quantile(0.5, w.scratch)
	for i, x := range w.scratch {
		w.scratch[i] = math.Abs(x - median)
	}
	return Quantile(0.5, w.scratch)
}
