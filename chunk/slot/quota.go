package slot

import (
	"context"
	"maps"
	"runtime"
	"sync"
	"time"

	"github.com/minitrue/minitrue/chunk/throttle"
)

const (
	parts  = 10                     // a user gets one of so many parts of the processors
	burst  = 250 * time.Millisecond // an idle user may spend the share of this time at once
	linger = 10 * time.Second       // a user is present for so long after its last client has left
)

// Quota gives each user a tenth of the processors while other users are present. A user who is
// alone has no limit. Each user has a token bucket, in the form of the generic cell rate algorithm
// (ITU-T I.371). The zero value is ready for use, also by several goroutines.
type Quota struct {
	mu    sync.Mutex // guards what follows, and the accounts
	users map[string]*account
	swept time.Time // when absent users were last forgotten
	over  int       // times that work was over a quota
}

// account is a user of a quota.
type account struct {
	quota   *Quota
	name    string
	clients int
	left    time.Time // when a client last left
	paid    time.Time // when the user's share has paid for all work so far
}

type userKey struct{}

// Join returns a context for the work of a client. Its user is present until leave is called.
func (q *Quota) Join(ctx context.Context, user string) (_ context.Context, leave func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	a := q.users[user]
	if a == nil {
		q.sweep(time.Now())
		if q.users == nil {
			q.users = map[string]*account{}
		}
		a = &account{quota: q, name: user}
		q.users[user] = a
	}
	a.clients++
	return context.WithValue(ctx, userKey{}, a), func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		a.clients--
		a.left = time.Now()
	}
}

// sweep forgets absent users, at most once a second. The caller holds mu.
func (q *Quota) sweep(now time.Time) {
	if now.Sub(q.swept) >= time.Second {
		q.swept = now
		maps.DeleteFunc(q.users, func(_ string, a *account) bool { return a.clients == 0 && now.Sub(a.left) > linger })
	}
}

// Exceeded returns how often work was over the quota of its user.
func (q *Quota) Exceeded() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.over
}

// User returns the user of a context, or "".
func User(ctx context.Context) string {
	if a, ok := ctx.Value(userKey{}).(*account); ok {
		return a.name
	}
	return ""
}

// Charge charges the user of a context for work that takes the processor time cost. It returns how
// long the work must wait. A negative cost is a refund.
func Charge(ctx context.Context, cost time.Duration) (wait time.Duration) {
	a, ok := ctx.Value(userKey{}).(*account)
	if !ok {
		return 0
	}
	q, now, procs := a.quota, time.Now(), time.Duration(runtime.GOMAXPROCS(0))
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sweep(now); len(q.users) < 2 {
		return 0
	}
	debt := max(0, a.paid.Sub(now))
	a.paid = now.Add(debt + cost*parts/procs)
	if debt <= burst || cost <= 0 {
		return 0
	}
	q.over++
	return debt - burst
}

// Spend is [Charge] with the wait. If ctx ends first, Spend returns at once and refunds the cost.
func Spend(ctx context.Context, cost time.Duration) {
	if wait := Charge(ctx, cost); wait > 0 && throttle.Sleep(ctx, wait) != nil {
		Charge(ctx, -cost)
	}
}
