package block

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
)

func TestFind(t *testing.T) {
	root, rng := t.TempDir(), rand.New(rand.NewPCG(1, 9))
	m := write(t, root, randomModel(t, rng, 200))
	b := openBlock(t, filepath.Join(root, m.ULID.String()))
	var sb labels.ScratchBuilder
	n := int(b.Meta().Series)
	for range 3 {
		for _, ord := range rng.Perm(n) {
			if got, ok, err := b.Find(b.Labels(uint32(ord), &sb)); got != uint32(ord) || !ok || err != nil {
				t.Fatalf("series %d of %d: %d, %v, %v", ord, n, got, ok, err)
			}
		}
	}
	for i := range 100 {
		if ord, ok, err := b.Find(labels.FromStrings("__name__", fmt.Sprint("x", i))); ok || err != nil {
			t.Fatalf("an unknown series is %d: %v", ord, err)
		}
	}
}

// Only the last five samples of a series count.
func TestSeldom(t *testing.T) {
	minute := int64(60_000)
	many := make([]float64, 120)
	root := t.TempDir()
	m := write(t, root, []modelSeries{
		{newSeries(labels.FromStrings("__name__", "a")), []chunk.Chunk{xorChunk(t, 0, minute, many...)}},
		{newSeries(labels.FromStrings("__name__", "b")), []chunk.Chunk{xorChunk(t, 0, 60*minute, 1, 2)}},
		{newSeries(labels.FromStrings("__name__", "c")), []chunk.Chunk{xorChunk(t, 0, minute, many[:60]...), xorChunk(t, 100*minute, minute, many[:20]...)}},
		{newSeries(labels.FromStrings("__name__", "d")), []chunk.Chunk{xorChunk(t, 0, minute, many[:60]...)}},
		{newSeries(labels.FromStrings("__name__", "e")), []chunk.Chunk{xorChunk(t, 70*minute, 1000, 1, 1, 1)}},
		{newSeries(labels.FromStrings("__name__", "f")), []chunk.Chunk{xorChunk(t, 0, minute, many[:60]...), xorChunk(t, 100*minute, minute, many[:4]...)}},
	})
	got, err := openBlock(t, filepath.Join(root, m.ULID.String())).Seldom()
	if want := []uint32{1, 4, 5}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
}
