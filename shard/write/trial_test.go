package write

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/batchtest"
)

// A trial is one batch that is written while some nodes fail.
type trial struct {
	w      *writeWorld
	down   []int
	broken []int            // answer 503; the first node's own storage fails
	full   map[string][]int // key → nodes that reject the series
	keys   map[int]string   // canonical, of the series of the batch
	want   map[int][]string // what each has
	bad    map[int]bool     // no node can store it
	need   func(n int) int
}

// expect says what must come of series i: an error of the whole batch, a rejection, or that it is
// stored.
func (x *trial) expect(i int) (unavailable, rejected bool) {
	v := x.w.nodes[0].View()
	p := shard.PartitionOfKey([]byte(x.keys[i]), "device_id")
	for _, list := range [][]uint16{v.Ring.Owners(p), v.Ring.Next(p)} {
		failed, refused := 0, 0
		for _, n := range list {
			switch {
			case x.fails(int(n)):
				failed++
			case x.bad[i] || slices.Contains(x.full[x.keys[i]], int(n)):
				refused++
			}
		}
		need := x.need(len(list))
		unavailable = unavailable || len(list)-failed < need
		rejected = rejected || len(list)-failed-refused < need
	}
	return unavailable, rejected
}

func (x *trial) fails(n int) bool {
	return slices.Contains(x.broken, n) || n > 0 && slices.Contains(x.down, n)
}

// inParts cuts a batch into some, each with its own memory, or leaves it as it is.
func inParts(r *rand.Rand, b *series.Batch) (parts []*series.Batch) {
	if r.IntN(2) == 0 {
		return []*series.Batch{b}
	}
	for from, metadata := 0, b.Metadata; from < len(b.Series) || len(parts) == 0; metadata = nil {
		to := min(len(b.Series), from+1+r.IntN(12))
		part := &series.Batch{Metadata: metadata}
		for i := from; i < to; i++ {
			e := b.Series[i]
			part.Series = append(part.Series, series.Entry{Key: slices.Clone(e.Key), First: len(part.Samples), Count: e.Count})
			part.Samples = append(part.Samples, b.Samples[e.First:e.First+e.Count]...)
			for _, h := range b.Histograms {
				if h.Series != i {
					continue
				}
				h.Series = i - from
				part.Histograms = append(part.Histograms, h)
			}
			for _, e := range b.Exemplars {
				if e.Series != i {
					continue
				}
				e.Series = i - from
				part.Exemplars = append(part.Exemplars, e)
			}
		}
		parts = append(parts, part)
		from = to
	}
	return parts
}

// newTrial gives each node a behaviour, and all nodes a new ring.
func newTrial(t *testing.T, r *rand.Rand, w *writeWorld) *trial {
	x := &trial{w: w, full: map[string][]int{}, keys: map[int]string{}, want: map[int][]string{}, bad: map[int]bool{}, need: w.writer.Consistency().Acks}
	states := make([]shard.State, len(w.nodes))
	for i := range states {
		if states[i] = shard.Active; i > 0 && r.IntN(8) == 0 {
			states[i] = []shard.State{shard.Joining, shard.Leaving}[r.IntN(2)]
		}
	}
	for i := range w.nodes {
		switch r.IntN(10) {
		case 0:
			x.down = append(x.down, i)
		case 1:
			x.broken = append(x.broken, i)
		}
	}
	w.ring(t, 1+r.IntN(3), states, x.down)
	for i, node := range w.nodes {
		code := []int{503, 500, 429, 200}[r.IntN(4)] // 200 without an answer in it is no acknowledgement
		node.before, node.memory.fail = nil, nil
		if slices.Contains(x.broken, i) {
			node.before = refuse(code)
			node.memory.fail = func() error { return errDisk }
		}
		node.memory.reject = func(key string) string {
			if slices.Contains(x.full[key], i) {
				return "max_series"
			}
			return ""
		}
	}
	return x
}

// acquaint writes something of most series before anything fails, so that nodes know them; some
// nodes forget some, or are of a version that does not take ids.
func (x *trial) acquaint(t *testing.T, r *rand.Rand, note func(key string, all []string)) {
	t.Helper()
	failing := make([]writeNode, len(x.w.nodes))
	for i, node := range x.w.nodes {
		failing[i].before, failing[i].memory.fail, failing[i].memory.reject = node.before, node.memory.fail, node.memory.reject
		node.before, node.memory.fail, node.memory.reject = nil, nil, nil
		node.old = r.IntN(8) == 0
	}
	view := x.w.nodes[0].View()
	healthy := *view
	healthy.Members = slices.Clone(view.Members)
	for i := range healthy.Members {
		healthy.Members[i].Up = true
	}
	x.w.nodes[0].p.Store(&healthy)
	b := &series.Batch{}
	for i := range len(x.keys) {
		if x.bad[i] || r.IntN(4) == 0 {
			continue
		}
		b.Series = append(b.Series, series.Entry{Key: []byte(x.keys[i]), First: len(b.Samples), Count: 1})
		b.Samples = append(b.Samples, series.Sample{T: batchtest.RandomTime(r), V: batchtest.RandomValue(r)})
		note(x.keys[i], contents(b, len(b.Series)-1))
	}
	if err := x.w.writer.Append(context.Background(), b); err != nil || b.Rejected.Any() {
		t.Fatalf("before anything fails: %v, rejected %v", err, b.Rejected)
	}
	x.w.settle()
	for i, node := range x.w.nodes {
		for _, key := range x.keys {
			if r.IntN(20) == 0 || slices.Contains(x.full[key], i) { // who knows a series does not reject it
				delete(node.memory.keys, series.HashKey([]byte(key)))
			}
		}
		node.old = node.old || r.IntN(8) == 0
		node.before, node.memory.fail, node.memory.reject = failing[i].before, failing[i].memory.fail, failing[i].memory.reject
	}
	x.w.nodes[0].p.Store(view)
}

// batch makes what is written: also series of sloppy senders, and such as cannot be stored
// anywhere.
func (x *trial) batch(r *rand.Rand, from int) *series.Batch {
	b := batchtest.Random(r, r.IntN(30), from)
	for i := range b.Series {
		e := &b.Series[i]
		x.want[i] = contents(b, i)
		switch r.IntN(12) {
		case 0:
			x.keys[i] = string(e.Key)
			e.Key = loosen(r, e.Key)
			continue
		case 1:
			e.Key = series.AppendLabel(nil, "no_name", fmt.Sprint(from+i))
			x.bad[i] = true
		case 2:
			e.Key = []byte("no frames at all")
			x.bad[i] = true
		case 3:
			x.full[string(e.Key)] = r.Perm(len(x.w.nodes))[:1+r.IntN(2)]
		}
		x.keys[i] = string(e.Key)
	}
	return b
}

// scribble overwrites the batch as its owner may.
func scribble(b *series.Batch) {
	for i := range b.Series {
		for j := range b.Series[i].Key {
			b.Series[i].Key[j] = 0xee
		}
		b.Series[i] = series.Entry{}
	}
	for i := range b.Samples {
		b.Samples[i] = series.Sample{T: -1, V: -1}
	}
	for i := range b.Histograms {
		b.Histograms[i] = series.Histogram{}
	}
	for i := range b.Exemplars {
		b.Exemplars[i] = series.Exemplar{}
	}
}
