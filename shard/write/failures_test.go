package write

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

var writeSeed = flag.Uint64("write-seed", 0, "replay one seed of the property test of writes; 0: many")

// Random batches, rings in the middle of changes, and nodes that are down, fail, or are full. The
// result of Append follows the rule in doc.go. An acknowledged sample is on enough nodes, and after
// the hints on all that can store it.
func TestWritesAmongFailures(t *testing.T) {
	t.Parallel()
	seeds := []uint64{*writeSeed}
	if *writeSeed == 0 {
		seeds = nil
		for s := range uint64(150) {
			seeds = append(seeds, s+1)
		}
	}
	outcomes := map[string]int{}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { writeAmongFailures(t, seed, outcomes) })
	}
	if *writeSeed == 0 && (outcomes["stored"] < 100 || outcomes["unavailable"] < 50 || outcomes["rejected"] < 20 || outcomes["by id"] < 500 || outcomes["unknown"] < 50 || outcomes["kept"] < 20 || outcomes["stored beside unavailable"] < 10) {
		t.Errorf("the test tests too little: %v", outcomes)
	}
}

func writeAmongFailures(t *testing.T, seed uint64, outcomes map[string]int) {
	r := rand.New(rand.NewPCG(seed, 9))
	n := 2 + r.IntN(5)
	w := newWriteWorld(t, n, 1, Options{Consistency: Consistency(r.IntN(3)), MaxQueued: 1 << 30})
	sent := map[string]map[string]bool{}
	for round := range 4 {
		x := newTrial(t, r, w)
		b := x.batch(r, round*1000)
		note := func(key string, all []string) {
			for _, s := range all {
				if sent[key] == nil {
					sent[key] = map[string]bool{}
				}
				sent[key][s] = true
			}
		}
		for i, all := range x.want {
			note(x.keys[i], all)
		}
		x.acquaint(t, r, note)
		l := &lender{refuse: r.IntN(4) == 0}
		var waiters []*waiter
		var gives []func()
		for _, part := range inParts(r, b) {
			give := func() { scribble(part) }
			if r.IntN(3) > 0 {
				give = l.lend(part)
			}
			gives = append(gives, give)
			waiters = append(waiters, waiterOf(t.Context(), part))
		}
		w.writer.appendAll(waiters)
		var failed []int // series of parts that are not acknowledged
		first := 0
		for _, p := range waiters {
			if x.check(t, p.batch, first, p.err, outcomes); p.err != nil {
				for i := range p.batch.Series {
					failed = append(failed, first+i)
				}
			}
			first += len(p.batch.Series)
		}
		if len(failed) > 0 && len(failed) < first {
			outcomes["stored beside unavailable"]++
		}
		nothing := !slices.ContainsFunc(waiters, func(p *waiter) bool { return p.err == nil })
		for _, give := range gives {
			give()
		}
		w.settle()
		if l.kept.Load() != l.back.Load() {
			t.Fatalf("the batch is kept %d times and given back %d times", l.kept.Load(), l.back.Load())
		}
		outcomes["kept"] += int(l.kept.Load())
		x.heal(t, failed, nothing)
	}
	for i, node := range w.nodes {
		outcomes["by id"] += node.memory.byID
		outcomes["unknown"] += int(testutil.ToFloat64(w.writer.m.unknown.WithLabelValues(w.nodes[0].View().Members[i].Name)))
		for key, all := range node.memory.samples {
			for s := range all {
				if !sent[key][s] {
					t.Errorf("%q has %s, which nobody sent", key, s)
				}
			}
		}
	}
}

// check compares the result of Append with the expected one. first is the number of the first
// series.
func (x *trial) check(t *testing.T, b *series.Batch, first int, err error, outcomes map[string]int) {
	t.Helper()
	unavailable, samples := false, 0
	for i := first; i < first+len(b.Series); i++ {
		if len(x.want[i]) > 0 && x.keys[i] != "no frames at all" {
			u, _ := x.expect(i)
			unavailable = unavailable || u
		}
	}
	if (err != nil) != (unavailable || x.onlyMetadataFails(b, first)) || err != nil && !errors.Is(err, series.ErrUnavailable) {
		t.Fatalf("error %v, want one: %v; down %v, broken %v", err, unavailable, x.down, x.broken)
	}
	if err != nil {
		outcomes["unavailable"]++
		return
	}
	for j, e := range b.Series {
		i := first + j
		if len(x.want[i]) == 0 {
			continue
		}
		_, rejected := x.expect(i)
		if rejected = rejected || x.bad[i]; e.Bad != rejected {
			t.Fatalf("series %d, %q: rejected %v, want %v; full %v, down %v, broken %v", i, x.keys[i], e.Bad, rejected, x.full[x.keys[i]], x.down, x.broken)
		}
		if e.Bad {
			outcomes["rejected"]++
			samples += e.Count
			continue
		}
		outcomes["stored"]++
		x.stored(t, i)
	}
	if b.Rejected.Samples != samples {
		t.Fatalf("%d samples are counted as rejected, want %d", b.Rejected.Samples, samples)
	}
}

// onlyMetadataFails: there is nothing but metadata, and this node cannot store it.
func (x *trial) onlyMetadataFails(b *series.Batch, first int) bool {
	for i := first; i < first+len(b.Series); i++ {
		if len(x.want[i]) > 0 && x.keys[i] != "no frames at all" {
			return false
		}
	}
	return len(b.Metadata) > 0 && slices.Contains(x.broken, 0)
}

// stored makes sure that enough nodes have a series at this moment.
func (x *trial) stored(t *testing.T, i int) {
	t.Helper()
	v := x.w.nodes[0].View()
	p := shard.PartitionOfKey([]byte(x.keys[i]), "device_id")
	for _, list := range [][]uint16{v.Ring.Owners(p), v.Ring.Next(p)} {
		have := 0
		for _, n := range list {
			if x.w.nodes[n].memory.has(x.keys[i], x.want[i]) {
				have++
			}
		}
		if have < x.need(len(list)) {
			t.Fatalf("series %d was acknowledged, and %d of %v have it", i, have, list)
		}
	}
}

// heal brings all nodes back and replays the hints. Then each node has all acknowledged samples,
// except those that it rejects. Failures of this node itself leave no hints: repair mends them.
// There are no hints either if nothing was acknowledged.
func (x *trial) heal(t *testing.T, failed []int, nothing bool) {
	t.Helper()
	if nothing && len(x.w.hints.Peers()) > 0 {
		t.Fatal("a write that its sender will repeat has left hints")
	}
	for _, node := range x.w.nodes {
		node.before, node.memory.fail = nil, nil
	}
	v := *x.w.nodes[0].View()
	v.Members = slices.Clone(v.Members)
	for i := range v.Members {
		v.Members[i].Up = true
	}
	x.w.nodes[0].p.Store(&v)
	for _, id := range x.w.hints.Peers() {
		x.w.writer.replay(context.Background(), id)
	}
	if left := x.w.hints.Peers(); len(left) > 0 {
		t.Fatalf("hints of %v remain", left)
	}
	for i, all := range x.want {
		_, rejected := x.expect(i)
		if slices.Contains(failed, i) || rejected || x.bad[i] || len(all) == 0 {
			continue
		}
		for _, n := range v.Ring.Writers(shard.PartitionOfKey([]byte(x.keys[i]), "device_id")) {
			own := n == 0 && slices.Contains(x.broken, 0)
			if !own && !slices.Contains(x.full[x.keys[i]], int(n)) && !x.w.nodes[n].memory.has(x.keys[i], all) {
				t.Fatalf("node %d has not got series %d", n, i)
			}
		}
	}
}
