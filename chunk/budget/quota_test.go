package budget

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
)

// Only a large request beside another large one of the same user waits for the quota.
func TestLargeRequestsWaitForTheQuota(t *testing.T) {
	const small, large = 1 << 20, 100 << 20
	for _, row := range []struct {
		name          string
		other         string // user of the first request
		first, second int64
		waits         bool
	}{
		{"large beside large", "ann", large, large, true},
		{"small beside large", "ann", large, small, false},
		{"large beside small", "ann", small, large, false},
		{"large beside another user's", "bob", large, large, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var q slot.Quota
			q.Join(t.Context(), "sensor")
			b, began := Queries(1<<30), time.Now()
			ask := func(user string, n int64) (done func()) {
				ctx, _ := q.Join(t.Context(), user)
				slot.Charge(ctx, time.Hour)
				ctx, done = b.Begin(ctx)
				if err := From(ctx).Take(n); err != nil {
					t.Fatal(err)
				}
				return done
			}
			done := ask(row.other, row.first)
			ask("ann", row.second)()
			done()
			if waits := time.Since(began) > 0; waits != row.waits || len(b.large) > 0 {
				t.Errorf("%s: waits is %v, and %v is left", row.name, waits, b.large)
			}
		})
	}
}
