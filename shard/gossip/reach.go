package gossip

import (
	"context"
	"math/rand/v2"

	"github.com/minitrue/minitrue/shard"
)

// reachesMember reports whether this node may join: it reaches a member over the peer port.
func (c *Membership) reachesMember(ctx context.Context) bool {
	if c.o.Reach == nil {
		return true
	}
	members, known := c.upMembers()
	if known {
		return true
	}
	for _, i := range rand.Perm(len(members)) { // many new nodes must not all ask the same one
		m := members[i]
		asking, cancel := context.WithTimeout(ctx, c.o.Timeout)
		err := c.o.Reach(asking, m)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		c.mu.Lock()
		c.warn("reach "+m.ID, true, "this node cannot join yet: a member is heard and gives no data", "peer", m.Name, "err", err,
			"hint", "is its peer port open, and are the certificates of both signed by the other's --peer-ca?")
		c.mu.Unlock()
	}
	return len(members) == 0
}

// upMembers returns the members that are up. known reports whether the records have this node
// already.
func (c *Membership) upMembers() (members []shard.Member, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.state()
	for _, n := range s.nodes {
		a := s.addresses[n.ID]
		switch {
		case n.ID == c.identity.ID:
			return nil, true
		case c.up[n.ID]:
			members = append(members, shard.Member{Node: n, Name: a.Name, Gossip: a.Gossip, Peer: a.Peer, HTTP: a.HTTP, Up: true})
		}
	}
	return members, false
}
