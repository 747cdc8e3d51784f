package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/shard"
)

const (
	devices = 12
	periods = 3
	period  = int64(store.Period / time.Millisecond)
)

// flaky is a bucket that fails after some operations. A failed upload may still have worked.
type flaky struct {
	*objstore.InMemBucket
	left atomic.Int64
}

var errAway = errors.New("away")

func (f *flaky) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if f.left.Add(-1) < 0 {
		return nil, errAway
	}
	return f.InMemBucket.Get(ctx, name)
}

func (f *flaky) Upload(ctx context.Context, name string, r io.Reader, _ ...objstore.ObjectUploadOption) error {
	if f.left.Add(-1) < 0 {
		return errAway
	}
	return f.InMemBucket.Upload(ctx, name, r)
}

// world is a cluster of real stores, and a model of its samples.
type world struct {
	*testing.T
	rand   *rand.Rand
	bucket *flaky
	start  int64 // of the first period, ms
	passed atomic.Int64
	after  time.Duration
	rules  []retention.Rule
	nodes  []*node // in the order of the ring
	ring   *shard.Ring
	model  map[point]float64
}

type point struct {
	device int
	t      int64
}

type node struct {
	dir string
	*Archiver
}

func labelsOf(device int) labels.Labels {
	return labels.FromStrings("__name__", "m", "device_id", fmt.Sprint(device))
}

func matcherOf(device int) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchEqual, "device_id", fmt.Sprint(device))
}

func newWorld(t *testing.T, seed uint64, nodes, copies int) *world {
	w := &world{T: t, rand: rand.New(rand.NewPCG(seed, 0)), bucket: &flaky{InMemBucket: objstore.NewInMemBucket()}, model: map[point]float64{}, after: 24 * time.Hour}
	w.start = store.PeriodOf(time.Now().AddDate(0, -3, 0).UnixMilli()).Min
	w.bucket.left.Store(math.MaxInt64)
	w.found(nodes, copies)
	w.write(600)
	return w
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.passed.Load())) }

// found starts a new cluster with empty disks.
func (w *world) found(nodes, copies int) {
	var all []shard.Node
	for range nodes {
		all = append(all, shard.Node{ID: fmt.Sprint(w.rand.Int()), State: shard.Active})
	}
	w.ring, _ = shard.NewRing(all, copies)
	w.nodes = nil
	for i := range nodes {
		n := &node{dir: w.TempDir()}
		w.nodes = append(w.nodes, n)
		w.Cleanup(func() { _ = n.store.Close() })
		w.open(i)
	}
}

// restart lets change do something to the data folder of a node while it is closed.
func (w *world) restart(i int, change func(dir string) error) {
	w.must(errors.Join(w.nodes[i].store.Close(), change(w.nodes[i].dir)))
	w.open(i)
}

func unchanged(string) error { return nil }

func (w *world) open(i int) {
	n, v := w.nodes[i], &shard.View{Ring: w.ring, Self: i}
	for _, x := range w.ring.Nodes() {
		v.Members = append(v.Members, shard.Member{Node: x, Up: true})
	}
	b := &Bucket{Open: func() (objstore.Bucket, error) { return w.bucket, nil }}
	packs := pack.NewReader(b.Get, pack.Options{Dir: os.DevNull + "/none", MemoryBytes: 1}) // a cache would hide a lost object
	s, err := store.Open(n.dir, store.Options{Packs: packs, Now: w.now, Rules: w.rules, Exemplars: -1, CompactShare: 1})
	w.must(err)
	n.Archiver, err = New(s, Cluster{
		View:  func() *shard.View { return v },
		Guard: func() func(func() error) error { return unguarded },
		Ask: func(_ context.Context, m shard.Member, parts *shard.Set) (*Answer, error) {
			return w.nodes[w.ring.Index(m.ID)].Answer(parts)
		},
	}, Options{Dir: filepath.Join(n.dir, "archive"), Bucket: b, Packs: packs, After: w.after, Keep: time.Hour, Now: w.now})
	w.must(err)
}

func (w *world) owns(i, device int) bool {
	return slices.Contains(w.ring.Owners(shard.Partition(labelsOf(device), "device_id")), uint16(i))
}

