package repair

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/big"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

const tick = 200 // ms; memberlist gossips so often

// The CPU time of a node's work, in ms. The figures are rounded from profiles of real nodes.
const (
	startCost     = 100
	idleCost      = 0.009 * tick
	ringCost      = 0.1        // of a new ring, for each node in it
	recordsCost   = 0.02       // of saving or comparing the records, for each node
	handshakeCost = 1          // for each side
	askCost       = 0.15       // for each side
	copyCost      = 1000 / 6e6 // for a sample in a block
)

// A campus is a large cluster on a simulated clock. The ring and the repairers are real. Gossip and
// processors are models.
type campus struct {
	cores   float64 // shared by all nodes; 0 means one for each node
	samples float64 // that a partition stands for

	random  *rand.Rand
	clock   int64 // ms
	nodes   map[string]*resident
	latest  *shard.View
	records int     // so far; a set of records has a bit for each one
	ring    big.Int // the records that make the latest ring
	down    string
	alive   int
	asks    int
	bytes   int // of questions and answers
}

type resident struct {
	*campus
	gossiper
	rep    *Repairer
	store  *memory
	view   *shard.View
	linked map[string]bool
	blocks shard.Set // the partitions that it has copied
	busy   float64   // ms of CPU before it does anything else
	copies float64   // ms until its copy ends
	due    int64     // of its next step
	copied *big.Int  // its record that it has copied; nil before
}

func (n *resident) View() *shard.View                  { return n.view }
func (n *resident) Left(context.Context, uint64) error { return errors.ErrUnsupported }
func (n *resident) informed() bool                     { return n.view.Ring == n.latest.Ring }

func (n *resident) Activate(context.Context, uint64) error {
	all := slices.Clone(n.view.Ring.Nodes())
	for i := range all {
		all[i].State = shard.Active
	}
	n.place(all)
	n.decide(len(n.view.Ring.Coming()))
	return nil
}

// call charges both sides for a request.
func (n *resident) call(id string) *resident {
	to, cost := n.nodes[id], askCost
	if !n.linked[id] {
		n.linked[id], cost = true, cost+handshakeCost
	}
	n.busy, to.busy = n.busy+cost, to.busy+cost
	return to
}

func (n *resident) Ask(ctx context.Context, m shard.Member, q Question) (*Answer, error) {
	a, err := n.call(m.ID).rep.Answer(ctx, q)
	if n.asks++; err == nil {
		n.bytes += len(q.AppendTo(nil)) + len(a.AppendTo(nil))
	}
	return a, err
}

func (n *resident) Fetch(_ context.Context, m shard.Member, parts *shard.Set, ids []series.ID, mint, maxt int64, each func(*series.Batch) error) error {
	return n.call(m.ID).store.read(parts, ids, mint, maxt, 1000, each)
}

func (n *resident) copyBlocks(_ context.Context, m shard.Member, parts *shard.Set, _ func(func() error) error) error {
	n.call(m.ID)
	before := n.blocks.Len()
	n.blocks.Union(parts)
	n.copies += float64(n.blocks.Len()-before) * n.samples * copyCost
	return nil
}

func (n *resident) gained(context.Context, uint64) error {
	if n.copied == nil {
		n.copied = n.newRecords(1)
		n.learn(n.copied)
	}
	return nil
}

// place makes the latest ring, and the nodes that are new in it.
func (c *campus) place(all []shard.Node) {
	ring, _ := shard.NewRing(all, 3)
	c.latest = &shard.View{Ring: ring}
	for _, x := range ring.Nodes() {
		c.latest.Members = append(c.latest.Members, shard.Member{Node: x, Up: x.ID != c.down})
		if c.nodes[x.ID] != nil {
			continue
		}
		n := &resident{campus: c, store: newMemory(), view: &shard.View{Self: -1}, linked: map[string]bool{}}
		n.id, n.compareAt = x.ID, c.clock+c.random.Int64N(1000)
		n.rep = New(n.store, n, n, n, Options{Now: func() time.Time { return time.UnixMilli(c.clock) }, Gained: n.gained, Blocks: n.copyBlocks})
		n.rep.wait = func(context.Context, time.Duration) error { return nil }
		c.nodes[x.ID] = n
	}
	c.alive = len(c.up())
}

// follow gives a node the latest ring.
func (n *resident) follow() {
	n.view, n.due = &shard.View{Ring: n.latest.Ring, Members: n.latest.Members, Self: n.latest.Ring.Index(n.id)}, n.clock
}

// up returns the nodes that are up.
func (c *campus) up() (nodes []*resident) {
	for _, m := range c.latest.Members {
		if m.Up {
			nodes = append(nodes, c.nodes[m.ID])
		}
	}
	return nodes
}

