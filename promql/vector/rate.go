package vector

// rates evaluates rate, increase and delta. They need the first and the last sample of a window,
// and the counter resets in between.
func (w *worker) rates(out []float64) {
	u, g := &w.u, &w.p.grid
	resets := w.findResets()
	b := w.windows()
	for i := range out {
		lo, hi, end := b.lo[i], b.hi[i], g.at(i)
		out[i] = absent
		if lo == hi {
			continue
		}
		n := u.count(lo, hi)
		if n < 2 {
			continue
		}
		first := u.first(lo)
		gain := u.v[hi-1] - first
		for len(resets) > 0 && int(resets[0]) <= lo {
			resets = resets[1:]
		}
		for _, k := range resets {
			if int(k) >= hi {
				break
			}
			gain += u.v[k-1]
		}
		factor := w.p.extrapolate(end, u.firstTime(lo), u.t[hi-1], n, first, gain)
		if w.p.fn == fnRate {
			factor /= w.p.window
		}
		out[i] = gain * factor
	}
}

// findResets returns the units that start below the end of the previous unit. A gauge has none.
func (w *worker) findResets() []int32 {
	if w.resets = w.resets[:0]; !w.p.fn.rises() {
		return nil
	}
	u := &w.u
	begin := u.v
	if u.mixed {
		begin = u.f
	}
	for k := 1; k < len(begin); k++ {
		if begin[k] < u.v[k-1] {
			w.resets = append(w.resets, int32(k))
		}
	}
	return w.resets
}

// extrapolate returns the factor from the gain between the first and the last sample to the gain in
// the whole window. It follows Prometheus. If a sample is near a bound of the window, the gain
// extends to that bound, else by half an interval between samples. A counter does not extend to
// before it was zero.
func (p *plan) extrapolate(end, firstT, lastT int64, n int, first, gain float64) float64 {
	toStart := float64(firstT-(end-p.grid.back)) / 1000
	toEnd := float64(end-lastT) / 1000
	sampled := float64(lastT-firstT) / 1000
	average := sampled / float64(n-1)
	threshold := average * 1.1
	if toStart >= threshold {
		toStart = average / 2
	}
	if p.fn != fnDelta && gain > 0 && first >= 0 {
		if toZero := sampled * (first / gain); toZero < toStart {
			toStart = toZero
		}
	}
	if toEnd >= threshold {
		toEnd = average / 2
	}
	factor := 1.0
	if sampled != 0 {
		factor = (sampled + toStart + toEnd) / sampled
	}
	return factor
}
