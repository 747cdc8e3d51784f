package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard/merkle"
)

// CaughtUp returns a channel that is closed when this node knows all that was decided while it was
// away. For that it must have had, since its start, the same records as every other node that is
// up. One other node is not enough, because that one may have been away too. A node that reaches
// no other waits in vain.
//
// A node that knows no other waits for two intervals. If it has lost its disk, nodes that miss it
// tell it so in that time, and it ends.
func (c *Membership) CaughtUp() <-chan struct{} { return c.caughtUp }

// fewNodes is the size of a cluster in which all nodes may ask each other often.
const fewNodes = 12

// noteSynced notes that another node has the same records.
func (c *Membership) noteSynced(id string) {
	c.synced.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.syncedAt[id] = time.Now()
}

// syncAll gets the current records of all other nodes that are up. So a decision that is made next
// is newer than theirs, and does not undo them by mistake. It gives up on nodes that do not answer
// for two intervals.
func (c *Membership) syncAll() {
	if c.ml.Load() == nil {
		return
	}
	began := time.Now()
	for time.Since(began) < 2*c.o.Interval {
		_, behind := c.behind(began)
		if len(behind) == 0 {
			return
		}
		c.requestRecords(behind)
		time.Sleep(c.o.Interval / 50)
	}
	c.log.Warn("a change of the cluster is decided before all nodes that are up have said what they know")
}

// decide is update for a decision of an operator.
func (c *Membership) decide(what string, f func() ([]merkle.Record, error)) error {
	c.syncAll()
	return c.update(what, f)
}

// catchUp asks the other nodes for their records until this node has had those of all.
//
// Each node that differs starts a comparison. So a node of a large cluster asks only when its own
// records have stayed the same for two intervals.
func (c *Membership) catchUp(ctx context.Context) {
	began, root, since := time.Now(), *c.root.Load(), time.Time{}
	for {
		if *c.cluster.Load() != "" {
			asked := c.asked.Load() // read first: then all nodes that answered are among the members
			others, behind := c.behind(time.Time{})
			if asked && len(behind) == 0 && (others > 0 || c.onlyNode() && time.Since(began) > 2*c.o.Interval) {
				close(c.caughtUp)
				return
			}
			if now := *c.root.Load(); now != root || c.View().Self < 0 {
				root, since = now, time.Now()
			}
			if others > fewNodes && time.Since(since) < 2*c.o.Interval {
				behind = nil
			} else {
				since = time.Now()
			}
			c.requestRecords(behind) // again, because packets may be lost
		}
		if throttle.Sleep(ctx, jitter(c.o.Interval/5)) != nil {
			return
		}
	}
}

// requestRecords asks members for their records.
func (c *Membership) requestRecords(members []member) {
	b := c.message(kindAsk, c.root.Load().AppendTo(nil))
	for _, m := range members {
		c.metrics.sent.Add(float64(len(b)))
		if err := c.ml.Load().SendToAddress(memberlist.Address{Addr: m.addr}, b); err != nil {
			c.log.Debug("a peer cannot be reached", "peer", m.addr, "err", err)
		}
	}
}

// behind returns the other nodes that are up and have not sent the same records since a time.
// others is the number of all other nodes that are up.
func (c *Membership) behind(since time.Time) (others int, behind []member) {
	cluster := *c.cluster.Load()
	all := c.members.list(func(m member) bool { return m.id != c.identity.ID && m.cluster == cluster })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range all {
		if at, ok := c.syncedAt[m.id]; !ok || at.Before(since) {
			behind = append(behind, m)
		}
	}
	return len(all), behind
}
