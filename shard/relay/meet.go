package relay

import (
	"context"

	"github.com/minitrue/minitrue/shard"
)

// In a small cluster, each node greets every other one. In a large one, so many TLS handshakes
// would time out and begin again. There a node greets only when it has something to tell.
const (
	fewNodes  = 12
	greetings = 2 // under way at a time
)

// greet makes sure that a node that may have just started gets the filters and the retained
// messages of this one. The caller holds mu.
func (r *Relay) greet(n *node) {
	if len(r.own) > 0 || len(r.broker.Retained()) > 0 {
		n.all = true
		signal(n.wake)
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
