package index

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// marked returns the mark of a series: the first row of the marked series at or before it, and the
// bytes of sec from this series to the next marked one. place is the offset of the section's field
// in a mark.
func (x *Index) marked(ord uint32, sec, place int) (row uint32, b []byte) {
	i := int(ord / markEvery)
	m, from, to := x.sec[secMarks][markSize*i:], markSize*i, min(markSize*(i+2), len(x.sec[secMarks]))
	if !x.sureOf(secMarks, uint32(from), uint32(to)) {
		return 0, nil
	}
	at, end := le32(m[place:]), uint32(len(x.sec[sec]))
	if len(m) > markSize {
		end = le32(m[markSize+place:])
	}
	if at > end || end > uint32(len(x.sec[sec])) || !x.sureOf(sec, at, end) {
		return 0, nil
	}
	return le32(m[4:]), x.sec[sec][at:end]
}

// RowsOf returns the rows [from, to) of a series.
func (x *Index) RowsOf(ord uint32) (from, to uint32) {
	if ord >= x.Series {
		return 0, 0
	}
	row, b := x.marked(ord, secCounts, 0)
	for range ord%markEvery + 1 {
		n, w := uvarint32(b)
		if w == 0 || n > x.rows || row > x.rows-n {
			return 0, 0
		}
		b = b[w:]
		from, row = row, row+n
	}
	return from, row
}

// set returns the encoded pairs of a series.
func (x *Index) set(ord uint32) []byte {
	if ord >= x.Series {
		return nil
	}
	_, b := x.marked(ord, secLabels, 8)
	for skip := ord % markEvery; ; skip-- {
		n, w := uvarint32(b)
		b = b[w:]
		if w == 0 || uint64(n) > uint64(len(b)) {
			return nil
		}
		end := 0
		for ; n > 0 && end+8 <= len(b); end += 8 { // the last byte of a varint has no top bit
			lasts := ^binary.LittleEndian.Uint64(b[end:]) & 0x8080808080808080
			k := uint32(bits.OnesCount64(lasts))
			if k >= n {
				for ; n > 1; n-- {
					lasts &= lasts - 1
				}
				end, n = end+bits.TrailingZeros64(lasts)/8+1, 0
				break
			}
			n -= k
		}
		for ; n > 0 && end < len(b); end++ {
			if b[end] < 0x80 {
				n--
			}
		}
		if n > 0 {
			return nil
		}
		if skip == 0 {
			return b[:end]
		}
		b = b[end:]
	}
}

// PairOf returns the pair of a series in [from, to). That is its label with one name.
func (x *Index) PairOf(ord, from, to uint32) (uint32, bool) {
	b := x.set(ord)
	for len(b) > 0 {
		p, w := uvarint32(b)
		if w == 0 || p >= to {
			return 0, false
		}
		if p >= from {
			return p, true
		}
		b = b[w:]
	}
	return 0, false
}

// Each calls f with every label of a series, in order. The value aliases the mapped file.
func (x *Index) Each(ord uint32, f func(name int, value []byte)) error {
	if ord >= x.Series {
		return fmt.Errorf("there is no series %d", ord)
	}
	b := x.set(ord)
	for len(b) > 0 {
		p, w := uvarint32(b)
		if w == 0 || p >= x.pairs {
			return errIndex
		}
		f(x.nameAt(p), x.Value(p))
		b = b[w:]
	}
	return nil
}
