package store

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
)

// Blocks join the statistics of chunks for a reader of windows. The result is that of reading each
// chunk: with late samples, deletes, stale markers, and whatever merges have done so far.
func TestJoinedChunksHaveTheSameStatistics(t *testing.T) {
	all := labels.MustNewMatcher(labels.MatchRegexp, "__name__", ".+")
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 5))
		const start, days = int64(1_750_000_000_000), 4
		now := start + days*day
		s := open(t, t.TempDir(), Options{Now: func() time.Time { return time.UnixMilli(now) }})
		for range 6 + rng.IntN(6) {
			addPiece(t, s, rng, start, days)
			if rng.IntN(4) > 0 {
				if err := s.Flush(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if rng.IntN(4) == 0 {
				if err := s.CompactAll(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if rng.IntN(3) == 0 {
				from := start + rng.Int64N(days*day)
				if _, err := s.Delete(t.Context(), from, from+rng.Int64N(day/4), labels.MustNewMatcher(labels.MatchEqual, "__name__", fmt.Sprint("s", rng.IntN(4)))); err != nil {
					t.Fatal(err)
				}
			}
			for range 10 {
				compareJoined(t, s, randomWindows(rng, start, days), all)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

const day = int64(24 * 3_600_000)

// addPiece appends a random piece of a series. Sums of its values are exact, in any order.
func addPiece(t *testing.T, s *Store, rng *rand.Rand, start int64, days int) {
	t.Helper()
	var samples []series.Sample
	at, step := start+rng.Int64N(int64(days)*day), 1000+rng.Int64N(20_000)
	for range rng.IntN(20_000) {
		v := float64(rng.IntN(1000)) / 4
		switch rng.IntN(4000) {
		case 0:
			v = math.Float64frombits(value.StaleNaN)
		case 1:
			at += rng.Int64N(day / 8)
		case 2:
			v = []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[rng.IntN(3)]
		}
		samples = append(samples, series.Sample{T: at, V: v})
		if at += step; at >= start+int64(days)*day {
			break
		}
	}
	if b := one(fmt.Sprint("s", rng.IntN(4)), samples...); len(samples) > 0 {
		if err := s.Append(t.Context(), b); err != nil || b.Rejected.Any() {
			t.Fatal(err, b.Rejected)
		}
	}
}

func randomWindows(rng *rand.Rand, start int64, days int) selection.Windows {
	w := selection.Windows{Only: chunk.Fields(rng.IntN(16))}
	unit := []int64{1, 1_800_000, 7_200_000}[rng.IntN(3)]
	for range 1 + rng.IntN(20) {
		w.Starts = append(w.Starts, (start+rng.Int64N(int64(days)*day))/unit*unit)
	}
	slices.Sort(w.Starts)
	w.Starts = slices.Compact(w.Starts)
	w.End = w.Starts[len(w.Starts)-1] + rng.Int64N(day)
	return w
}

// compareJoined compares the statistics of joined chunks with those of single ones.
func compareJoined(t *testing.T, s *Store, w selection.Windows, m *labels.Matcher) {
	t.Helper()
	sel, err := s.Scan(t.Context(), w.Starts[0], w.End, m)
	if err != nil {
		t.Fatal(err)
	}
	defer sel.Close()
	read := func(sel selection.Selection) (all []chunk.Stats) {
		err := selection.Each(t.Context(), sel, w, func(_ int, rows []chunk.Stats) error {
			all = append(all, rows...)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	got, want := read(sel), read(struct{ selection.Selection }{sel})
	for i := range want {
		if a, b := visible(&got[i], w.Only), visible(&want[i], w.Only); a != b {
			t.Fatalf("window %d of %d, statistics %b:\n%s, want\n%s", i%len(w.Starts), len(w.Starts), w.Only, a, b)
		}
	}
}

// visible returns the statistics that a reader of some of them sees.
func visible(s *chunk.Stats, only chunk.Fields) string {
	if s.Samples == 0 {
		return "none"
	}
	out := fmt.Sprint(s.MinTime, s.MaxTime, s.Samples, s.Stale)
	for _, f := range []struct {
		chunk.Fields
		values []float64
	}{
		{chunk.Sums, []float64{s.Total()}}, {chunk.Extremes, []float64{s.Min, s.Max}},
		{chunk.Ends, []float64{s.First, s.Last}}, {0, []float64{s.Increase}},
	} {
		if only == 0 || only&f.Fields != 0 {
			out += fmt.Sprint(" ", f.values)
		}
	}
	return out
}

// The same holds for local days of 23 to 25 hours, with the file days. It also holds when retention
// or a delete hides the start of a block, and when that file is damaged.
func TestJoinedDaysHaveTheSameStatistics(t *testing.T) {
	const start, days, hour = 950 * 512 * day / 24, 8, day / 24
	rng, dir, ctx := rand.New(rand.NewPCG(1, 2)), t.TempDir(), t.Context()
	all := labels.MustNewMatcher(labels.MatchEqual, "__name__", "s")
	s := open(t, dir, Options{})
	defer func() { _ = s.Close() }()
	var samples []series.Sample
	for at := start; at < start+days*day; at += 2500 + rng.Int64N(1000) {
		samples = append(samples, series.Sample{T: at, V: float64(rng.IntN(1000)) / 4})
	}
	for _, change := range []func() error{
		func() error { return errors.Join(s.Append(ctx, one("s", samples...)), s.Flush(ctx), s.CompactAll(ctx)) },
		func() error { _, err := s.Delete(ctx, start+5*day+99, start+5*day+hour, all); return err },
		func() error { _, err := s.Delete(ctx, math.MinInt64, start+day+99_000, all); return err },
		func() error {
			s.Retain([]retention.Rule{{Matchers: []*labels.Matcher{all}, Keep: []time.Duration{5 * 24 * time.Hour}}})
			return nil
		},
		func() error {
			file := filepath.Join(s.blockDir(s.Blocks()[0].ULID), block.DaysFile)
			b, err := os.ReadFile(file)
			for i := 0; i < len(b); i += rng.IntN(2000) {
				b[i]++
			}
			err = errors.Join(err, s.Close(), os.WriteFile(file, b, 0o600))
			s = open(t, dir, Options{})
			return err
		},
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			w := selection.Windows{End: start + (rng.Int64N(100)-30)*hour}
			for range 1 + rng.IntN(days) {
				w.Starts = append(w.Starts, w.End)
				w.End += []int64{day, day, day, day - hour, day + hour, 2 * day, day + rng.Int64N(2)*hour/4}[rng.IntN(7)]
			}
			w.End--
			compareJoined(t, s, w, all)
		}
	}
}