// until runs the cluster until something holds for all nodes, and returns the seconds.
func (c *campus) until(t *testing.T, done func(*resident) bool) float64 {
	began := c.clock
	for ticks := 1; slices.ContainsFunc(c.up(), func(n *resident) bool { return !done(n) }); ticks++ {
		if ticks > 10_000 {
			t.Fatal("the cluster does not come to rest")
		}
		ms := float64(tick)
		for _, n := range c.up() {
			if n.busy > 0 {
				continue
			}
			if n.gossip(); n.copies == 0 && n.due <= c.clock && n.informed() {
				_, n.due = n.rep.Step(t.Context()), c.clock+n.rep.o.Interval.Milliseconds()/5
			}
			if ticks%100 == 0 {
				ms = max(ms, n.copies) // nothing else happens during a long copy
			}
		}
		c.work(ms)
	}
	return float64(c.clock-began) / 1000
}

// work lets time pass. Busy nodes get equal shares of the processors.
func (c *campus) work(ms float64) {
	nodes, left := c.up(), math.Inf(1)
	if c.cores > 0 {
		left = c.cores*ms - idleCost*float64(len(nodes))
	}
	slices.SortStableFunc(nodes, func(a, b *resident) int { return cmp.Compare(a.busy, b.busy) })
	for i, n := range nodes {
		share := min(n.busy, ms, left/float64(len(nodes)-i))
		n.busy, n.copies, left = n.busy-share, max(0, n.copies-ms), left-share
		n.heard.Or(&n.heard, &n.onTheWay)
	}
	c.clock += int64(ms)
}

// gossiper is a model of package gossip.
type gossiper struct {
	id                     string
	onTheWay, heard, known big.Int // sets of records
	mergedAt, compareAt    int64
	broadcasts             []broadcast
}

type broadcast struct {
	records *big.Int
	bytes   int
	left    int // transmissions
}

func count(records *big.Int) (n int) {
	for _, word := range records.Bits() {
		n += bits.OnesCount(uint(word))
	}
	return n
}

func (c *campus) newRecords(n int) *big.Int {
	set := new(big.Int)
	for range n {
		set.SetBit(set, c.records, 1)
		c.records++
	}
	return set
}

// decide writes the records of so many nodes for the latest ring.
func (n *resident) decide(nodes int) {
	records := n.newRecords(nodes)
	n.ring.Or(&n.ring, records)
	n.learn(records)
}

func (n *resident) knows(records *big.Int) bool {
	return records != nil && new(big.Int).AndNot(records, &n.known).Sign() == 0
}

// learn applies new records, and broadcasts them if they fit into a packet.
func (n *resident) learn(records *big.Int) {
	const recordBytes, nodeBytes, packet = 120, 300, 1100
	size, nodes := float64(len(n.latest.Members)), count(new(big.Int).And(records, &n.ring))
	n.known.Or(&n.known, records)
	n.due = n.clock // each new view wakes the repairer
	if n.busy += recordsCost * size; nodes > 0 {
		if n.busy += ringCost * size; n.knows(&n.ring) {
			n.follow()
		}
	}
	if bytes := recordBytes*(1+count(records)) + nodeBytes*nodes; bytes <= packet {
		n.broadcasts = slices.Insert(n.broadcasts, 0, broadcast{records, bytes, 4 * int(math.Ceil(math.Log10(size+1)))})
	}
}

// gossip is one tick. A node merges new records; in a large cluster it does so once a second. It
// sends a packet to three others. Once a second, it compares all records with one other.
func (n *resident) gossip() {
	size := len(n.latest.Members)
	someone := func() *resident { return n.nodes[n.latest.Members[n.random.IntN(size)].ID] }
	if !n.knows(&n.heard) && (n.alive <= peersAnInterval || n.clock >= n.mergedAt+1000) {
		n.mergedAt = n.clock
		n.learn(new(big.Int).AndNot(&n.heard, &n.known))
	}
	for range 3 {
		to, room := someone(), 1400
		for i, b := range n.broadcasts {
			if room -= b.bytes; room >= 0 {
				to.onTheWay.Or(&to.onTheWay, b.records)
				n.broadcasts[i].left--
			}
		}
		n.broadcasts = slices.DeleteFunc(n.broadcasts, func(b broadcast) bool { return b.left == 0 })
	}
	if to := someone(); n.clock >= n.compareAt {
		if n.compareAt = n.clock + 1000; to.id != n.down && to.known.Cmp(&n.known) != 0 {
			to.onTheWay.Or(&to.onTheWay, &n.known)
			n.onTheWay.Or(&n.onTheWay, &to.known)
			n.busy += recordsCost * float64(size)
		}
	}
}
