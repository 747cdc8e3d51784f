package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/storage"
	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/bucket"
)

const (
	firstDay = -100_000         // in 1696
	settle   = 10 * time.Minute // after midnight, for samples that are on their way
)

// Config is the section table in the file of --config.
type Config struct {
	bucket.Place `yaml:",inline"`
	// Time between two looks for new and changed days; default 1h.
	Every model.Duration `yaml:"every,omitempty"`
}

// Cluster is the source of a table. Ranges of time are [from, to) in ms.
type Cluster struct {
	storage.Queryable
	ID       func() string
	Leads    func() bool // reports whether this node writes the table now
	Digest   func(ctx context.Context, from, to int64) (series.Digest, error)
	Expiring func(from, to int64) bool // reports whether a retention ends within the range

	DeviceLabel string
	Scratch     string // path of a temporary file
	FileBytes   int64  // approximate size of a data file; 0 means 128 MiB
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
	Now         func() time.Time // nil means time.Now
}

// Mirror keeps a table equal to a cluster.
type Mirror struct {
	config  Config
	cluster Cluster
	failing prometheus.Gauge
}

// NewMirror returns a mirror that Run starts.
func NewMirror(config Config, c Cluster) *Mirror {
	if c.FileBytes = cmp.Or(c.FileBytes, 128<<20); c.Now == nil {
		c.Now = time.Now
	}
	return &Mirror{config, c, promauto.With(c.Registerer).NewGauge(prometheus.GaugeOpts{
		Name: "minitrue_table_failing", Help: "Whether the last update of the Iceberg table by this node has failed.",
	})}
}

// Run updates the table until ctx ends, whenever this node leads.
func (m *Mirror) Run(ctx context.Context) error {
	every := cmp.Or(time.Duration(m.config.Every), time.Hour)
	// At its start, a node has not heard the others yet, and would think that it leads.
	for pause := min(every, 10*time.Second); throttle.Sleep(ctx, pause) == nil; pause = every {
		if !m.cluster.Leads() {
			m.failing.Set(0)
			continue
		}
		b, err := m.config.Open()
		if err == nil {
			err = errors.Join(m.update(ctx, b), b.Close())
		}
		if m.failing.Set(0); err != nil && ctx.Err() == nil {
			m.failing.Set(1)
			m.cluster.Logger.Error("cannot update the table; it stays readable, and the node tries again", "table", m.config.URI(), "err", err)
		}
	}
	return nil
}

// update writes the complete days that differ. Long work is committed every ten minutes.
func (m *Mirror) update(ctx context.Context, b objstore.Bucket) error {
	t, now := &table{bucket: b, uri: m.config.URI(), cluster: m.cluster.ID()}, m.cluster.Now
	if err := t.load(ctx); err != nil {
		return err
	}
	committed, changed := now(), t.number == 0
	var failed error // one bad day must not hold up the others
	err := m.compare(ctx, t, firstDay, now().Add(-settle).UnixMilli()/dayMs, func(day int64, digest series.Digest) error {
		if err := m.writeDay(ctx, t, day, digest); err != nil {
			failed = fmt.Errorf("write %s: %w", date(day), err)
			return ctx.Err()
		}
		if changed = true; now().Sub(committed) < 10*time.Minute {
			return nil
		}
		committed, changed = now(), false
		return t.commit(ctx, committed)
	})
	if changed {
		err = errors.Join(err, t.commit(ctx, now()))
	}
	if err != nil {
		return err
	}
	return errors.Join(failed, t.tidy(ctx, now()))
}

// compare calls differs for each of the days [from, to) that the cluster has in another form.
func (m *Mirror) compare(ctx context.Context, t *table, from, to int64, differs func(day int64, digest series.Digest) error) error {
	digest, err := m.cluster.Digest(ctx, from*dayMs, to*dayMs)
	switch old, middle := t.digest(from, to), from+(to-from)/2; {
	case err != nil || digest == old:
		return err
	case to-from > 1:
		if err := m.compare(ctx, t, middle, to, differs); err != nil { // new days first
			return err
		}
		return m.compare(ctx, t, from, middle, differs)
	case !old.IsZero() && m.cluster.Expiring(from*dayMs, to*dayMs):
		return nil // it would be written twelve times while it expires
	}
	return differs(from, digest)
}

// writeDay replaces a day. The digest is from before the read, so a sample that comes meanwhile
// makes the day differ again.
func (m *Mirror) writeDay(ctx context.Context, t *table, day int64, digest series.Digest) error {
	w := dayWriter{Cluster: m.cluster, table: t, day: day, digest: digest}
	// A day may seem empty because a node has not read its bucket yet. The read fails then.
	if err := w.write(ctx); err != nil {
		return err
	}
	t.replace(day, w.files)
	m.cluster.Logger.Info("wrote a day to the table", "day", date(day), "files", len(w.files), "native_histograms_left_out", w.histograms)
	return nil
}
