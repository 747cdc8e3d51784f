package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/flow"
)

const (
	dayMs = 24 * 60 * 60 * 1000
	// One read has so many devices of a metric. Other nodes send all of their chunks at once.
	devicesAtOnce = 64
	cpuShare      = 0.5 // of one core
)

// dayWriter writes the data files of a day.
type dayWriter struct {
	Cluster
	table  *table
	day    int64 // since 1970
	digest series.Digest

	querier    storage.Querier
	limiter    throttle.Limiter
	buffer     flow.Buffer
	scratch    disk.File
	rows       *rowWriter
	files      []dataFile // the last one may be open
	histograms int        // left out
}

// write uploads the files. There is at least one, because its name keeps the digest.
func (w *dayWriter) write(ctx context.Context) (err error) {
	if w.querier, err = w.Querier(w.day*dayMs, (w.day+1)*dayMs-1); err != nil {
		return err
	}
	defer w.querier.Close()
	if err := w.begin(); err != nil {
		return err
	}
	defer func() {
		_ = w.scratch.Close() // after an error, it is still open
		_ = os.Remove(w.Scratch)
	}()
	metrics, _, err := w.querier.LabelValues(ctx, model.MetricNameLabel, nil)
	for i := 0; i < len(metrics) && err == nil; i++ {
		err = w.split(ctx, []string{w.DeviceLabel, model.InstanceLabel}, labels.MustNewMatcher(labels.MatchEqual, model.MetricNameLabel, metrics[i]))
	}
	if err != nil {
		return err
	}
	return w.end(ctx)
}

// split reads the matching series in parts, by the values of the first label. The next label splits
// the series without the first one.
func (w *dayWriter) split(ctx context.Context, by []string, ms ...*labels.Matcher) error {
	if len(by) == 0 {
		return w.read(ctx, ms)
	}
	ms = slices.Clip(ms)
	if err := w.split(ctx, by[1:], append(ms, labels.MustNewMatcher(labels.MatchEqual, by[0], ""))...); err != nil {
		return err
	}
	values, _, err := w.querier.LabelValues(ctx, by[0], nil, ms...)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(values, devicesAtOnce) {
		var quoted []string
		for _, v := range some {
			quoted = append(quoted, regexp.QuoteMeta(v))
		}
		m, err := labels.NewMatcher(labels.MatchRegexp, by[0], strings.Join(quoted, "|"))
		if err == nil {
			err = w.read(ctx, append(ms, m))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read adds the matching series, sorted by device. It has a querier of its own, because a querier
// holds its chunks until it is closed.
func (w *dayWriter) read(ctx context.Context, ms []*labels.Matcher) error {
	mint, maxt := w.day*dayMs, (w.day+1)*dayMs-1
	q, err := w.Querier(mint, maxt)
	if err != nil {
		return err
	}
	defer q.Close()
	var all []storage.Series
	set := q.Select(ctx, true, &storage.SelectHints{Start: mint, End: maxt}, ms...)
	for set.Next() {
		all = append(all, set.At())
	}
	slices.SortStableFunc(all, func(a, b storage.Series) int {
		return strings.Compare(a.Labels().Get(w.DeviceLabel), b.Labels().Get(w.DeviceLabel))
	})
	err = set.Err()
	for i := 0; i < len(all) && err == nil; i++ {
		err = w.buffer.Each(all[i].Labels(), nil, all[i].Iterator(nil), mint, maxt, func(r *flow.Run) error { return w.add(ctx, r) })
	}
	return err
}

func (w *dayWriter) add(ctx context.Context, r *flow.Run) error {
	w.limiter.Pause(ctx, cpuShare)
	w.histograms += len(r.Histograms)
	samples := slices.DeleteFunc(r.Floats, func(s series.Sample) bool { return value.IsStaleNaN(s.V) })
	if len(samples) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	if w.rows.Out.Size >= w.FileBytes {
		if err := cmp.Or(w.end(ctx), w.begin()); err != nil {
			return err
		}
	}
	w.files[len(w.files)-1].rows += int64(len(samples))
	return w.rows.add(r.Labels, samples)
}

func (w *dayWriter) begin() error {
	f, err := disk.OS.Create(w.Scratch)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("data/%s/%x-%s.parquet", date(w.day), w.digest.AppendTo(nil), ulid.Make())
	w.scratch, w.files = f, append(w.files, dataFile{name: name, day: w.day})
	w.rows, err = newRowWriter(f, w.DeviceLabel)
	return err
}

// end uploads the open file.
func (w *dayWriter) end(ctx context.Context) error {
	flushed := w.rows.flush()
	meta, err := w.rows.Finish()
	_ = w.scratch.Close() // Finish has synced it
	if err := cmp.Or(flushed, err); err != nil {
		return err
	}
	f, err := os.Open(w.Scratch)
	if err != nil {
		return err
	}
	defer f.Close()
	last := &w.files[len(w.files)-1]
	last.bytes = meta.Size
	return w.table.bucket.Upload(ctx, last.name, f)
}

func date(day int64) string { return time.UnixMilli(day * dayMs).UTC().Format(time.DateOnly) }
