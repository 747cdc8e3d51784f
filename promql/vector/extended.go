package vector

// extendedRates evaluates rate, increase and delta with the modifier anchored or smoothed. It
// follows Prometheus. The gain is the difference of the values at the two bounds of a window, plus
// the counter resets in between. Nothing is extrapolated.
//
//	anchored: a bound has the value of the last sample up to it
//	smoothed: a bound has the value on the line between the samples around it
//
// Without such samples within reach, a bound has the value of the nearest sample in the window.
func (w *worker) extendedRates(out []float64) {
	u, g := &w.u, &w.p.grid
	counter, smoothed := w.p.fn.rises(), g.ahead > 0
	resets := w.findResets()
	b := w.windows()
	for i := range out {
		start, end := g.at(i)-g.back, g.at(i)
		lo, hi := b.lo[i], b.hi[i]
		earlier := lo > 0 && u.t[lo-1] > start-g.behind
		later := hi < len(u.t) && u.firstTime(hi) <= end+g.ahead
		if out[i] = absent; lo == hi && !(earlier && later) {
			continue
		}
		left, right := u.first(lo), u.v[hi-1]
		if earlier {
			if left = u.v[lo-1]; smoothed && u.t[lo-1] < start {
				left = u.between(lo, start, counter)
			}
		}
		if later && u.t[hi-1] < end {
			right = u.between(hi, end, counter)
		}
		for len(resets) > 0 && int(resets[0]) <= lo {
			resets = resets[1:]
		}
		if out[i] = right - left; counter {
			out[i] += u.lost(left, right, lo, hi, resets)
		}
		if w.p.fn == fnRate {
			out[i] /= w.p.window
		}
	}
}

// between returns the value at a time between unit i−1 and unit i. A counter that was reset there
// rises from 0.
func (u *units) between(i int, t int64, counter bool) float64 {
	from, to := u.v[i-1], u.first(i)
	if counter && to < from {
		from = 0
	}
	return from + (to-from)*float64(t-u.t[i-1])/float64(u.firstTime(i)-u.t[i-1])
}

// lost returns what a counter lost by resets on its way from left over the units [lo, hi) to right.
// resets has those after unit lo.
func (u *units) lost(left, right float64, lo, hi int, resets []int32) (sum float64) {
	last := left
	if lo < hi {
		if last = u.v[hi-1]; u.first(lo) < left {
			sum += left
		}
	}
	for ; len(resets) > 0 && int(resets[0]) < hi; resets = resets[1:] {
		sum += u.v[resets[0]-1]
	}
	if right < last {
		sum += last
	}
	return sum
}