// write adds random samples.
func (w *world) write(n int) {
	more := map[point]float64{}
	for range n {
		more[point{w.rand.IntN(devices), w.start + w.rand.Int64N(periods*64)*period/64}] = float64(1 + w.rand.IntN(100))
	}
	w.add(more)
}

func (w *world) add(more map[point]float64) {
	for p, v := range more {
		w.model[p] = max(w.model[p], v)
	}
	for i := range w.nodes {
		w.send(i, more)
	}
}

func (w *world) send(i int, samples map[point]float64) {
	var b series.Batch
	for p, v := range samples {
		if w.owns(i, p.device) {
			b.Series = append(b.Series, series.Entry{Key: series.AppendKey(nil, labelsOf(p.device)), First: len(b.Samples), Count: 1})
			b.Samples = append(b.Samples, series.Sample{T: p.t, V: v})
		}
	}
	w.must(w.nodes[i].store.Append(w.Context(), &b))
}

func (w *world) delete(device int, mint, maxt int64) {
	maps.DeleteFunc(w.model, func(p point, _ float64) bool { return p.device == device && mint <= p.t && p.t <= maxt })
	for _, n := range w.nodes {
		_, err := n.store.Delete(w.Context(), mint, maxt, matcherOf(device))
		w.must(err)
	}
}

func (w *world) read(i int, mint int64) (map[point]float64, error) {
	q, _ := w.nodes[i].store.Querier(mint, math.MaxInt64)
	defer q.Close()
	got, set := map[point]float64{}, q.Select(w.Context(), false, nil, labels.MustNewMatcher(labels.MatchEqual, "__name__", "m"))
	for set.Next() {
		device, _ := strconv.Atoi(set.At().Labels().Get("device_id"))
		it := set.At().Iterator(nil)
		for it.Next() != chunkenc.ValNone {
			t, v := it.At()
			got[point{device, t}] = v
		}
		if it.Err() != nil {
			return nil, it.Err()
		}
	}
	return got, set.Err()
}

// check compares the samples and the digests of each node with the model.
func (w *world) check() {
	w.Helper()
	for i, n := range w.nodes {
		w.must(n.Inherit(w.Context()))
		want := maps.Clone(w.model)
		maps.DeleteFunc(want, func(p point, _ float64) bool { return !w.owns(i, p.device) })
		got, err := w.read(i, 0)
		if w.must(err); !maps.Equal(got, want) {
			w.Fatalf("node %d has %d samples, and they differ from the %d of the model", i, len(got), len(want))
		}
		leaves, err := n.store.Digests(w.Context(), 0, math.MaxInt64)
		w.must(err)
		var rest series.Digest
		for _, l := range leaves {
			rest = rest.Plus(l.Digest)
		}
		for p, v := range want {
			rest = rest.Minus(series.SampleDigest(series.HashKey(series.AppendKey(nil, labelsOf(p.device))), p.t, v))
		}
		if !rest.IsZero() {
			w.Fatalf("node %d has wrong digests", i)
		}
	}
}

// settle does enough rounds for each change to reach the bucket.
func (w *world) settle() {
	w.Helper()
	for range 9 {
		w.passed.Add(int64(2 * time.Hour))
		for _, n := range w.nodes {
			w.must(errors.Join(n.Inherit(w.Context()), n.store.Flush(w.Context()), n.store.Compact(w.Context()), n.Round(w.Context())))
		}
	}
	w.check()
}

// checkPlaces wants so many samples in the bucket, and so many on all disks together.
func (w *world) checkPlaces(inBucket, onDisks int) {
	w.Helper()
	var far, near int
	for name, content := range w.bucket.Objects() {
		var m block.Meta
		if path.Base(name) == block.MetaFile {
			w.must(json.Unmarshal(content, &m))
		}
		far += int(m.Samples)
	}
	for _, n := range w.nodes {
		for _, m := range n.store.Blocks() {
			if !m.Stub() {
				near += int(m.Samples)
			}
		}
	}
	if far != inBucket || near != onDisks {
		w.Fatalf("%d samples are in the bucket and %d on disks, want %d and %d", far, near, inBucket, onDisks)
	}
}
