package fanout

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/minitrue/minitrue/shard"
)

// fixed is a cluster that does not change.
type fixed struct{ view *shard.View }

func (f fixed) View() *shard.View { return f.view }

// sixNodes is a round with six nodes, none of which is this one.
func sixNodes(t *testing.T, o Options) *Round {
	t.Helper()
	v := &shard.View{Self: -1}
	var nodes []shard.Node
	for i := range 6 {
		nodes = append(nodes, shard.Node{ID: fmt.Sprint("n", i), State: shard.Active})
		v.Members = append(v.Members, shard.Member{Node: nodes[i], Up: true})
	}
	var err error
	if v.Ring, err = shard.NewRing(nodes, 3); err != nil {
		t.Fatal(err)
	}
	return New(fixed{v}, o).NewRound(v)
}

// A job whose answers are added up has none about a partition twice, although a slow node answers
// while others were asked in its place.
func TestNoPartitionIsAnsweredTwice(t *testing.T) {
	r := sixNodes(t, Options{Hedge: time.Millisecond})
	a, b := forkOf(t, r.view.Ring)
	parts := &shard.Set{}
	parts.Add(a)
	parts.Add(b)
	slow, second, third := int(r.view.Ring.Owners(a)[0]), int(r.view.Ring.Owners(a)[1]), int(r.view.Ring.Owners(b)[1])
	answered, dropped := make(chan struct{}), make(chan struct{})
	wait := func(ctx context.Context, ch chan struct{}) error {
		select {
		case <-ch:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	j := Job[int]{Round: r, Kind: "test", Parts: parts, Need: func(uint16) int { return 1 }, Disjoint: true,
		Ask: func(ctx context.Context, node int, _ *shard.Set, _ func()) (int, error) {
			switch node {
			case slow:
				return node, wait(ctx, answered)
			case second:
				defer close(answered)
			case third:
				return node, wait(ctx, dropped)
			}
			return node, nil
		},
		Drop: func(int) {
			select {
			case <-dropped:
			default:
				close(dropped)
			}
		},
	}
	got, err := j.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	count := map[uint16]int{}
	for _, one := range got {
		for p := range one.Parts.Partitions() {
			count[p]++
		}
	}
	if len(count) != 2 || count[a] != 1 || count[b] != 1 {
		t.Errorf("answers by partition: %v", count)
	}
}

// forkOf returns two partitions with the same first owner and different second ones.
func forkOf(t *testing.T, ring *shard.Ring) (a, b uint16) {
	t.Helper()
	for p := range uint16(shard.Partitions) {
		x, y := ring.Owners(0), ring.Owners(p)
		if x[0] == y[0] && x[1] != y[1] && x[1] != y[2] && x[2] != y[1] {
			return 0, p
		}
	}
	t.Fatal("there are none")
	return
}

// Hedges are a small part of all calls, however slow nodes are.
func TestHedgesAreBounded(t *testing.T) {
	var p tracker
	n, now := 0, time.Now()
	for range 100 {
		if p.mayHedge(now) {
			n++
		}
	}
	if n != maxDebt {
		t.Errorf("%d hedges of 100 calls that nobody answers, want %v", n, maxDebt)
	}
	for range 16 {
		p.observe("scan", time.Second)
	}
	first, second, third := p.mayHedge(now), p.mayHedge(now), p.mayHedge(now)
	if !first || !second || third {
		t.Error("16 calls earn two hedges")
	}
	if p.mayHedge(now.Add(999*time.Millisecond)) || !p.mayHedge(now.Add(time.Second)) {
		t.Error("a second earns one")
	}
	if m := p.median("scan"); m != time.Second {
		t.Errorf("the median is %v", m)
	}
}

// All partitions are asked of so many owners, spread over nodes, and one that fails is replaced.
func TestFanCoversAllPartitions(t *testing.T) {
	for _, few := range []bool{false, true} {
		r := sixNodes(t, Options{})
		j := Job[int]{Round: r, Kind: "test", Parts: shard.All(), Need: func(uint16) int { return 2 }, FewNodes: few,
			Ask: func(_ context.Context, node int, _ *shard.Set, _ func()) (int, error) {
				if node == 3 {
					return 0, fmt.Errorf("broken")
				}
				return node, nil
			}}
		got, err := j.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for p := range uint16(shard.Partitions) {
			nodes := map[int]bool{}
			for _, one := range got {
				if one.Parts.Has(p) {
					nodes[one.Node] = true
					if !slices.Contains(r.view.Ring.Owners(p), uint16(one.Node)) {
						t.Fatalf("partition %d is answered by node %d, which does not own it", p, one.Node)
					}
				}
			}
			if len(nodes) < 2 || nodes[3] {
				t.Fatalf("partition %d is answered by %v", p, nodes)
			}
		}
	}
}
