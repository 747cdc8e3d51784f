package gossip

import (
	"slices"

	"github.com/minitrue/minitrue/shard"
)

// View returns what this node knows now. It is never nil.
func (c *Membership) View() *shard.View { return c.view.Load() }

// Changed returns a channel that is closed when the current view changes. Call it before View to
// miss no change.
func (c *Membership) Changed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

// publish makes a new view after the records or the members have changed. The caller holds mu.
func (c *Membership) publish() error {
	c.set.Sweep(DeletePrefix, versionOf(c.swept()))
	root := c.set.Root()
	c.root.Store(&root)
	v, err := c.derive()
	if err != nil {
		return err
	}
	c.view.Store(v)
	c.metrics.see(v)
	c.warnOf(v)
	close(c.changed)
	c.changed = make(chan struct{})
	if r, ok := c.set.Record(nodePrefix + c.identity.ID); ok && r.Value == nil {
		c.fail(ErrRemoved)
	}
	return nil
}

// derive makes the view from the records and the nodes that are up. The caller holds mu.
func (c *Membership) derive() (*shard.View, error) {
	s := c.state()
	for _, err := range s.bad {
		c.warn(err.Error(), true, "a record of the cluster is left out", "err", err)
	}
	var old *shard.Ring
	if v := c.view.Load(); v != nil {
		old = v.Ring
	}
	if !slices.ContainsFunc(s.nodes, func(n shard.Node) bool { return n.ID == c.identity.ID }) {
		s.nodes, s.resize = nil, shard.Resize{} // this node is in no cluster, and must not own partitions
	}
	ring, err := shard.UpdateRing(old, s.nodes, s.placed, s.resize)
	c.warn("ring", err != nil, "the records of the cluster give no ring; the old one stays", "err", err)
	if ring == nil {
		ring = old
	}
	if ring == nil {
		if ring, err = shard.NewRing(nil, s.placed); err != nil {
			return nil, err
		}
	}
	v := &shard.View{Ring: ring, Self: ring.Index(c.identity.ID)}
	for _, n := range ring.Nodes() {
		a := s.addresses[n.ID]
		v.Members = append(v.Members, shard.Member{
			Node: n, Name: a.Name, Gossip: a.Gossip, Peer: a.Peer, HTTP: a.HTTP,
			Up: n.ID == c.identity.ID || c.up[n.ID], Run: c.runs[n.ID],
		})
	}
	return v, nil
}

// Failed returns a channel that is closed as soon as Run is certain to return an error. Run then
// says goodbye for some seconds. In that time this node must not say that it is ready.
func (c *Membership) Failed() <-chan struct{} { return c.failed }

// fail makes Run return an error.
func (c *Membership) fail(err error) {
	c.failOnce.Do(func() { close(c.failed) })
	select {
	case c.failure <- err:
	default: // it fails already
	}
}

// warn logs a warning once while it applies. The caller holds mu.
func (c *Membership) warn(what string, holds bool, text string, args ...any) {
	switch {
	case !holds:
		delete(c.warned, what)
	case !c.warned[what]:
		c.warned[what] = true
		c.log.Warn(text, args...)
	}
}
