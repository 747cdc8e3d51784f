package chunk

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

var errShort = errors.New("its bytes end too early")

// An xorReader decodes Prometheus's XOR chunks, many samples at a time, and keeps its state in
// registers. The format is Gorilla's (Pelkonen et al. 2015) with Prometheus's bit widths:
//
//	count (2 bytes) │ time (varint) │ value (8 bytes) │ delta (uvarint) │ value bits │
//	for each further sample: time bits │ value bits
type xorReader struct {
	t, delta    int64
	v           uint64
	lead, trail uint
}

// An xorReader reads up to xorReach bytes from the start of a sample: at most 145 bits, and the
// words around them.
const xorReach = 32

// appendFront decodes an XOR chunk at least up to maxt (ms). It guesses the number of samples from
// the average pause, and starts again if that was too few.
func (c *Chunk) appendFront(dst *Columns, maxt int64) error {
	if from := len(dst.T); c.MinTime <= maxt && maxt < c.MaxTime {
		part := float64(uint64(maxt-c.MinTime)) / float64(uint64(c.MaxTime-c.MinTime))
		err := appendXOR(dst, c.Data, int(part*float64(uint16(c.Samples)))+8)
		if err != nil || len(dst.T) > from && dst.T[len(dst.T)-1] >= maxt {
			return err
		}
		dst.T, dst.V = dst.T[:from], dst.V[:from]
	}
	return appendXOR(dst, c.Data, math.MaxInt)
}

// appendXOR decodes at most so many samples of an XOR chunk.
func appendXOR(dst *Columns, data []byte, most int) error {
	if len(data) < 2 {
		return errShort
	}
	n := min(int(binary.BigEndian.Uint16(data)), most)
	if n > 4*len(data) { // a sample takes at least two bits
		return errShort
	}
	b := data[2:]
	dst.T, dst.V = slices.Grow(dst.T, n), slices.Grow(dst.V, n)
	from := len(dst.T)
	t, v := dst.T[from:from+n], dst.V[len(dst.V):len(dst.V)+n]
	if n > 0 {
		if err := decodeXOR(t, v, b); err != nil {
			return err
		}
	}
	dst.T, dst.V = dst.T[:from+n], dst.V[:len(dst.V)+n]
	return nil
}

func decodeXOR(t []int64, v []float64, b []byte) error {
	first, k := binary.Varint(b)
	if k <= 0 || len(b) < k+8 {
		return errShort
	}
	r := xorReader{t: first, v: binary.BigEndian.Uint64(b[k:])}
	b = b[k+8:]
	t[0], v[0] = r.t, math.Float64frombits(r.v)
	if t, v = t[1:], v[1:]; len(t) == 0 {
		return nil
	}
	delta, k := binary.Uvarint(b)
	if k <= 0 {
		return errShort
	}
	r.delta = int64(delta)
	b = b[k:]
	// The delta of the second sample was read already.
	at, ok := uint(0), true
	n := 0
	if len(b) >= xorReach {
		n, at, ok = r.run(t[:1], v[:1], b, 0, 1, true)
		if ok && n == 1 {
			var m int
			m, at, ok = r.run(t[1:], v[1:], b, at, uint(len(b)-xorReach)*8, false)
			n += m
		}
	}
	if !ok {
		return errBroken
	}
	if n == len(t) {
		return nil
	}
	var tail [2*xorReach + 8]byte // the remaining bytes, followed by zeros
	left := copy(tail[:], b[at>>3:])
	limit := uint(left) * 8
	at &= 7
	second := n == 0
	for n < len(t) && at < limit {
		end := len(t)
		if second {
			end = 1
		}
		var m int
		if m, at, ok = r.run(t[n:end], v[n:end], tail[:], at, limit, second); !ok {
			return errBroken
		}
		n += m
		second = false
	}
	if n < len(t) || at > limit {
		return errShort
	}
	return nil
}

// run decodes samples from bit at of b until t is full or bit stop is reached. It returns their
// number, and the bit where it stopped. b must have xorReach bytes after stop. second means that
// the first sample is the second one of the chunk, and that its delta was read already.
func (r *xorReader) run(t []int64, v []float64, b []byte, at, stop uint, second bool) (n int, end uint, ok bool) {
	ts, delta, bits, lead, trail := r.t, r.delta, r.v, r.lead, r.trail
	v = v[:len(t)]
	for n < len(t) && at < stop {
		w := binary.BigEndian.Uint64(b[at>>3:]) << (at & 7) // at least 57 bits
		if !second {
			used := uint(1)
			if w>>63 != 0 {
				var dod int64
				dod, used = deltaOfDelta(w)
				if used == 0 {
					at += 4
					dod = int64(peek(b, at))
					used = 64
					w = binary.BigEndian.Uint64(b[(at+64)>>3:]) << (at & 7)
				} else {
					w <<= used
				}
				delta += dod
			} else {
				w <<= 1
			}
			at += used
		}
		ts += delta
		switch {
		case w>>63 == 0:
			at++
		case w>>62 == 0b10:
			x := peek(b, at+2) >> (lead + trail&63)
			bits ^= x << (trail & 63)
			at += 66 - lead - trail
		default:
			lead = uint(w << 2 >> 59)
			size := uint(w << 7 >> 58)
			if size == 0 {
				size = 64
			}
			if lead+size > 64 {
				return n, at, false
			}
			trail = 64 - lead - size
			bits ^= peek(b, at+13) >> ((64 - size) & 63) << (trail & 63)
			at += 13 + size
		}
		t[n], v[n] = ts, math.Float64frombits(bits)
		n++
	}
	*r = xorReader{ts, delta, bits, lead, trail}
	return n, at, true
}

// peek returns 64 bits from bit at on.
func peek(b []byte, at uint) uint64 {
	s := at & 7
	w := b[at>>3:][:9]
	return binary.BigEndian.Uint64(w)<<s | uint64(w[8])>>(8-s)
}

// deltaOfDelta decodes a difference that is not zero from the highest bits of w. It returns how
// many bits it took. 0 means that the difference is in the 64 bits after the first four.
func deltaOfDelta(w uint64) (int64, uint) {
	var x, size uint64
	var used uint
	switch {
	case w>>62 == 0b10:
		x, size, used = w<<2>>50, 14, 16
	case w>>61 == 0b110:
		x, size, used = w<<3>>47, 17, 20
	case w>>60 == 0b1110:
		x, size, used = w<<4>>44, 20, 24
	default:
		return 0, 0
	}
	if x > 1<<(size-1) {
		x -= 1 << size
	}
	return int64(x), used
}
