package repair

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/shard"
)

const longAgo = simStart - 2*shard.WindowMillis // time of the first sample

// most returns the most partitions that a node has in a role, over the mean that a node owns.
func (c *campus) most(role func(*shard.Ring, int) *shard.Set) (most float64) {
	for i := range c.latest.Members {
		most = max(most, float64(role(c.latest.Ring, i).Len()))
	}
	return most * float64(len(c.latest.Members)) / 3 / shard.Partitions
}

// eachCopy calls f with each owner of each of 1,000 series.
func (c *campus) eachCopy(f func(*resident, *entry)) {
	for i := range 1000 {
		e := newEntry(labels.FromStrings("__name__", "a", "device_id", fmt.Sprint(i)))
		for _, owner := range c.latest.Ring.Owners(e.partition) {
			f(c.nodes[c.latest.Members[owner].ID], e)
		}
	}
}

// grow makes a cluster with data. It returns the seconds until n0 knows that a tenth more nodes
// are active.
func (c *campus) grow(t *testing.T, size int) float64 {
	c.clock, c.nodes = simStart, map[string]*resident{}
	all := make([]shard.Node, size+max(1, size/10))
	for i := range all {
		if all[i].ID = fmt.Sprint("n", i); i < size {
			all[i].State = shard.Active
		}
	}
	c.place(all[:size])
	c.eachCopy(func(n *resident, e *entry) { n.store.put(e, longAgo, 1) })
	for _, n := range c.up() {
		n.follow()
	}
	c.place(all)
	for _, x := range all[size:] {
		n := c.nodes[x.ID]
		n.busy += startCost
		n.decide(1)
		for _, other := range all { // it asks each node for deletes
			n.call(other.ID)
		}
	}
	took := c.until(t, func(*resident) bool { return c.nodes["n0"].informed() && !c.latest.Ring.Changing() })
	c.until(t, (*resident).informed)
	return took
}

// heal forgets a dead node. It returns the seconds until n0 ends the change, and then until all
// nodes know that.
func (c *campus) heal(t *testing.T) (took, gossip float64) {
	all, first := slices.Clone(c.latest.Ring.Nodes()), c.nodes["n0"]
	c.down, all[1].State = all[1].ID, shard.Leaving
	c.place(all)
	first.decide(1)
	took = c.until(t, func(n *resident) bool {
		return first.knows(n.copied) || n.informed() && n.rep.Progress().Change == "leaving" && n.rep.Progress().Total == 0
	})
	took += c.until(t, func(*resident) bool { return c.clock >= first.compareAt }) // it looks once a second
	c.place(slices.Delete(all, 1, 2))
	first.decide(1)
	return took, c.until(t, (*resident).informed)
}

// away lets n0 miss writes. The cluster takes rate samples a second. The other nodes
// keep hints until their room is full. It returns the hours that the hints cover, and the seconds
// until repair has found the rest.
func (c *campus) away(t *testing.T, rate float64) (hours, took float64) {
	const sampleBytes, hintRoom = 26, 1 << 30
	n, began := c.nodes["n0"], c.clock
	missed := rate * float64(c.latest.Ring.Owned(n.view.Self).Len()) / shard.Partitions
	hours = min(24, hintRoom*float64(len(c.up())-1)/(missed*sampleBytes*3600))
	var own []*entry
	c.eachCopy(func(owner *resident, e *entry) {
		if owner == n {
			own = append(own, e)
		} else {
			owner.store.put(e, longAgo+1, 1)
		}
	})
	for slices.ContainsFunc(own, func(e *entry) bool { return !n.store.has(e, longAgo+1) }) {
		m, pause := n.rep.nextPeer()
		if c.clock += pause.Milliseconds(); c.clock > began+3_600_000 {
			t.Fatal("repair does not find what hints have lost")
		}
		if pause == 0 {
			n.rep.scheduleNext(m, n.rep.Round(t.Context(), m), 0)
		}
	}
	return hours, float64(c.clock-began) / 1000
}

// The simulation agrees with real nodes that share two cores. TestManyNodes in cmd/minitrue gives
// the measured seconds. Measure them again when the way of a change becomes another one.
func TestScaleAsMeasured(t *testing.T) {
	const seeds = 10
	for _, row := range []struct {
		size       int
		grow, heal float64
	}{{5, 8.9, 9.9}, {12, 11.5, 12}, {100, 29.9, 21.2}} {
		if row.size > 12 && longtest.Short() {
			break
		}
		var grow, heal float64
		for seed := range uint64(seeds) {
			c := &campus{cores: 2, random: rand.New(rand.NewPCG(seed, 2))}
			grow += c.grow(t, row.size) / seeds
			took, _ := c.heal(t)
			heal += took / seeds
		}
		t.Logf("measured %+v; simulated %.1f and %.1f s", row, grow, heal)
		if max(math.Abs(grow/row.grow-1), math.Abs(heal/row.heal-1)) > 0.2 {
			t.Error("they differ by more than 20 %")
		}
	}
}

// A tenth more nodes join, a dead one is removed, and one is away. No copy is lost, and the number
// of questions grows no faster than the cluster. For each node there are a million series, with a
// sample every 20 s for 30 days. With -v, the test prints the table of docs/sizing.md.
func TestScale(t *testing.T) {
	for _, size := range []int{5, 12, 100, 910} {
		if size > 100 && longtest.Short() {
			break
		}
		rate := float64(size) * 1e6 / 20
		c := &campus{samples: rate * 30 * 86400 / shard.Partitions, random: rand.New(rand.NewPCG(1, 2))}
		grow := c.grow(t, size)
		heal, gossip := c.heal(t)
		c.eachCopy(func(n *resident, e *entry) {
			if !n.store.has(e, longAgo) {
				t.Fatalf("%d nodes: an owner lacks %v", size, e.labels)
			}
		})
		if c.asks > 200*len(c.nodes) {
			t.Errorf("%d nodes ask %d questions", size, c.asks)
		}
		t.Logf("%4d nodes: fullest %.2f, gossip %.1f s, grow %.1f h, heal %.1f h, %d KB of questions a node",
			size, c.most((*shard.Ring).Owned), gossip, grow/3600, heal/3600, c.bytes/size/1000)
		hours, took := c.away(t, rate)
		t.Logf("      hints last %.1f h, and repair finds the rest in %.0f s", hours, took)
	}
}
