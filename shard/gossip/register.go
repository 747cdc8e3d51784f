package gossip

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/merkle"
)

// registerLoop adds this node to the records of its cluster, once it has reached one. It waits
// until the records here are those of another node, and until no duplicate of this node answers.
func (c *Membership) registerLoop(ctx context.Context) {
	for !c.registered.Load() {
		if *c.cluster.Load() != "" {
			c.adopt()
			switch {
			case c.onlyNode():
				c.synced.Store(true)
			case !c.synced.Load():
				if m, ok := c.random(); ok {
					if err := c.send(m.addr, c.message(kindAsk, c.root.Load().AppendTo(nil))); err != nil {
						c.log.Debug("a peer cannot be reached", "peer", m.addr, "err", err)
					}
				}
			}
			if c.synced.Load() && !c.duplicateAnswers() && c.reachesMember(ctx) {
				c.registered.Store(true)
				if err := c.register(); err != nil {
					c.registered.Store(false)
					c.log.Error("this node is not known to its cluster yet", "err", err)
				}
			}
		}
		if throttle.Sleep(ctx, jitter(c.o.Interval/5)) != nil {
			return
		}
	}
	c.watchDuplicates(ctx)
}

// adopt makes the cluster that was reached the permanent one of this node.
func (c *Membership) adopt() {
	cluster := *c.cluster.Load()
	c.mu.Lock()
	fresh := c.identity.Cluster != cluster
	c.identity.Cluster = cluster
	c.mu.Unlock()
	if !fresh {
		return
	}
	c.log.Info("reached the cluster", "cluster", cluster)
	c.announce()
}

// onlyNode reports whether the records have no other node.
func (c *Membership) onlyNode() bool {
	v := c.View()
	return v.Self >= 0 && len(v.Members) == 1
}

// register writes the records of this node if they are missing or wrong.
func (c *Membership) register() error {
	return c.update("register", func() (records []merkle.Record, err error) {
		r, known := c.set.Record(nodePrefix + c.identity.ID)
		switch {
		case known && r.Value == nil:
			c.fail(ErrRemoved)
			return nil, nil
		case known:
			records, err = c.updateSelf()
		default:
			records, err = c.addSelf()
		}
		if b, _ := c.set.Get(addrPrefix + c.identity.ID); err == nil && !hasValue(b, c.address()) {
			var found []merkle.Record
			found, err = oneRecord(c.put(addrPrefix+c.identity.ID, c.address()))
			records = append(records, found...)
		}
		return records, err
	})
}

// addSelf writes the record of this node when it joins. The caller holds mu.
func (c *Membership) addSelf() ([]merkle.Record, error) {
	n := c.newNode(shard.Joining)
	n.Since = c.nextTime()
	if nodes := c.state().nodes; len(nodes) >= shard.MaxNodes {
		return nil, fmt.Errorf("the cluster has %d nodes, as many as are possible", len(nodes))
	}
	if c.o.Replaces != "" {
		dead, err := c.findNode(c.o.Replaces)
		if err == nil {
			err = replace(&n, dead)
		}
		if err != nil {
			err = fmt.Errorf("replace: %w", err)
			c.fail(err)
			return nil, err
		}
	}
	return oneRecord(c.put(nodePrefix+n.ID, n))
}

// updateSelf changes the zone and weight of this node if that moves no data. The caller holds mu.
func (c *Membership) updateSelf() ([]merkle.Record, error) {
	nodes := c.state().nodes
	i := slices.IndexFunc(nodes, func(n shard.Node) bool { return n.ID == c.identity.ID })
	if i < 0 {
		return nil, errors.New("the record of this node is not understood")
	}
	n := nodes[i]
	if n.Zone == c.o.Zone && n.Weight == c.o.Weight && n.Observer == c.o.Observer {
		return nil, nil
	}
	if len(nodes) > 1 || n.Observer != c.o.Observer {
		c.warn("shape", true, "zone, weight or mode differ from those with which this node joined, and stay as they were: let it leave and join anew with an empty data folder",
			"zone", n.Zone, "weight", n.Weight, "observer", n.Observer)
		return nil, nil
	}
	n.Zone, n.Weight = c.o.Zone, c.o.Weight
	return oneRecord(c.put(nodePrefix+n.ID, n))
}
