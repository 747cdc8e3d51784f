package store

import (
	"bytes"
	"math"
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
			if err := to.ReceiveBuckets(ctx, bytes.NewReader(stream.Bytes()[:n]), guard); (err == nil) != (n == stream.Len()) {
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
