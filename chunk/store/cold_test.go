package store

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/series"
)

// Queries over cold blocks use no more memory than the cache may have, plus the data that they are
// reading.
func TestColdBlocksTakeBoundedMemory(t *testing.T) {
	longtest.Only(t)
	const (
		count, length = 100, 20_000 // series, and samples of each, a second apart
		cache         = 1 << 20
		bound         = cache + 4<<20 // bytes
	)
	w := newWorld(t, 2)
	dir := t.TempDir()
	o := Options{CacheBytes: cache, MemtableBytes: 64 << 20}
	s := open(t, dir, o)
	key := func(i int) string { return fmt.Sprint("m", i%10, "_", i) }
	for i := range count {
		samples := make([]series.Sample, length)
		for j := range samples {
			samples[j] = series.Sample{T: epoch + int64(j)*1000, V: math.Float64frombits(w.r.Uint64() >> 2)} // all different: 8 bytes each
		}
		if err := s.Append(t.Context(), one(key(i), samples...)); err != nil {
			t.Fatal(err)
		}
		if i%30 == 29 {
			if err := s.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.CompactAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	for kind, ask := range map[string]func(t *testing.T, s *Store, look func()) uint64{
		"samples": coldSamples, "chunks": coldChunks, "statistics": func(t *testing.T, s *Store, look func()) (n uint64) {
			for i := range count { // the range starts and ends inside chunks
				got, err := s.Aggregate(t.Context(), epoch+1234, epoch+(length-1)*1000-4321, labels.MustNewMatcher(labels.MatchEqual, "__name__", key(i)))
				if err != nil {
					t.Fatal(err)
				}
				n += got.Count() + 7 // two samples at the start and five at the end are outside
				look()
			}
			return n
		},
	} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = open(t, dir, o)
		var size int64
		for _, m := range s.metas() {
			for _, f := range m.Files {
				size += f.Size
			}
		}
		before, most, seen := live(), int64(0), 0
		n := ask(t, s, func() {
			if seen++; seen%10 == 0 {
				most = max(most, live()-before)
			}
		})
		if n != count*length {
			t.Errorf("%s: %d samples, want %d", kind, n, count*length)
		}
		t.Logf("%s: %d KiB more in memory at most, of %d KiB on disk", kind, most>>10, size>>10)
		if most > bound || size < 5*bound {
			t.Errorf("%s: %d bytes more in memory, want at most %d; %d on disk", kind, most, bound, size)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// live returns how many bytes of the heap are in use.
func live() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// coldSamples reads all samples, and calls after for every series.
func coldSamples(t *testing.T, s *Store, look func()) (n uint64) {
	q, err := s.Querier(math.MinInt64, math.MaxInt64)
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	set := q.Select(t.Context(), true, nil, labels.MustNewMatcher(labels.MatchNotEqual, "__name__", ""))
	for set.Next() {
		it := set.At().Iterator(nil)
		for it.Next() != chunkenc.ValNone {
			n++
		}
		if err := it.Err(); err != nil {
			t.Fatal(err)
		}
		look()
	}
	if err := set.Err(); err != nil {
		t.Fatal(err)
	}
	return n
}

// coldChunks reads all chunks.
func coldChunks(t *testing.T, s *Store, look func()) (n uint64) {
	q, err := s.ChunkQuerier(math.MinInt64, math.MaxInt64)
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	set := q.Select(t.Context(), true, nil, labels.MustNewMatcher(labels.MatchNotEqual, "__name__", ""))
	for set.Next() {
		it := set.At().Iterator(nil)
		for it.Next() {
			n += uint64(it.At().Chunk.NumSamples())
		}
		if err := it.Err(); err != nil {
			t.Fatal(err)
		}
		look()
	}
	if err := set.Err(); err != nil {
		t.Fatal(err)
	}
	return n
}

// A query over many blocks unpacks each page once, whatever the size of the cache.
func TestPagesAreUnpackedOnce(t *testing.T) {
	const count, blocks = 40_000, 6
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	dir := t.TempDir()
	s := open(t, dir, Options{})
	for b := range int64(blocks) {
		var all series.Batch
		for i := range count {
			o := one(fmt.Sprint("m", i), series.Sample{T: epoch + b*chunk.Span, V: float64(i)})
			o.Series[0].First = i
			all.Series, all.Samples = append(all.Series, o.Series...), append(all.Samples, o.Samples...)
		}
		if err := errors.Join(s.Append(t.Context(), &all), s.Flush(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	var once int64
	for _, cache := range []int64{1 << 30, 2 << 20, 1} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = open(t, dir, Options{CacheBytes: cache})
		memory := budget.Queries(1 << 30)
		ctx, done := memory.Begin(t.Context())
		got, err := s.Aggregate(ctx, epoch, epoch+blocks*chunk.Span, labels.MustNewMatcher(labels.MatchNotEqual, "__name__", ""))
		if once = cmp.Or(once, s.cache.Unpacked()); err != nil || got.Count() != count*blocks || s.cache.Unpacked() > once {
			t.Errorf("cache of %d bytes: %d samples from %d bytes, want %d bytes: %v", cache, got.Count(), s.cache.Unpacked(), once, err)
		}
		if memory.Used() != 0 || s.cache.Bytes() > cache+128<<10 {
			t.Errorf("%d bytes stay charged, and %d cached", memory.Used(), s.cache.Bytes())
		}
		done()
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
