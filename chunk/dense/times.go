package dense

import "math"

// MaxSamples is the maximum number of samples in a Dense chunk. On real data 1024 take 6 % more
// bytes. 4096 take 1 % less, but queries decode twice as many samples at their edges.
const MaxSamples = 2048

// A columnEncoder encodes the columns of chunks and reuses its memory.
type Encoder struct {
	times  intEncoder
	values valueEncoder
}

// AppendTimes appends the column of 2 to MaxSamples ascending times, relative to the first.
func (e *Encoder) AppendTimes(buf []byte, t []int64) []byte {
	buf, _ = e.times.append(buf, t, 0, nil)
	return buf
}

// AppendValues appends the column of 1 to MaxSamples values. first is Stats.First of the chunk.
func (e *Encoder) AppendValues(buf []byte, v []float64, first float64) []byte {
	return e.values.append(buf, v, first)
}

// Interval returns the distance of the n times of a column, or 0 if it varies.
func Interval(b []byte, n int) uint64 {
	if c, ok := parseTimes(b, n); ok && c.constant() {
		return uint64(c.base * c.step)
	}
	return 0
}

func parseTimes(b []byte, n int) (c intColumn, ok bool) {
	if len(b) < 2 || n < 2 {
		return c, false
	}
	c, ok = parseInts(b[2:], b[0], b[1], n-1)
	return c, ok && len(c.rest) == 0 && c.flags&(flagFirst|flagPatches) == 0
}

// DecodeTimes sets t to the times of a column. It returns false if the bytes are damaged, or if the
// times do not rise.
func DecodeTimes(t []int64, b []byte, first int64) bool {
	if len(t) == 1 {
		t[0] = first
		return len(b) == 0
	}
	c, ok := parseTimes(b, len(t))
	if !ok || !c.decode(t, first) {
		return false
	}
	last := first
	rising := true
	for _, x := range t[1:] {
		rising = rising && x > last
		last = x
	}
	return rising
}

// Pauses reports whether two adjacent times in a column of n times are more than limit apart, or if
// the bytes are damaged. Usually the header shows that they are not.
func Pauses(b []byte, n int, limit int64) bool {
	c, ok := parseTimes(b, n)
	if !ok {
		return true
	}
	if c.order == 1 && c.count == 0 && c.dict == nil && c.step > 0 {
		if most := float64(c.base) + math.Ldexp(float64(c.size), int(c.low)) - 1; most*float64(c.step) <= float64(limit) {
			return false
		}
	}
	var t [MaxSamples]int64
	return !DecodeTimes(t[:n], b, 0) || Apart(t[:n], limit)
}

// Apart reports whether two adjacent times are more than limit apart.
func Apart(t []int64, limit int64) bool {
	for i := 1; i < len(t); i++ {
		if t[i]-t[i-1] > limit {
			return true
		}
	}
	return false
}
