package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/hashicorp/memberlist"

	"github.com/minitrue/minitrue/chunk/throttle"
)

// ErrSecondCluster ends a node that lost its disk and founded a cluster of its own.
var ErrSecondCluster = errors.New("this node is alone in a cluster of its own, and another cluster has a node at this address")

// claim tells nodes, at the addresses where they were last, that they belong to this cluster. A
// node that lost its disk learns of it this way. Others ignore it.
func (c *Membership) claim(ctx context.Context) {
	for throttle.Sleep(ctx, jitter(c.o.Interval)) == nil {
		if *c.cluster.Load() == "" {
			continue
		}
		b := c.message(kindClaim, nil)
		for _, known := range append(c.downAddresses(), c.someUp()...) {
			for _, addr := range resolved(known) {
				c.metrics.sent.Add(float64(len(b)))
				if err := c.ml.Load().SendToAddress(memberlist.Address{Addr: addr}, b); err != nil {
					c.log.Debug("a peer cannot be reached", "peer", addr, "err", err)
				}
			}
		}
	}
}

// someUp returns the addresses of up to three nodes that seem to be up. A killed node seems so for
// some seconds, and may start again without its disk in that time.
func (c *Membership) someUp() (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.state()
	for _, i := range rand.Perm(len(s.nodes)) {
		if id := s.nodes[i].ID; id != c.identity.ID && c.up[id] && len(out) < 3 {
			out = append(out, s.addresses[id].Gossip)
		}
	}
	return out
}

// claimed ends this node if another cluster expects a node here and this one has no peers. It
// would take samples that no other node finds.
func (c *Membership) claimed(m message) {
	if m.cluster == "" || m.cluster == *c.cluster.Load() || !c.View().Alone() {
		return
	}
	c.fail(fmt.Errorf("%w: to join that one start with an empty data folder and --seeds=%s, and with --replaces=NAME if the disk of node NAME is lost; "+
		"to keep this one take the old node out there with minitruectl ring forget, or choose another --tcp-port", ErrSecondCluster, m.addr))
}
