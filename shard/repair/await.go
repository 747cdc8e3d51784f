package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/minitrue/minitrue/shard"
)

// errRingUnknown means that some node may not know the ring yet.
var errRingUnknown = errors.New("not all nodes know the new ring yet")

var errOldWrites = errors.New("writes by the old ring may still be under way")

// awaitTurn is awaitRing for a node that gains partitions. In a large cluster only one such node
// asks all others: the witness. The others ask their sources before the first pass. Then they wait
// until the witness has copied.
func (r *Repairer) awaitTurn(ctx context.Context, v *shard.View, parts *shard.Set) error {
	if len(v.Members) <= r.few {
		return r.awaitRing(ctx, v)
	}
	if r.now()-r.change.since < r.o.Grace.Milliseconds()/2 { // more nodes may come
		return errRingUnknown
	}
	witness := r.witness(v)
	if witness == v.Self {
		return r.awaitRing(ctx, v)
	}
	if r.change.bulk {
		if a, err := r.knowsRing(ctx, v, v.Members[witness]); err != nil || a.Gained {
			return err
		}
		return errOldWrites
	}
	for i, m := range v.Members {
		if i != v.Self && m.Up && r.places.get(v.Ring, owned, i).And(parts).Len() > 0 {
			if _, err := r.knowsRing(ctx, v, m); err != nil {
				return err
			}
		}
	}
	return errOldWrites
}

// witness returns a node that is up and gains partitions. It prefers the one that ends the change.
func (r *Repairer) witness(v *shard.View) int {
	i := max(v.Ring.Change(), 0)
	for i != v.Self && (!v.Members[i].Up || r.places.get(v.Ring, copying, i).Len() == 0) {
		i = (i + 1) % len(v.Members)
	}
	return i
}

// knowsRing pings a node. It fails with errRingUnknown unless the node has the same ring.
func (r *Repairer) knowsRing(ctx context.Context, v *shard.View, m shard.Member) (*Answer, error) {
	a, err := r.ping(ctx, v, m)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRingUnknown, err)
	}
	if a.Epoch != v.Ring.Epoch() {
		delete(r.change.heard, m.ID)
		return nil, fmt.Errorf("%w: node %s does not know it yet", errRingUnknown, m.Name)
	}
	return a, nil
}

// awaitRing fails until every node that is up has known the ring for as long as a write can take.
// The time starts again when a node answers for the first time, because that node may have started
// with the old ring.
func (r *Repairer) awaitRing(ctx context.Context, v *shard.View) error {
	c := &r.change
	early := c.known == 0 || r.now() < c.known+r.o.Grace.Milliseconds() // all are asked again at the end
	for i, m := range v.Members {
		if i == v.Self || !m.Up || c.heard[m.ID] && early {
			continue
		}
		if _, err := r.knowsRing(ctx, v, m); err != nil {
			return err
		}
		if !c.heard[m.ID] {
			if c.heard == nil {
				c.heard = map[string]bool{}
			}
			c.heard[m.ID], c.known = true, 0
		}
	}
	now := r.now()
	if c.known == 0 {
		c.known = now
	}
	if early || now < c.known+r.o.Grace.Milliseconds() {
		return errOldWrites
	}
	return nil
}
