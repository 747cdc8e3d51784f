package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/merkle"
)

// oneRecord returns a record as a list.
func oneRecord(r merkle.Record, err error) ([]merkle.Record, error) {
	if err != nil {
		return nil, err
	}
	return []merkle.Record{r}, nil
}

// newNode returns the first record of this node. The caller holds mu.
func (c *Membership) newNode(s shard.State) shard.Node {
	n := shard.Node{ID: c.identity.ID, Zone: c.o.Zone, Weight: c.o.Weight, Observer: c.o.Observer, State: s, Since: c.now()}
	if n.Observer {
		n.State = shard.Active // it has nothing to copy
	}
	return n
}

// findNode finds a node by ID or name. The caller holds mu.
func (c *Membership) findNode(node string) (shard.Member, error) {
	var found []shard.Member
	s := c.state()
	for _, n := range s.nodes {
		m := shard.Member{Node: n, Name: s.addresses[n.ID].Name, Up: n.ID == c.identity.ID || c.up[n.ID]}
		if m.ID == node {
			return m, nil
		}
		if m.Name == node {
			found = append(found, m)
		}
	}
	switch len(found) {
	case 0:
		return shard.Member{}, fmt.Errorf("there is no node %q", node)
	case 1:
		return found[0], nil
	}
	return shard.Member{}, fmt.Errorf("%d nodes are named %q: give the ID", len(found), node)
}

// nextTime returns the time for a new change, later than all that this node knows. The caller
// holds mu.
func (c *Membership) nextTime() int64 {
	now := c.now()
	for _, n := range c.state().nodes {
		now = max(now, n.Since+1)
	}
	return now
}

// errOtherRing means that the ring has changed since the node began to copy.
var errOtherRing = errors.New("the ring has changed since: what moves is not the same any more")

// Activate makes this node active, and all nodes that join with it. They have copied all that they
// will own in the ring of an epoch. It fails if the ring has changed. The context is not used: it
// is there for the interface of the caller.
func (c *Membership) Activate(_ context.Context, epoch uint64) error {
	return c.update("activate", func() (records []merkle.Record, err error) {
		v := c.View()
		if v.Ring.Epoch() != epoch {
			return nil, errOtherRing
		}
		if v.Self < 0 || v.Members[v.Self].State != shard.Joining {
			return nil, errors.New("this node is not joining")
		}
		if v.Ring.Change() != v.Self {
			return nil, errors.New("another node ends this change")
		}
		for _, i := range v.Ring.Coming() {
			n := v.Members[i].Node
			n.State, n.Since = shard.Active, c.now()
			r, err := c.put(nodePrefix+n.ID, n)
			if err != nil {
				return records, err
			}
			records = append(records, r)
		}
		gone, err := c.removeGoing(v)
		return append(records, gone...), err
	})
}

// removeGoing deletes the records of the nodes that leave with the change in a view. The caller
// holds mu.
func (c *Membership) removeGoing(v *shard.View) (out []merkle.Record, err error) {
	for _, i := range v.Ring.Going() {
		gone, err := c.remove(v.Members[i].ID)
		if out = append(out, gone...); err != nil {
			return out, err
		}
	}
	return out, nil
}

// remove deletes the records of a node. The caller holds mu.
func (c *Membership) remove(id string) (out []merkle.Record, err error) {
	for _, prefix := range []string{nodePrefix, addrPrefix, copiedPrefix, levelPrefix} {
		if r, known := c.set.Record(prefix + id); !known || r.Value == nil {
			continue
		}
		r, err := c.set.Delete(c.now(), prefix+id)
		if err != nil {
			return out, err
		}
		out = append(out, r)
	}
	return out, nil
}

// Leave starts to move the data of a node, by ID or name, to the others. An observer, or a node
// that is still joining, leaves at once.
func (c *Membership) Leave(node string) error {
	return c.retire("leave", node, func(shard.Member) error { return nil })
}

// Forget removes a node that is down for good. First the other nodes restore the number of copies.
func (c *Membership) Forget(node string) error {
	return c.retire("forget", node, func(m shard.Member) error {
		if m.Up {
			return fmt.Errorf("node %s is up: let it leave with minitruectl ring leave %s", m.Name, m.Name)
		}
		return nil
	})
}

