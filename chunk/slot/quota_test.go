package slot

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// second is the work that a user's share pays for in a second.
func second() time.Duration { return time.Second * time.Duration(runtime.GOMAXPROCS(0)) / parts }

// waited returns how long three pieces of work wait. Each takes the share of a second.
func waited(ctx context.Context) time.Duration {
	began := time.Now()
	for range 3 {
		Spend(ctx, second())
	}
	return time.Since(began)
}

func TestQuotaHoldsWhileOthersArePresent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Quota
		ann, _ := q.Join(t.Context(), "ann")
		if d := waited(ann); d != 0 {
			t.Errorf("alone, ann waited %v", d)
		}
		bob, leave := q.Join(t.Context(), "bob")
		if d := waited(ann); d != 2*time.Second-burst || q.Exceeded() != 2 {
			t.Errorf("beside bob, ann waited %d times and for %v", q.Exceeded(), d)
		}
		if d := Charge(bob, second()); d != 0 {
			t.Errorf("bob waits %v for ann's work", d)
		}
		leave()
		time.Sleep(2 * linger)
		if d := waited(ann); d != 0 || len(q.users) != 1 {
			t.Errorf("after bob has left, ann waited %v, and there are %d users", d, len(q.users))
		}
	})
}

// A new connection does not clear a debt. Work that is given up adds none.
func TestDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Quota
		q.Join(t.Context(), "bob")
		ann, leave := q.Join(t.Context(), "ann")
		Charge(ann, second())
		gone, cancel := context.WithCancel(ann)
		cancel()
		Spend(gone, time.Hour)
		leave()
		ann, _ = q.Join(t.Context(), "ann")
		if d := Charge(ann, 1); d != time.Second-burst {
			t.Errorf("ann waits %v", d)
		}
	})
}
