package archive

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/shard"
)

var seeds = flag.Uint64("seeds", 0, "how many random histories to run; 0 means 12, or 2 when short")

// Answers never change, whatever happens between the rounds and within them. In the end the bucket
// has each sample once, and a new cluster finds all of them.
func TestRandomHistories(t *testing.T) {
	n := cmp.Or(*seeds, 12)
	if longtest.Short() {
		n = cmp.Or(*seeds, 2)
	}
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, seed, 4-int(seed%4), 3-int(seed%3))
			for range 50 {
				w.check()
				w.event(w.rand.IntN(len(w.nodes)))
			}
			w.settle()
			w.checkPlaces(len(w.model), 0)
			w.found(1+w.rand.IntN(3), 2)
			w.check()
			w.settle()
			w.checkPlaces(len(w.model), 0)
		})
	}
}

func (w *world) event(i int) {
	n, ctx := w.nodes[i], w.Context()
	switch w.rand.IntN(12) {
	case 0:
		w.write(1 + w.rand.IntN(5))
	case 1:
		from := w.start + w.rand.Int64N(periods*period) - period/2
		w.delete(w.rand.IntN(devices), from, from+w.rand.Int64N(2*period))
	case 2:
		w.restart(i, unchanged)
	case 3:
		w.must(errors.Join(n.store.Flush(ctx), n.store.CompactAll(ctx)))
	case 4, 5:
		w.bucket.left.Store(w.rand.Int64N(60))
		_ = n.Round(ctx)
		w.bucket.left.Store(math.MaxInt64)
	case 6:
		if len(w.ring.Owners(0)) > 1 {
			w.loseDisk(i)
		}
	default:
		w.passed.Add(int64(time.Hour))
		w.must(errors.Join(n.store.Flush(ctx), n.Round(ctx)))
	}
}

// loseDisk empties a node. It does a round before repair has brought the rest of its samples.
func (w *world) loseDisk(i int) {
	w.restart(i, os.RemoveAll)
	w.must(errors.Join(w.nodes[i].Inherit(w.Context()), w.nodes[i].Round(w.Context())))
	has, err := w.read(i, 0)
	w.must(err)
	lacks := maps.Clone(w.model)
	maps.DeleteFunc(lacks, func(p point, v float64) bool { return has[p] == v })
	w.send(i, lacks)
}

// Each mishap strikes a node that is alone, and has its old samples in the bucket.
func TestMishaps(t *testing.T) {
	for name, mishap := range map[string]func(w *world){
		"damaged stubs": func(w *world) {
			w.delete(3, 0, w.start+period/2)
			w.restart(0, func(dir string) (err error) {
				files, _ := filepath.Glob(dir + "/blocks/*/meta.json")
				for _, f := range files {
					err = errors.Join(err, os.Truncate(f, 9))
				}
				return err
			})
		},
		"a delete before a new node has read the bucket": func(w *world) {
			w.found(1, 1)
			w.delete(3, 0, math.MaxInt64)
			w.must(w.nodes[0].store.Compact(w.Context()))
			w.restart(0, unchanged)
			_, err := w.read(0, 0)
			w.fails(err, "still reads the index")
		},
		"a restored snapshot": func(w *world) {
			snapshot, err := w.nodes[0].store.Snapshot(w.Context(), "s")
			w.must(err)
			w.write(20)
			w.settle()
			w.restart(0, func(string) error { w.nodes[0].dir = snapshot; return nil })
		},
		"an old copy of the data folder": func(w *world) {
			w.restart(0, func(dir string) error { return os.CopyFS(dir+".old", os.DirFS(dir)) })
			w.write(20)
			w.settle()
			w.restart(0, func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Rename(dir+".old", dir)) })
			w.fails(w.nodes[0].Round(w.Context()), "old copy")
			w.restart(0, os.RemoveAll)
		},
		"a folder that is not mounted": func(w *world) {
			right := w.bucket.InMemBucket
			w.bucket.InMemBucket = objstore.NewInMemBucket()
			w.write(20)
			w.fails(w.nodes[0].Round(w.Context()), "mounted")
			w.bucket.InMemBucket = right
		},
		"a new cluster begins with the wrong bucket": func(w *world) {
			right := w.bucket.InMemBucket
			w.bucket.InMemBucket = objstore.NewInMemBucket()
			w.found(2, 2)
			w.must(errors.Join(w.nodes[0].Inherit(w.Context()), w.nodes[1].Inherit(w.Context()), w.nodes[0].Round(w.Context())))
			w.bucket.InMemBucket = right
			for _, n := range w.nodes {
				_, _ = n.Round(w.Context()), n.Inherit(w.Context())
			}
		},
		"the bucket is away": func(w *world) {
			w.bucket.left.Store(0)
			_, err := w.read(0, 0)
			w.fails(err, "are in the bucket, and cannot be read now")
			if sum, err := w.nodes[0].store.Aggregate(w.Context(), 0, math.MaxInt64); err != nil || int(sum.Samples) != len(w.model) {
				w.Errorf("the statistics have %d samples: %v", sum.Samples, err)
			}
			w.write(20)
			w.delete(3, 0, w.start+period/2)
			w.must(w.nodes[0].store.CompactAll(w.Context()))
			w.bucket.left.Store(math.MaxInt64)
		},
		"retention for one device": func(w *world) {
			w.rules = []retention.Rule{{Matchers: []*labels.Matcher{matcherOf(3)}, Keep: []time.Duration{time.Hour}}}
			w.restart(0, unchanged)
			w.add(map[point]float64{{0, w.start + (periods+1)*period}: 1}) // retention counts from the newest sample
			maps.DeleteFunc(w.model, func(p point, _ float64) bool { return p.device == 3 })
		},
		"the samples come back, and go again": func(w *world) {
			w.after *= 1000
			w.restart(0, unchanged)
			w.settle()
			w.checkPlaces(0, len(w.model))
			w.after /= 1000
			w.restart(0, unchanged)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, 1, 1, 1)
			w.settle()
			mishap(w)
			w.settle()
			w.checkPlaces(len(w.model), 0)
		})
	}
}

func (w *world) fails(err error, with string) {
	if w.Helper(); err == nil || !strings.Contains(err.Error(), with) {
		w.Fatalf("got %v, want an error with %q", err, with)
	}
}

func FuzzUse(f *testing.F) {
	text, _ := json.Marshal(Use{Packs: block.Packs{{1}: shard.All()}})
	f.Add(text)
	f.Add([]byte(`{"packs":{"01000000000000000000000000":null}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var u Use
		if json.Unmarshal(text, &u) == nil && *u.within(shard.All()).partitions() != *u.partitions() {
			t.Error("partitions are lost")
		}
	})
}
