package store

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/shard"
)

// A store receives buckets in overlapping parts, and then answers like the sender about old days.
func TestBucketsMoveToAnotherStore(t *testing.T) {
	a, ctx := newAged(t), t.Context()
	all := labels.MustNewMatcher(labels.MatchEqual, "__name__", "m")
	if _, err := a.Delete(ctx, a.start+dayMs, a.start+3*dayMs, all); err != nil {
		t.Fatal(err)
	}
	to, err := Open(t.TempDir(), a.o)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	guard := func(change func() error) error { return change() }
	for _, step := range []int{4, 3, 2, 1, 1} {
		var parts shard.Set
		for p := 0; p < shard.Partitions; p += step {
			parts.Add(uint16(p))
		}
		var stream bytes.Buffer
		if err := a.SendBuckets(ctx, &parts, &stream); err != nil {
			t.Fatal(err)
		}
		for _, n := range []int{stream.Len() / 2, stream.Len() - 1, stream.Len()} {
			if err := to.Receive(ctx, bytes.NewReader(stream.Bytes()[:n]), guard); (err == nil) != (n == stream.Len()) {
				t.Fatalf("%d of %d bytes: %v", n, stream.Len(), err)
			}
		}
		if err := to.CompactAll(ctx); err != nil {
			t.Fatal(err)
		}
	}
	for day := a.start; day < a.start+29*dayMs; day += dayMs {
		want, _ := a.Aggregate(ctx, day+1, day+dayMs, all)
		if got, err := to.Aggregate(ctx, day+1, day+dayMs, all); err != nil || got.Samples != want.Samples || math.Abs(got.Sum-want.Sum) > 1e-6 {
			t.Errorf("day %d has %+v, want %+v: %v", day/dayMs, got, want, err)
		}
	}
}

// A store receives the samples of some partitions, without deleted ones, and only once.
func TestBlocksMoveToAnotherStore(t *testing.T) {
	a, parts := newAged(t), shard.All()
	leaves, _ := a.Digests(t.Context(), 0, math.MaxInt64)
	parts.Remove(leaves[0].Partition)
	last, ctx := leaves[len(leaves)-1].Window, t.Context()
	if _, err := a.Delete(ctx, last-dayMs/7, last, labels.MustNewMatcher(labels.MatchEqual, "__name__", "m")); err != nil {
		t.Fatal(err)
	}
	to, err := Open(t.TempDir(), a.o)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	want, _ := a.Digests(shard.Within(ctx, parts), a.Oldest(), math.MaxInt64)
	for _, again := range []bool{false, true} {
		var stream bytes.Buffer
		filled, _ := to.Filled(ctx, parts)
		if err := a.SendBlocks(ctx, parts, filled, &stream); err != nil || (stream.Len() == 1) != again {
			t.Fatalf("%d bytes were sent: %v", stream.Len(), err)
		}
		if err := to.Receive(ctx, &stream, func(change func() error) error { return change() }); err != nil {
			t.Fatal(err)
		}
		if got, err := to.Digests(ctx, a.Oldest(), math.MaxInt64); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%d digests differ from the sender's %d: %v", len(got), len(want), err)
		}
	}
}
