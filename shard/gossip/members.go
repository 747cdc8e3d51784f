package gossip

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"

	"github.com/hashicorp/memberlist"
)

// watchHealth keeps the view up to date with the members that are up.
func (c *Membership) watchHealth(ctx context.Context) {
	for {
		up, runs := map[string]bool{}, map[string]uint32{}
		for _, m := range c.others() {
			up[m.id] = true
			runs[m.id] += m.run.nonce // an earlier run may still count as alive
		}
		c.setUp(up, runs)
		select {
		case <-ctx.Done():
			return
		case <-c.health:
		}
	}
}

func (c *Membership) setUp(up map[string]bool, runs map[string]uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if maps.Equal(runs, c.runs) {
		return
	}
	before := c.up
	c.up, c.runs = up, runs
	for _, m := range c.View().Members {
		switch {
		case up[m.ID] && !before[m.ID]:
			c.log.Info("a node is up", "peer", m.Name, "address", m.Gossip)
		case before[m.ID] && !up[m.ID]:
			c.log.Warn("a node is down", "peer", m.Name, "address", m.Gossip)
		}
	}
	if err := c.publish(); err != nil {
		c.log.Error("who is up is not in the view", "err", err)
	}
}

// member is a run of a node that is alive, as far as memberlist knows.
type member struct {
	id      string // of the node
	run     runID
	addr    string // host:port for gossip, with an IP
	cluster string // UUID; "" if it has none
}

// members are copies of memberlist's members, which change under a lock that memberlist does not
// share.
type members struct {
	mu    sync.Mutex // guards alive; locked while memberlist holds its own locks
	alive map[string]member
}

// set adds, updates or removes a member.
func (s *members) set(n *memberlist.Node, alive bool) {
	id, r, err := parseMember(n.Name)
	if err != nil {
		return // not admitted
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !alive {
		delete(s.alive, n.Name)
		return
	}
	if s.alive == nil {
		s.alive = map[string]member{}
	}
	s.alive[n.Name] = member{id, r, n.Address(), clusterText(n.Meta)}
}

// list returns the members for which has is true.
func (s *members) list(has func(m member) bool) []member {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]member, 0, len(s.alive))
	for _, m := range s.alive {
		if has(m) {
			out = append(out, m)
		}
	}
	return out
}

// count returns the number of members.
func (s *members) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.alive)
}

// others returns all members except this node and its earlier runs.
func (c *Membership) others() []member {
	return c.members.list(func(m member) bool { return m.id != c.identity.ID })
}

// random returns one of the others, if there is one.
func (c *Membership) random() (m member, ok bool) {
	others := c.others()
	if len(others) == 0 {
		return member{}, false
	}
	return others[rand.IntN(len(others))], true
}

// duplicates returns other runs of this node. A run at the same address is an earlier one, because
// two cannot listen there.
func (c *Membership) duplicates() []member {
	return c.members.list(func(m member) bool { return m.id == c.identity.ID && m.run != c.run && m.addr != c.addr() })
}
