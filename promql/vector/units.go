package vector

import (
	"errors"
	"math"

	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/estimate"
	"github.com/minitrue/minitrue/promql/operator"
)

var (
	// errUnfit means that this package cannot give the engine's answer for this data, so the engine
	// must evaluate the plan.
	errUnfit = operator.ErrUnfit
	// errTogether means that one node must evaluate the plan over all of its series.
	errTogether = errors.New("left to the node that was asked")
	// errCoarse means that statistics are not exact enough for a series, so its samples must be
	// read.
	errCoarse = errors.New("statistics do not suffice")
)

// units holds the data of a series in time order: samples, and chunks that no window cuts.
type units struct {
	t []int64 // ms, of the last sample
	// Value of a sample; for a chunk its last value or the aggregate that the function needs.
	v []float64

	// These columns are set only if there are chunks, and only as far as the function needs them.
	mixed bool
	n     []uint64  // number of samples up to the end of this unit
	t0    []int64   // of the first sample
	f     []float64 // first value
}

func (u *units) reset() {
	u.t, u.v, u.n, u.t0, u.f = u.t[:0], u.v[:0], u.n[:0], u.t0[:0], u.f[:0]
	u.mixed = false
}

// level fills the columns that only chunks need for the samples before a chunk or after the last
// one.
func (u *units) level(f fn) {
	if !f.counts() {
		return
	}
	total := uint64(0)
	if len(u.n) > 0 {
		total = u.n[len(u.n)-1]
	}
	from := len(u.n)
	for range u.t[from:] {
		total++
		u.n = append(u.n, total)
	}
	if f.ends() {
		u.t0, u.f = append(u.t0, u.t[from:]...), append(u.f, u.v[from:]...)
	}
}

func (u *units) firstTime(i int) int64 {
	if u.mixed {
		return u.t0[i]
	}
	return u.t[i]
}

func (u *units) first(i int) float64 {
	if u.mixed {
		return u.f[i]
	}
	return u.v[i]
}

// count returns the number of samples in units [lo, hi).
func (u *units) count(lo, hi int) int {
	if !u.mixed {
		return hi - lo
	}
	if lo == 0 {
		return int(u.n[hi-1])
	}
	return int(u.n[hi-1] - u.n[lo-1])
}

// addChunk adds a chunk by its statistics.
func (u *units) addChunk(f fn, s *chunk.Stats) error {
	if s.Stale > 0 && (f.ends() || f.lasts()) {
		return errCoarse // the times of First and Last are unknown
	}
	if s.Count() == 0 {
		return nil
	}
	v := s.Last
	switch f {
	case fnSum, fnAvg:
		if v = s.Total(); math.IsInf(v, 0) || math.IsNaN(v) {
			return errCoarse // the result depends on the order
		}
	case fnMin:
		v = s.Min
	case fnMax:
		v = s.Max
	case fnRate, fnIncrease:
		if !steady(s) {
			return errCoarse
		}
	}
	u.level(f)
	u.mixed = true
	u.t, u.v = append(u.t, s.MaxTime), append(u.v, v)
	if f.counts() {
		total := s.Count()
		if k := len(u.n); k > 0 {
			total += u.n[k-1]
		}
		u.n = append(u.n, total)
	}
	if f.ends() {
		u.t0, u.f = append(u.t0, s.MinTime), append(u.f, s.First)
	}
	return nil
}

// addBucket adds a bucket. If its statistics are not enough, it adds the samples that the engine
// would see. It leaves a plan to the engine if the answer needs an annotation: for steps or windows
// within a bucket, for counters below zero, and for anchored and smoothed.
func (u *units) addBucket(p *plan, s *chunk.Stats) error {
	g := &p.grid
	if g.behind > 0 {
		return errUnfit
	}
	cut := g.cut
	if p.fn.lasts() {
		cut = g.cutAbove
	}
	divided := cut(s.MinTime, s.MaxTime)
	if divided && s.MaxTime-s.MinTime > p.resolution() || p.fn.rises() && s.Min < 0 {
		return errUnfit
	}
	if divided || p.fn.rises() && !steady(s) {
		r := p.fn.reader()
		cols := chunk.Columns{T: u.t, V: u.v}
		r.Append(&cols, s)
		u.t, u.v = cols.T, cols.V
		return nil
	}
	one := *s
	one.Samples, one.Stale = s.Count(), 0
	if err := u.addChunk(p.fn, &one); err != nil {
		return errUnfit
	}
	return nil
}

// reader returns a reader that turns a bucket into the samples that the engine would see.
func (f fn) reader() estimate.Reader {
	h := &storage.SelectHints{Range: 1}
	switch {
	case f == fnSelect:
		h.Range = 0
	case f.rises():
		h.Func = "increase"
	}
	return estimate.For(h)
}

// steady reports whether a counter had no reset. Then its increase equals the difference of its
// ends, except for rounding.
func steady(s *chunk.Stats) bool {
	rise := s.Last - s.First
	return math.Abs(s.Increase-rise) <= 1e-12*rise
}

// addSamples decodes a chunk. Only the instant selector needs its stale markers; for other
// functions they are removed.
func (u *units) addSamples(p *plan, c *chunk.Chunk) error {
	from := len(u.t)
	cols := chunk.Columns{T: u.t, V: u.v}
	mint, maxt := p.grid.span()
	err := c.AppendRange(&cols, mint, maxt)
	u.t, u.v = cols.T, cols.V
	// An XOR chunk may come from memory, where stale markers are not counted.
	if err != nil || p.fn == fnSelect || c.Encoding == chunk.Dense && c.Stale == 0 {
		return err
	}
	for i := from; i < len(u.v); i++ {
		if math.Float64bits(u.v[i]) == value.StaleNaN {
			u.compact(i)
			break
		}
	}
	return nil
}

// compact removes stale markers. from is the index of the first one.
func (u *units) compact(from int) {
	k := from
	for i := from; i < len(u.v); i++ {
		if math.Float64bits(u.v[i]) != value.StaleNaN {
			u.t[k], u.v[k] = u.t[i], u.v[i]
			k++
		}
	}
	u.t, u.v = u.t[:k], u.v[:k]
}
