// Package cache keeps small things in memory that dashboards and rules read every few seconds:
// rows of chunks, labels, and lists of series.
//
// A Table has a fixed number of slots and needs no lock. A key has one slot, and a new value
// replaces the old one there. A scan over many series must not evict popular entries, so a value is
// admitted only on the second miss of its key, if no other key of that slot was missed in between.
package cache

import "sync/atomic"

// Table maps keys to values and holds at most a given number of bytes. Callers must not change a
// value after Put. A Table is safe for concurrent use.
type Table[T any] struct {
	limit int64
	slots []slot[T]     // their number is a power of two
	hand  atomic.Uint64 // the next slot to evict from
	bytes atomic.Int64
}

type slot[T any] struct {
	entry  atomic.Pointer[entry[T]]
	missed atomic.Uint64 // the last key that was not found here
}

type entry[T any] struct {
	key   uint64
	size  int64
	value T
}

// New returns a table with 2^bits slots for at most that many bytes of values.
func New[T any](bits int, bytes int64) *Table[T] {
	return &Table[T]{limit: bytes, slots: make([]slot[T], 1<<bits)}
}

// at returns the slot of a key. Fibonacci hashing (Knuth) spreads consecutive keys.
func (t *Table[T]) at(key uint64) *slot[T] {
	return &t.slots[key*0x9e3779b97f4a7c15>>32&uint64(len(t.slots)-1)]
}

// Get returns the value of a key.
func (t *Table[T]) Get(key uint64) (value T, ok bool) {
	if e := t.at(key).entry.Load(); e != nil && e.key == key {
		return e.value, true
	}
	return value, false
}

// Admit records that Get missed a key, and reports whether the caller should Put its value.
func (t *Table[T]) Admit(key uint64) bool { return t.at(key).missed.Swap(key) == key }

// Put stores a value of size bytes, and evicts others while the table is over its limit. It ignores
// a value larger than 1/16 of the limit.
func (t *Table[T]) Put(key uint64, value T, size int64) {
	if size > t.limit/16 {
		return
	}
	t.swap(t.at(key), &entry[T]{key, size, value})
	for tries := 0; t.bytes.Load() > t.limit && tries < len(t.slots); tries++ {
		t.swap(&t.slots[t.hand.Add(1)&uint64(len(t.slots)-1)], nil)
	}
}

func (t *Table[T]) swap(s *slot[T], e *entry[T]) {
	if e != nil {
		t.bytes.Add(e.size)
	}
	if old := s.entry.Swap(e); old != nil {
		t.bytes.Add(-old.size)
	}
}
