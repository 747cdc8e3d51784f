package budget

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
)

// Memory is how many bytes all requests in flight may hold together. It is safe for concurrent use.
type Memory struct {
	max, each int64
	little    int64  // that a request may always have, so that small ones go on while others fill the budget
	advice    string // what to do about a request that is too large
	used      atomic.Int64

	mu     sync.Mutex // guards what follows
	served map[*Lease]struct{}
	large  map[string]int // requests that have held more than little, by user
	ended  time.Time      // when Relieve last ended a request that still runs; zero: none does
	stale  bool           // such a request has let go since the last call of Relieve
}

// Writes returns a budget of max bytes for requests that bring samples. One request may have all
// of it.
func Writes(max int64) *Memory {
	return &Memory{max: max, each: max, advice: "send fewer series or samples at once"}
}

// Queries returns a budget of max bytes for requests that read. One request may have half of it, so
// that there is room for others.
func Queries(max int64) *Memory {
	return &Memory{max: max, each: max / 2, little: max / 128, served: map[*Lease]struct{}{}, large: map[string]int{},
		advice: "ask for fewer series, less time or a longer step, or raise --memory"}
}

// Max is the size of the budget in bytes.
func (b *Memory) Max() int64 { return b.max }

// Used is how many bytes are taken now.
func (b *Memory) Used() int64 { return b.used.Load() }

// Lease returns an empty lease.
func (b *Memory) Lease() Lease { return Lease{from: b} }

// Serve gives each request a lease, in its context, until it is answered. A nil budget gives none.
func (b *Memory) Serve(h http.Handler) http.Handler {
	if b == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, done := b.Begin(r.Context())
		defer done()
		h.ServeHTTP(w, r.WithContext(ctx))
	})
}

// Begin returns a context with a lease. done releases the lease.
func (b *Memory) Begin(of context.Context) (ctx context.Context, done func()) {
	ctx, end := context.WithCancelCause(of)
	l := &Lease{from: b, end: end, ctx: ctx}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.served[l] = struct{}{}
	return context.WithValue(ctx, key{}, l), func() {
		end(nil)
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.served, l)
		if user := slot.User(ctx); l.large {
			l.large = false
			if b.large[user]--; b.large[user] == 0 {
				delete(b.large, user)
			}
		}
		if l.over {
			b.ended, b.stale = time.Time{}, true
		}
		l.release(true)
	}
}

// crowds counts a request as large. It reports whether its user has another large one under way.
func (b *Memory) crowds(l *Lease) bool {
	user := slot.User(l.ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, served := b.served[l]; served && !l.large {
		l.large = true
		b.large[user]++
	}
	return b.large[user] > 1
}

// patience is how long a request that was ended may take to notice, before another one is ended.
const patience = time.Second

// Relieve ends the request that holds the most. It is called after a garbage collection that left
// the heap too full, and reports whether it ended one.
func (b *Memory) Relieve(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stale { // the collection may have begun before that request let go
		b.stale = false
		return false
	}
	if !b.ended.IsZero() && now.Sub(b.ended) < patience {
		return false
	}
	var most *Lease
	for l := range b.served {
		if !l.over && l.Held() > 0 && (most == nil || l.Held() > most.Held()) {
			most = l
		}
	}
	if most == nil {
		return false
	}
	most.over, b.ended = true, now
	most.end(&Error{text: "the node is short of memory, and this request held the most: " + b.advice})
	return true
}
