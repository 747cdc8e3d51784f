package budget

import (
	"context"
	"sync"
	"time"
	"unsafe"

	"github.com/minitrue/minitrue/chunk/slot"
)

// A Lease is one request's part of a budget. It is safe for concurrent use. A nil lease has no
// bound.
type Lease struct {
	from  *Memory
	end   context.CancelCauseFunc // nil: the request cannot be ended
	ctx   context.Context         // of the request; nil: the request is never throttled
	large bool                    // the request counts in Memory.large; guarded by the mutex of Memory
	over  bool                    // Relieve has ended the request; guarded by the mutex of Memory

	mu     sync.Mutex // guards what follows; it may be taken while that of Memory is held
	held   int64
	closed bool // the request is answered, though some of its goroutines may still run
}

type key struct{}

// From returns the lease of the request that a context belongs to, or nil.
func From(ctx context.Context) *Lease {
	l, _ := ctx.Value(key{}).(*Lease)
	return l
}

// Held is how many bytes the lease has taken.
func (l *Lease) Held() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

// Take asks for n more bytes before they are allocated. It may wait for the user's quota. The error
// is an [Error].
func (l *Lease) Take(n int64) error {
	if l == nil || n == 0 {
		return nil
	}
	held, err := l.take(n)
	if err == nil && l.ctx != nil && held > l.from.little && held/step != (held-n)/step && l.from.crowds(l) {
		slot.Spend(l.ctx, time.Duration(held/step-(held-n)/step)*stepCost)
	}
	return err
}

// Spare takes up to n bytes for something that the request can do without, and returns how many. It
// leaves three quarters of the request's limit for other needs. A nil lease has nothing to spare.
func (l *Lease) Spare(n int64) int64 {
	if l == nil || n <= 0 {
		return 0
	}
	n = max(0, min(n, l.from.each/4-l.Held()))
	if _, err := l.take(n); err != nil {
		return 0
	}
	return n
}

// The work of a request grows with its memory. So a large request pays for each step of bytes.
const (
	step     = 128 << 10
	stepCost = time.Millisecond
)

// take is Take without the quota. It returns the bytes that the lease holds now.
func (l *Lease) take(n int64) (held int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
		return 0, errClosed
	case n > l.from.each-l.held:
		return 0, l.from.tooLarge()
	case l.from.used.Add(n) > l.from.max && l.held+n > l.from.little:
		l.from.used.Add(-n)
		return 0, l.from.busy()
	}
	l.held += n
	return l.held, nil
}

// Give gives n bytes back before the end of the request.
func (l *Lease) Give(n int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.from.used.Add(-n)
		l.held -= n
	}
}

// Release gives everything back. The lease may be used again.
func (l *Lease) Release() { l.release(false) }

// release is Release. After the last one, the lease takes nothing any more.
func (l *Lease) release(last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.from.used.Add(-l.held)
	l.held, l.closed = 0, l.closed || last
}

// Room returns s with place for n more elements, charged to the lease. The old array
// stays charged until the end of the request, because something may still point to it.
func Room[T any](l *Lease, s []T, n int) ([]T, error) {
	if cap(s)-len(s) >= n {
		return s, nil
	}
	c := max(2*cap(s), len(s)+n, 64)
	if err := l.Take(int64(c) * sizeOf[T]()); err != nil {
		return s, err
	}
	return append(make([]T, 0, c), s...), nil
}

// Footprint is the memory that a slice holds, used or not.
func Footprint[T any](s []T) int64 { return int64(cap(s)) * sizeOf[T]() }

func sizeOf[T any]() int64 {
	var t T
	return int64(unsafe.Sizeof(t))
}
