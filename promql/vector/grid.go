package vector

import "math"

// grid describes the windows of a range query, in ms. There are n windows, and window i is
// (at(i)−back, at(i)]. The modifiers @ and offset are already applied.
type grid struct {
	start, step int64
	n           int
	back        int64

	// The modifiers anchored and smoothed also read so far before and after each window.
	behind, ahead int64
}

func (g *grid) at(i int) int64 { return g.start + int64(i)*g.step }

// span returns the first and the last millisecond that windows read.
func (g *grid) span() (mint, maxt int64) {
	return g.start - g.back - g.behind + 1, g.at(g.n-1) + g.ahead
}

// cutAbove reports whether the upper bound of a window lies within [lo, hi), and so separates lo
// and hi.
func (g *grid) cutAbove(lo, hi int64) bool { return g.divides(g.start, lo, hi) }

// cut reports whether a bound of a window separates lo and hi.
func (g *grid) cut(lo, hi int64) bool {
	return g.divides(g.start, lo, hi) || g.divides(g.start-g.back, lo, hi)
}

// divides reports whether one of first, first+step, … lies within [lo, hi).
func (g *grid) divides(first, lo, hi int64) bool {
	if hi <= lo || hi <= first {
		return false
	}
	var i int64
	if lo > first {
		if g.n == 1 {
			return false
		}
		i = (lo - first + g.step - 1) / g.step
	}
	return i < int64(g.n) && first+i*g.step < hi
}

// overlap returns approximately how many windows contain a sample.
func (g *grid) overlap() int64 {
	if g.n == 1 {
		return 1
	}
	return (g.back + g.step - 1) / g.step
}

// absentBits stand for a missing value. They are those of the stale marker, which no function
// returns.
const absentBits uint64 = 0x7ff0000000000002

var absent = math.Float64frombits(absentBits)

func isAbsent(v float64) bool { return math.Float64bits(v) == absentBits }

// present counts the values that are not absent.
func present(v []float64) (n int) {
	for _, x := range v {
		if !isAbsent(x) {
			n++
		}
	}
	return n
}
