package shard

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"iter"
	"math/bits"
)

// Set is a set of partitions. The zero value is empty.
type Set struct{ words [Partitions / 64]uint64 }

// All returns the set of all partitions.
func All() *Set {
	s := &Set{}
	for i := range s.words {
		s.words[i] = ^uint64(0)
	}
	return s
}

// Add adds a partition to the set.
func (s *Set) Add(p uint16) { s.words[p/64] |= 1 << (p % 64) }

// Remove removes a partition from the set.
func (s *Set) Remove(p uint16) { s.words[p/64] &^= 1 << (p % 64) }

// Has reports whether a partition is in the set.
func (s *Set) Has(p uint16) bool { return s.words[p/64]>>(p%64)&1 == 1 }

// Len returns the number of partitions in the set.
func (s *Set) Len() int {
	n := 0
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return n
}

// Partitions yields the partitions in ascending order.
func (s *Set) Partitions() iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		for i, w := range s.words {
			for ; w != 0; w &= w - 1 {
				if !yield(uint16(i*64 + bits.TrailingZeros64(w))) {
					return
				}
			}
		}
	}
}

// Union adds the partitions of another set.
func (s *Set) Union(o *Set) {
	for i, w := range o.words {
		s.words[i] |= w
	}
}

// Minus removes the partitions of another set.
func (s *Set) Minus(o *Set) {
	for i, w := range o.words {
		s.words[i] &^= w
	}
}

// Intersect keeps only the partitions that are also in another set.
func (s *Set) Intersect(o *Set) {
	for i, w := range o.words {
		s.words[i] &= w
	}
}

// And returns the partitions that are in both sets.
func (s *Set) And(o *Set) *Set {
	both := *s
	both.Intersect(o)
	return &both
}

// Without returns the partitions that are not in another set.
func (s *Set) Without(o *Set) *Set {
	rest := *s
	rest.Minus(o)
	return &rest
}

// setBytes is the size of a set on the wire.
const setBytes = Partitions / 8

// AppendTo appends the set in the wire format: 512 bytes, with the first partition in the lowest
// bit.
func (s *Set) AppendTo(b []byte) []byte {
	for _, w := range s.words {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

// SetFromBytes decodes what AppendTo wrote.
func SetFromBytes(b []byte) (*Set, error) {
	if len(b) != setBytes {
		return nil, fmt.Errorf("a set of partitions must have %d bytes, not %d", setBytes, len(b))
	}
	s := &Set{}
	for i := range s.words {
		s.words[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return s, nil
}

// MarshalText returns the wire format in Base64.
func (s *Set) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, s.AppendTo(nil)), nil
}

// UnmarshalText decodes the result of MarshalText.
func (s *Set) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	read, err := SetFromBytes(b)
	if err == nil {
		*s = *read
	}
	return err
}

type onlyKey struct{}

// Within returns a context in which storage answers for these partitions alone. All partitions are
// the same as no limit, and storage answers faster without one.
func Within(ctx context.Context, s *Set) context.Context {
	if s != nil && s.Len() == Partitions {
		if Only(ctx) == nil {
			return ctx
		}
		s = nil
	}
	return context.WithValue(ctx, onlyKey{}, s)
}

// Only returns the partitions that a context is limited to; nil means no limit.
func Only(ctx context.Context) *Set {
	s, _ := ctx.Value(onlyKey{}).(*Set)
	return s
}

// Span selects some partitions, from a time on.
type Span struct {
	Parts *Set
	From  int64 // ms
}
