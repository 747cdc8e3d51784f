package request

import (
	"net/http"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/chunk/throttle"
)

// A large body is charged to its user's quota only if it is refused. So a sender of good bodies is
// not slowed down.
const (
	largeBody = 1 << 20              // bytes
	byteCost  = 40 * time.Nanosecond // processor time to read, decompress and decode a byte
	patience  = 5 * time.Second
)

// awaitQuota waits until the user may send a large body. If that takes too long, it returns a 503.
func awaitQuota(r *http.Request) error {
	if r.ContentLength < largeBody {
		return nil
	}
	// The cost counts during the wait, so that the user's requests go on one after the other.
	wait := slot.Charge(r.Context(), costOf(r))
	defer slot.Charge(r.Context(), -costOf(r))
	if wait > patience || wait > 0 && throttle.Sleep(r.Context(), wait) != nil {
		return Errorf(http.StatusServiceUnavailable, "this user has used up its share of the processors: try again later, or send less than 1 MiB at once")
	}
	return nil
}

func costOf(r *http.Request) time.Duration {
	return byteCost * time.Duration(min(r.ContentLength, 16*largeBody))
}

// Wasted charges the user for a large body that is answered with a 400. [Refuse] calls it.
func Wasted(r *http.Request) {
	if r.ContentLength >= largeBody {
		slot.Charge(r.Context(), costOf(r))
	}
}
