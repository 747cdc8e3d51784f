package repair

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// A campus is a large cluster without faults, on a simulated clock. The ring and the repairers are
// real. Gossip is a model: in each tick, a node that knows the ring tells three others.
type campus struct {
	random *rand.Rand
	clock  int64 // ms
	nodes  map[string]*resident
	latest *shard.View
	down   string
	asks   int
	bytes  int // of questions and answers
}

const tick = 200 // ms

type resident struct {
	*campus
	rep    *Repairer
	store  *memory
	view   *shard.View
	due    int64  // of its next step
	copied uint64 // epoch
}

func (n *resident) View() *shard.View                  { return n.view }
func (n *resident) Left(context.Context, uint64) error { return errors.ErrUnsupported }

func (n *resident) Activate(context.Context, uint64) error {
	all := slices.Clone(n.view.Ring.Nodes())
	for i := range all {
		all[i].State = shard.Active
	}
	n.decide(all, all[n.view.Self].ID)
	return nil
}

func (c *campus) Ask(ctx context.Context, m shard.Member, q Question) (*Answer, error) {
	a, err := c.nodes[m.ID].rep.Answer(ctx, q)
	if c.asks++; err == nil {
		c.bytes += len(q.AppendTo(nil)) + len(a.AppendTo(nil))
	}
	return a, err
}

func (c *campus) Fetch(_ context.Context, m shard.Member, parts *shard.Set, ids []series.ID, mint, maxt int64, each func(*series.Batch) error) error {
	return c.nodes[m.ID].store.read(parts, ids, mint, maxt, 1000, each)
}

// decide makes a ring that one node knows, and all new ones.
func (c *campus) decide(all []shard.Node, by string) {
	ring, _ := shard.NewRing(all, 3)
	c.latest = &shard.View{Ring: ring}
	for _, x := range ring.Nodes() {
		c.latest.Members = append(c.latest.Members, shard.Member{Node: x, Up: x.ID != c.down})
	}
	for i, x := range ring.Nodes() {
		if c.nodes[x.ID] == nil {
			n := &resident{campus: c, store: newMemory(), view: &shard.View{}}
			n.rep = New(n.store, n, c, c, Options{
				Now:    func() time.Time { return time.UnixMilli(c.clock) },
				Gained: func(_ context.Context, epoch uint64) error { n.copied = epoch; return nil },
			})
			n.rep.wait = func(context.Context, time.Duration) error { return nil }
			c.nodes[x.ID] = n
			c.tell(i)
		}
	}
	c.tell(ring.Index(by))
}

func (c *campus) tell(i int) {
	if n := c.nodes[c.latest.Members[i].ID]; n.view.Ring != c.latest.Ring {
		n.view, n.due = &shard.View{Ring: c.latest.Ring, Members: c.latest.Members, Self: i}, c.clock
	}
}

// all reports whether something holds for all nodes that are up.
func (c *campus) all(is func(*resident) bool) bool {
	return !slices.ContainsFunc(c.latest.Members, func(m shard.Member) bool { return m.Up && !is(c.nodes[m.ID]) })
}

func (n *resident) informed() bool { return n.view.Ring == n.latest.Ring }

// until runs the cluster until something holds for all nodes, and returns the seconds.
func (c *campus) until(t *testing.T, done func(*resident) bool) float64 {
	began := c.clock
	for ; !c.all(done); c.clock += tick {
		if c.clock > began+60_000 {
			t.Fatal("a change does not end within a simulated minute")
		}
		messages := 0
		c.all(func(n *resident) bool {
			if n.informed() {
				messages += 3
			}
			if n.due <= c.clock {
				_, n.due = n.rep.Step(t.Context()), c.clock+n.rep.o.Interval.Milliseconds()/5
			}
			return true
		})
		for range messages {
			c.tell(c.random.IntN(len(c.latest.Members)))
		}
	}
	return float64(c.clock-began) / 1000
}

// most returns the most partitions that a node has in a role, over the mean that a node owns.
func (c *campus) most(role func(*shard.Ring, int) *shard.Set) (most float64) {
	for i := range c.latest.Members {
		most = max(most, float64(role(c.latest.Ring, i).Len()))
	}
	return most * float64(len(c.latest.Members)) / 3 / shard.Partitions
}

// eachCopy calls f with each owner of each of 1,000 series.
func (c *campus) eachCopy(f func(*memory, *entry)) {
	for i := range 1000 {
		e := newEntry(labels.FromStrings("__name__", "a", "device_id", fmt.Sprint(i)))
		for _, owner := range c.latest.Ring.Owners(e.partition) {
			f(c.nodes[c.latest.Members[owner].ID].store, e)
		}
	}
}

// A tenth more nodes join, and a dead one is removed. No copy is lost, and the number of questions
// grows no faster than the cluster. With -v, the test prints the table of docs/sizing.md.
func TestScale(t *testing.T) {
	for _, size := range []int{5, 12, 100, 1000} {
		if size > 100 && longtest.Short() {
			break
		}
		c := &campus{random: rand.New(rand.NewPCG(1, 2)), clock: simStart, nodes: map[string]*resident{}}
		all, old := make([]shard.Node, size), size-max(1, size/11)
		for i := range all {
			if all[i].ID = fmt.Sprint("n", i); i < old {
				all[i].State = shard.Active
			}
		}
		c.decide(all[:old], "n0")
		c.eachCopy(func(m *memory, e *entry) { m.put(e, simStart-shard.WindowMillis, 1) })
		c.decide(all, "n0")
		grow := c.until(t, func(n *resident) bool { return n.informed() && !n.view.Ring.Changing() })
		fullest := c.most((*shard.Ring).Owned)

		all = slices.Clone(c.latest.Ring.Nodes())
		c.down, all[1].State = all[1].ID, shard.Leaving
		c.decide(all, "n0")
		copies := c.most((*shard.Ring).Copying)
		heal := c.until(t, func(n *resident) bool { return n.copied == c.latest.Ring.Epoch() })
		c.decide(slices.Delete(all, 1, 2), "n0")
		gossip := c.until(t, (*resident).informed)
		c.eachCopy(func(m *memory, e *entry) {
			if !m.has(e, simStart-shard.WindowMillis) {
				t.Fatalf("%d nodes: an owner lacks %v", size, e.labels)
			}
		})
		if c.asks > 200*size {
			t.Errorf("%d nodes ask %d questions", size, c.asks)
		}
		t.Logf("%4d nodes: fullest %.2f, gossip %.1f s, grow %.1f s, heal %.1f s and %.2f of a node's data, %d questions and %d KB a node",
			size, fullest, gossip, grow, heal+gossip, copies, c.asks/size, c.bytes/size/1000)
	}
}