func (c *Membership) retire(what, node string, check func(shard.Member) error) error {
	return c.decide(what, func() ([]merkle.Record, error) {
		m, err := c.findNode(node)
		if err == nil {
			err = check(m)
		}
		if err != nil {
			return nil, err
		}
		n := m.Node
		switch {
		case n.Observer || n.State == shard.Joining:
			return c.remove(n.ID)
		case n.State == shard.Leaving:
			return nil, nil
		case !slices.ContainsFunc(c.state().nodes, func(o shard.Node) bool { return o.ID != n.ID && o.State == shard.Active && !o.Observer }):
			return nil, fmt.Errorf("node %s is the last one with data: let another one join first", m.Name)
		}
		n.State, n.Since = shard.Leaving, c.nextTime()
		return oneRecord(c.put(nodePrefix+n.ID, n))
	})
}

// Left says that the other nodes have all data of this node, which is leaving, by the ring of an
// epoch. The node is then gone, with those that leave with it. It fails if the ring has changed.
func (c *Membership) Left(_ context.Context, epoch uint64) error {
	return c.update("left", func() ([]merkle.Record, error) {
		v := c.View()
		if v.Ring.Epoch() != epoch {
			return nil, errOtherRing
		}
		if v.Self < 0 || v.Members[v.Self].State != shard.Leaving || v.Ring.Change() != v.Self {
			return nil, errors.New("it is not the turn of this node to leave")
		}
		return c.removeGoing(v)
	})
}

// Remove takes a node out at once and copies nothing. Samples that only this node had are lost.
// Queries may miss others until repair has run. This is the last resort, for more dead nodes than
// there are copies to spare. So the caller has to accept the loss.
func (c *Membership) Remove(node string, acceptLoss bool) error {
	return c.decide("remove", func() ([]merkle.Record, error) {
		m, err := c.findNode(node)
		if err != nil {
			return nil, err
		}
		if !acceptLoss && !m.Observer && m.State != shard.Joining {
			return nil, lossError(m)
		}
		return c.remove(m.ID)
	})
}

// lossError says what to do instead of removing a node.
func lossError(m shard.Member) error {
	better := "start it again, or let the others copy what it had with minitruectl ring forget " + m.Name
	switch {
	case m.Up:
		better = "let it leave with minitruectl ring leave " + m.Name
	case m.State == shard.Leaving:
		better = "start it again, or wait until the others have copied what it had, see minitruectl ring status"
	}
	return fmt.Errorf("samples that only node %s has would be lost: %s; if you accept the loss, use minitruectl ring remove --accept-loss %s",
		m.Name, better, m.Name)
}

// Replace lets a node that is joining take the partitions of one that is down for good. No other
// data moves. Both are given by ID or name.
func (c *Membership) Replace(old, by string) error {
	return c.decide("replace", func() ([]merkle.Record, error) {
		dead, err := c.findNode(old)
		if err != nil {
			return nil, err
		}
		heir, err := c.findNode(by)
		if err != nil {
			return nil, err
		}
		n := heir.Node
		if err := replace(&n, dead); err != nil {
			return nil, err
		}
		n.Since = c.nextTime()
		return oneRecord(c.put(nodePrefix+n.ID, n))
	})
}

// replace gives a node the place of another.
func replace(n *shard.Node, dead shard.Member) error {
	switch {
	case n.State != shard.Joining || n.ID == dead.ID:
		return fmt.Errorf("node %s is %v: only one that is joining takes the place of another", n.ID, n.State)
	case dead.Up:
		return fmt.Errorf("node %s is up: let it leave with minitruectl ring leave %s", dead.Name, dead.Name)
	case dead.State == shard.Joining || dead.Observer:
		return fmt.Errorf("node %s has no data: take it out with minitruectl ring forget %s, and start this one without --replaces", dead.Name, dead.Name)
	}
	n.Replaces, n.Place, n.Weight = dead.ID, cmp.Or(dead.Place, dead.ID), dead.Weight
	return nil
}
