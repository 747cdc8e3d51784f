package ledger

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

// Packages shard and chunk must agree on the length of a window.
const (
	_ = uint(chunk.Span - shard.WindowMillis)
	_ = uint(shard.WindowMillis - chunk.Span)
)

// windowOf returns the number of the window that starts at a time. The very first window starts
// before all times.
func windowOf(start int64) int64 {
	if start%chunk.Span != 0 {
		return chunk.Window(math.MinInt64)
	}
	return start / chunk.Span
}

// Digests returns the digests of all samples that a query would read, by partition and by window
// that overlaps [mint, maxt] (ms).
func (l *Ledger) Digests(ctx context.Context, mint, maxt int64) ([]shard.Leaf, error) {
	asked := l.turn()
	defer l.done()
	ctx = l.alone(ctx)
	for {
		leaves, err := l.leaves(ctx, chunk.Window(mint), chunk.Window(maxt), asked)
		if err == nil {
			return leaves, nil
		}
		if !l.o.Recovered(err) {
			return nil, fmt.Errorf("digests: %w", err)
		}
	}
}

// leaves returns the digests of the windows [first, last], no older than the request. The caller
// holds one.
func (l *Ledger) leaves(ctx context.Context, first, last int64, asked uint64) ([]shard.Leaf, error) {
	only := view.Limit(ctx)
	whole := only == nil
	if whole {
		only = shard.All()
	}
	v := l.o.View().Strict()
	defer v.Close()
	l.keep(v)
	have, err := windows(ctx, v, first, last)
	if err != nil {
		return nil, err
	}
	ready := l.ready(have)
	var out []shard.Leaf
	for _, w := range slices.Sorted(maps.Keys(have)) {
		add := func(p uint16, sum series.Digest) {
			if !sum.IsZero() {
				out = append(out, shard.Leaf{Partition: p, Window: w * chunk.Span, Digest: sum})
			}
		}
		rest := have[w].alone(only, add)
		if rest.Len() == 0 {
			if r := ready[w]; r != nil && !r.live && whole {
				l.close(w)
			}
			continue
		}
		sums, err := l.known(ctx, w, rest, ready[w], asked)
		if err != nil {
			return nil, err
		}
		for p := range rest.Partitions() {
			add(p, sums.of(p))
		}
	}
	return byPartition(out), nil
}

// found lists the places that have samples of a window.
type found struct {
	blocks []block.Digests
	masked []bool    // by block: some samples in the window may be hidden
	memory shard.Set // the partitions with samples in memory
}

// windows returns the windows in [first, last] that have samples.
func windows(ctx context.Context, v *view.View, first, last int64) (map[int64]*found, error) {
	have := map[int64]*found{}
	if cut := v.Cuts.Least(0); cut != retention.Never {
		first = max(first, chunk.Window(cut))
	}
	in := func(w int64) *found {
		if have[w] == nil {
			have[w] = &found{}
		}
		return have[w]
	}
	for _, b := range v.Blocks {
		if m := b.Meta(); chunk.Window(m.MinTime) > last || chunk.Window(m.MaxTime) < first {
			continue
		}
		all, err := b.Digests(ctx)
		if err != nil {
			return nil, err
		}
		ages, err := v.AgesOf(b)
		if err != nil {
			return nil, err
		}
		for w, d := range all.Between(first, last).Windows() {
			f := in(w)
			f.blocks, f.masked = append(f.blocks, d), append(f.masked, masked(v, b, w) || ages.Hides(v.Cuts, w))
		}
	}
	for _, t := range v.Tables {
		for _, w := range t.Windows() {
			if first <= w && w <= last {
				t.Partitions(w, &in(w).memory)
			}
		}
	}
	return have, nil
}

// alone calls add for each partition whose samples all lie in one block without hidden samples. It
// returns the others. only limits the partitions.
func (f *found) alone(only *shard.Set, add func(uint16, series.Digest)) *shard.Set {
	rest := f.memory
	var once shard.Set
	for i, d := range f.blocks {
		for j := range d.Len() {
			if _, p, _ := d.At(j); f.masked[i] || once.Has(p) {
				rest.Add(p)
			} else {
				once.Add(p)
			}
		}
	}
	rest.Intersect(only)
	for _, d := range f.blocks {
		for j := range d.Len() {
			if _, p, sum := d.At(j); only.Has(p) && !rest.Has(p) {
				add(p, sum)
			}
		}
	}
	return &rest
}

// masked reports whether a delete may hide samples of a block in a window.
func masked(v *view.View, b *block.Block, window int64) bool {
	mint, maxt := chunk.WindowBounds(window)
	return slices.ContainsFunc(v.Masks[b], func(h tombstone.Hidden) bool { return h.Min <= maxt && h.Max >= mint })
}

// byPartition sorts leaves by partition and window. They come sorted by window and partition.
func byPartition(leaves []shard.Leaf) []shard.Leaf {
	var at [shard.Partitions + 1]int // by partition: where its next leaf goes
	for _, l := range leaves {
		at[l.Partition+1]++
	}
	for p := range shard.Partitions {
		at[p+1] += at[p]
	}
	out := make([]shard.Leaf, len(leaves))
	for _, l := range leaves {
		out[at[l.Partition]] = l
		at[l.Partition]++
	}
	return out
}

// OfBlocks returns the digests of a view without memtables.
func OfBlocks(ctx context.Context, v *view.View) ([]shard.Leaf, error) {
	l := New(Options{View: v.Clone, Recovered: func(error) bool { return false }, Counted: prometheus.NewCounter(prometheus.CounterOpts{})})
	return l.Digests(ctx, math.MinInt64, math.MaxInt64)
}
