package kernel

import (
	"math"
	"slices"
)

// Window is a range of a series that moves forward in time. It keeps what the next range can reuse.
type Window struct {
	Args []float64 // the numbers among the arguments of the function

	t      []int64 // ms
	v      []float64
	lo, hi int   // the range
	now    int64 // time of the evaluation, ms

	done    struct{ lo, hi int } // the range that count or sorted is for
	count   int
	sorted  []float64
	scratch []float64
}

// Reset begins a series. Its times (ms) ascend, and it has no stale markers.
func (w *Window) Reset(t []int64, v []float64) {
	*w = Window{Args: w.Args, t: t, v: v, sorted: w.sorted[:0], scratch: w.scratch}
}

// Move sets the range to the samples [lo, hi), and the time of the evaluation to now (ms). Neither
// bound may move back.
func (w *Window) Move(lo, hi int, now int64) { w.lo, w.hi, w.now = lo, hi, now }

func (w *Window) values() []float64 { return w.v[w.lo:w.hi] }

// Kernel is a function over a window.
type Kernel struct {
	Least int // a window with fewer samples has no value
	Value func(*Window) float64
}

// Lookup returns the kernel of a function with these numbers as arguments. ok is false for an
// unknown function, and for arguments that Prometheus refuses or warns about.
func Lookup(name string, args []float64) (k Kernel, ok bool) {
	switch name {
	case "quantile_over_time":
		return Kernel{1, (*Window).quantile}, len(args) == 1 && 0 <= args[0] && args[0] <= 1
	case "predict_linear":
		return Kernel{2, (*Window).predict}, len(args) == 1
	case "double_exponential_smoothing":
		return Kernel{2, (*Window).smooth}, len(args) == 2 && slices.Min(args) > 0 && slices.Max(args) < 1
	}
	k, ok = withoutArgs[name]
	return k, ok && len(args) == 0
}

var withoutArgs = map[string]Kernel{
	"changes":               {1, (*Window).changes},
	"resets":                {1, (*Window).resets},
	"irate":                 {2, (*Window).irate},
	"idelta":                {2, func(w *Window) float64 { return w.v[w.hi-1] - w.v[w.hi-2] }},
	"deriv":                 {2, (*Window).deriv},
	"mad_over_time":         {1, (*Window).mad},
	"stdvar_over_time":      {1, func(w *Window) float64 { return variance(w.values()) }},
	"stddev_over_time":      {1, func(w *Window) float64 { return math.Sqrt(variance(w.values())) }},
	"first_over_time":       {1, func(w *Window) float64 { return w.v[w.lo] }},
	"ts_of_first_over_time": {1, func(w *Window) float64 { return Seconds(w.t[w.lo]) }},
	"ts_of_last_over_time":  {1, func(w *Window) float64 { return Seconds(w.t[w.hi-1]) }},
	"ts_of_max_over_time":   {1, func(w *Window) float64 { return w.timeOf(Max(w.values())) }},
	"ts_of_min_over_time":   {1, func(w *Window) float64 { return w.timeOf(Min(w.values())) }},
}

// Seconds converts milliseconds to seconds.
func Seconds(ms int64) float64 { return float64(ms) / 1000 }

// timeOf returns the time in seconds of the last sample with a value. For NaN it takes the last
// sample of all.
func (w *Window) timeOf(x float64) float64 {
	i := w.hi - 1
	for w.v[i] != x && !math.IsNaN(x) {
		i--
	}
	return Seconds(w.t[i])
}

func (w *Window) irate() float64 {
	before, gain := w.v[w.hi-2], w.v[w.hi-1]
	if reset := gain < before; !reset {
		gain -= before
	}
	return gain / Seconds(w.t[w.hi-1]-w.t[w.hi-2])
}

func (w *Window) changes() float64 {
	return w.pairs(func(v []float64) (n int) {
		for i, x := range v[1:] {
			if x != v[i] {
				n++
			}
			if math.IsNaN(x) && math.IsNaN(v[i]) {
				n--
			}
		}
		return n
	})
}

func (w *Window) resets() float64 {
	return w.pairs(func(v []float64) (n int) {
		for i, x := range v[1:] {
			if x < v[i] {
				n++
			}
		}
		return n
	})
}

// pairs counts pairs of adjacent samples. It looks only at those that entered or left the window.
func (w *Window) pairs(count func([]float64) int) float64 {
	if w.lo < w.done.hi {
		w.count += count(w.v[w.done.hi-1:w.hi]) - count(w.v[w.done.lo:w.lo+1])
	} else {
		w.count = count(w.values())
	}
	w.done.lo, w.done.hi = w.lo, w.hi
	return float64(w.count)
}
