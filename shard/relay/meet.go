package relay

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/minitrue/minitrue/shard"
)

// Each node greets every other one. In a large cluster, so many TLS handshakes at once would time
// out, and begin again.
const (
	fewNodes  = 12
	greetings = 2 // under way at a time
)

// greetingPause spreads the greetings of nodes that join or are down, over 3 s for each member. A
// node that has only restarted must not wait: the others think that it still knows their filters.
func greetingPause(v *shard.View, m shard.Member) time.Duration {
	if len(v.Members) <= fewNodes || m.Up && m.State != shard.Joining && v.Self >= 0 && v.Members[v.Self].State != shard.Joining {
		return 0
	}
	return rand.N(time.Duration(len(v.Members)) * 3 * time.Second)
}

// awaitGreeting waits for the pause of a node, as long as this one has nothing to tell it.
func (r *Relay) awaitGreeting(ctx context.Context, n *node) {
	r.mu.Lock()
	urgent := n.pause == 0 || len(r.own) > 0 || len(r.broker.Retained()) > 0
	r.mu.Unlock()
	if urgent {
		return
	}
	select {
	case <-ctx.Done():
	case <-n.wake:
	case <-n.alive:
	case <-time.After(n.pause):
	}
}

// turn waits until a batch may go to a node. Only greetings in a large cluster wait. A node that is
// down must not hold them up.
func (r *Relay) turn(ctx context.Context, b *batch, to shard.Member) (done func()) {
	if b.to == 0 && to.Up && len(r.members.View().Members) > fewNodes {
		select {
		case <-ctx.Done():
		case r.greeting <- struct{}{}:
			return func() { <-r.greeting }
		}
	}
	return func() {}
}

// meet notes which memory of this node the other has. A new one is empty, so it gets all filters
// and all retained messages. The caller holds mu.
func (n *node) meet(run uint64) {
	if n.theirs == run {
		return
	}
	n.theirs, n.last, n.told = run, 0, 0
	n.all, n.replay, n.topics = true, true, nil
	signal(n.wake)
}
