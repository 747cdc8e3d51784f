package chunk

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/minitrue/minitrue/chunk/dense"
)

var errBroken = errors.New("its bytes are broken")

// A denseEncoder encodes chunks and reuses its memory.
type denseEncoder struct{ dense.Encoder }

// encode returns a Dense chunk of 1 to dense.MaxSamples samples. It appends the bytes to buf.
func (e *denseEncoder) encode(buf []byte, t []int64, v []float64) (Chunk, []byte) {
	c := Chunk{Stats: NoStats(), Encoding: Dense}
	c.ObserveColumns(Columns{t, v})
	from := len(buf)
	if len(t) > 1 {
		buf = e.AppendTimes(buf, t)
	}
	c.Times = buf[from:len(buf):len(buf)]
	from = len(buf)
	buf = e.AppendValues(buf, v, c.First)
	c.Data = buf[from:len(buf):len(buf)]
	return c, buf
}

func (c *Chunk) appendDense(dst *Columns, mint, maxt int64) error {
	if c.Samples == 0 || c.Samples > dense.MaxSamples {
		return fmt.Errorf("%d samples: want 1 to %d", c.Samples, dense.MaxSamples)
	}
	n := int(c.Samples)
	dst.T = slices.Grow(dst.T, n)
	lo, hi, ok := c.denseTimes(dst.T[len(dst.T):][:n], max(mint, c.MinTime), min(maxt, c.MaxTime))
	if !ok {
		return fmt.Errorf("times: %w", errBroken)
	}
	if lo == hi {
		return nil
	}
	dst.V = slices.Grow(dst.V, n)
	v := dst.V[len(dst.V):][:n]
	if !dense.DecodeValues(v, c.Data, c.First, lo, hi) {
		return fmt.Errorf("values: %w", errBroken)
	}
	dst.T, dst.V = dst.T[:len(dst.T)+hi-lo], append(dst.V, v[lo:hi]...)
	return nil
}

// denseTimes writes the times in [mint, maxt] to the front of t, and returns their indexes in the
// chunk. t has room for all times.
func (c *Chunk) denseTimes(t []int64, mint, maxt int64) (lo, hi int, ok bool) {
	step := dense.Interval(c.Times, len(t))
	if step == 0 || mint > maxt {
		if !dense.DecodeTimes(t, c.Times, c.MinTime) || t[len(t)-1] != c.MaxTime {
			return 0, 0, false
		}
		lo, hi = Bounds(t, mint, maxt)
		copy(t, t[lo:hi])
		return lo, hi, true
	}
	if over, span := bits.Mul64(step, uint64(len(t)-1)); over != 0 || span != uint64(c.MaxTime-c.MinTime) {
		return 0, 0, false
	}
	lo, hi = len(t)-1-int(uint64(c.MaxTime-mint)/step), int(uint64(maxt-c.MinTime)/step)+1
	at := c.MinTime + int64(lo)*int64(step)
	for i := range t[:hi-lo] {
		t[i] = at
		at += int64(step)
	}
	return lo, hi, true
}
