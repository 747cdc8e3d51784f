package chunk

import "github.com/minitrue/minitrue/chunk/dense"

// Pauses reports whether two adjacent samples of a chunk are more than limit (ms) apart. Most
// chunks need no decoding for that. A chunk without its times is judged by its average pause.
// Damaged bytes count as a pause: the reader that looks closer gets the error.
func (c *Chunk) Pauses(limit int64) bool {
	span := uint64(c.MaxTime - c.MinTime)
	switch {
	case span <= uint64(limit), 0 < c.MaxPause && c.MaxPause <= limit:
		return false
	case span > uint64(limit)*(c.Samples-1):
		return true
	case c.Encoding == Dense && c.Times != nil:
		return c.Samples > dense.MaxSamples || dense.Pauses(c.Times, int(c.Samples), limit)
	case c.Encoding != XOR || c.Data == nil:
		return false
	}
	cols := measured.Get().(*Columns)
	defer measured.Put(cols)
	cols.Reset()
	return c.AppendTo(cols) != nil || dense.Apart(cols.T, limit)
}
