package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
)

// flaky is a bucket that counts uploads, and refuses one of them.
type flaky struct {
	*objstore.InMemBucket
	uploads, refused int
}

func (b *flaky) Upload(ctx context.Context, name string, r io.Reader, _ ...objstore.ObjectUploadOption) error {
	if b.uploads++; b.uploads == b.refused {
		return errors.New("the bucket is away")
	}
	return b.InMemBucket.Upload(ctx, name, r)
}

func mirrored(t testing.TB) (*store.Store, *Mirror, *flaky) {
	s, err := store.Open(t.TempDir(), store.Options{})
	must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s, NewMirror(Config{}, Cluster{
		Queryable: s, ID: func() string { return "c" }, Expiring: s.Expiring, DeviceLabel: "device_id", FileBytes: 100,
		Scratch: t.TempDir() + "/scratch", Logger: slog.New(slog.DiscardHandler),
		Digest: func(ctx context.Context, from, to int64) (sum series.Digest, _ error) {
			leaves, err := s.Digests(ctx, from, to-1)
			for _, l := range leaves {
				sum = sum.Plus(l.Digest)
			}
			return sum, err
		},
	}), &flaky{InMemBucket: objstore.NewInMemBucket()}
}

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func add(b *series.Batch, ls labels.Labels, samples ...series.Sample) {
	b.Series = append(b.Series, series.Entry{Key: series.AppendKey(nil, ls), First: len(b.Samples), Count: len(samples)})
	b.Samples = append(b.Samples, samples...)
}

type point struct {
	series string
	series.Sample
}

// content reads the table with another implementation of Parquet, and counts each row.
func content(t *testing.T, b *flaky) (all map[point]int, files []dataFile) {
	type row struct {
		Time   int64             `parquet:"time,timestamp(microsecond)"`
		Metric string            `parquet:"metric"`
		Device string            `parquet:"device"`
		Value  float64           `parquet:"value"`
		Labels map[string]string `parquet:"labels"`
	}
	x, all := &table{bucket: b, cluster: "c"}, map[point]int{}
	must(t, x.load(t.Context()))
	for _, f := range x.files {
		rows, err := parquet.Read[row](bytes.NewReader(b.Objects()[f.name]), f.bytes)
		must(t, err)
		if len(rows) != int(f.rows) || !slices.IsSortedFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(a.Metric, b.Metric), cmp.Compare(a.Device, b.Device)) }) {
			t.Fatalf("%+v has %d rows, or they are not sorted", f, len(rows))
		}
		for _, r := range rows {
			if time.UnixMicro(r.Time).UTC().Format(time.DateOnly) != date(f.day) {
				t.Fatalf("%s has %+v", f.name, r)
			}
			ls := labels.NewBuilder(labels.FromMap(r.Labels)).Set("__name__", r.Metric).Set("device_id", r.Device).Labels()
			all[point{ls.String(), series.Sample{T: r.Time / 1000, V: r.Value}}]++
		}
	}
	return all, x.files
}

// Random writes and deletes reach the table. It stays readable when any upload fails.
func TestTableFollowsTheStore(t *testing.T) {
	s, m, b := mirrored(t)
	ctx, rng, want := t.Context(), rand.New(rand.NewPCG(1, 1)), map[point]int{}
	sometime := func() int64 { return fixture.Start + rng.Int64N(10)*dayMs/2 - rng.Int64N(2) }
	for round := range 12 {
		var batch series.Batch
		for range rng.IntN(600) {
			ls := labels.NewBuilder(labels.FromStrings("__name__", fmt.Sprint("m", rng.IntN(2))))
			for _, name := range []string{"area", "device_id", "instance"} {
				if rng.IntN(3) > 0 {
					ls.Set(name, fmt.Sprint("ü|(", rng.IntN(200)))
				}
			}
			at := sometime()
			sample := series.Sample{T: at, V: float64(at%1009) / 7}
			add(&batch, ls.Labels(), sample)
			want[point{ls.Labels().String(), sample}] = 1
		}
		must(t, s.Append(ctx, &batch))
		if from := sometime(); round%4 == 1 {
			_, err := s.Delete(ctx, from, from+2*dayMs, labels.MustNewMatcher(labels.MatchRegexp, "__name__", ".+"))
			must(t, err)
			maps.DeleteFunc(want, func(p point, _ int) bool { return from <= p.T && p.T <= from+2*dayMs })
		}
		b.uploads, b.refused = 0, round+1
		if err := m.update(ctx, b); (err != nil) != (b.uploads >= b.refused) {
			t.Fatalf("round %d: %v", round, err)
		}
		content(t, b)
		b.refused = 0
		must(t, m.update(ctx, b))
		if got, _ := content(t, b); !maps.Equal(got, want) {
			t.Fatalf("round %d: the table has %d samples, want %d", round, len(got), len(want))
		}
	}

	must(t, b.Upload(ctx, "data/of-somebody-else.parquet", strings.NewReader("x")))
	b.uploads, m.cluster.Now = 0, func() time.Time { return time.Now().Add(2 * grace) }
	must(t, errors.Join(s.Flush(ctx), s.CompactAll(ctx), m.update(ctx, b)))
	if _, files := content(t, b); b.uploads != 1 || len(b.Objects()) != len(files)+5 {
		t.Errorf("without a change, there are %d uploads, and %d objects for %d files", b.uploads, len(b.Objects()), len(files))
	}
	m.cluster.ID = func() string { return "another" }
	if err := m.update(ctx, b); !errors.Is(err, errForeign) {
		t.Errorf("another cluster gets %v", err)
	}
}

// A large day has several files. A day of stale markers has an empty one.
func TestLargeAndEmptyDays(t *testing.T) {
	s, m, b := mirrored(t)
	samples := make([]series.Sample, groupRows+10_000)
	for i := range samples {
		samples[i] = series.Sample{T: fixture.Start + int64(i)*100, V: float64(i)}
	}
	var batch series.Batch
	add(&batch, labels.FromStrings("__name__", "m", "a", "1", "b", "2", "c", "3"), samples...)
	add(&batch, labels.FromStrings("__name__", "gone"), series.Sample{T: fixture.Start - 1, V: math.Float64frombits(value.StaleNaN)})
	must(t, errors.Join(s.Append(t.Context(), &batch), m.update(t.Context(), b), m.update(t.Context(), b)))
	if got, files := content(t, b); len(got) != len(samples) || len(files) != 3 || b.Objects()[versionName(2)] != nil {
		t.Errorf("%d samples in %+v", len(got), files)
	}
}
