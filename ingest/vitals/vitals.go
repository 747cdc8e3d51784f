package vitals

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/ingest/inbox"
	"github.com/minitrue/minitrue/shard"
)

// Appender stores batches, such as [ingest.Door].
type Appender interface {
	Append(ctx context.Context, b *series.Batch) error
}

// Options of a recorder.
type Options struct {
	Devices   func() []inbox.Device // nil means none
	Label     string                // of devices; "" means device_id
	View      func() *shard.View    // nil: there are no other nodes
	Node      string                // name of this node
	Dir       string                // folder of the data
	BackupDue func() time.Time      // nil or the zero time: the node makes no backups
	Logger    *slog.Logger          // nil discards
}

// Recorder stores vitals.
type Recorder struct {
	to    Appender
	o     Options
	began time.Time
	up    map[string]time.Time // when a node was last up, by id; only Run uses it
}

// New returns a recorder that appends to an appender.
func New(to Appender, o Options) *Recorder {
	o.Label = cmp.Or(o.Label, "device_id")
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Recorder{to: to, o: o, began: time.Now(), up: map[string]time.Time{}}
}

// patience is the time after a start in which devices and other nodes may come back, too.
const patience = 5 * time.Minute

// Run stores vitals each full minute until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	next := time.Now().Add(patience).Truncate(time.Minute)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Until(next)):
		}
		if err := r.to.Append(ctx, r.batch(next)); err != nil && ctx.Err() == nil {
			r.o.Logger.Warn("cannot store how devices and nodes are, trying again in a minute", "err", err)
		}
		next = time.Now().Truncate(time.Minute).Add(time.Minute)
	}
}

func (r *Recorder) batch(at time.Time) *series.Batch {
	b := &series.Batch{}
	add := func(metric, label, name string, v float64) {
		key := series.AppendKey(nil, labels.FromStrings(model.MetricNameLabel, metric, label, name))
		b.Series = append(b.Series, series.Entry{Key: key, First: len(b.Samples), Count: 1})
		b.Samples = append(b.Samples, series.Sample{T: at.UnixMilli(), V: v})
	}
	if r.o.Devices != nil {
		for _, d := range r.o.Devices() {
			add("device_last_seen_seconds", r.o.Label, d.ID, float64(d.Last.UnixMilli())/1000)
			add("device_pause_seconds", r.o.Label, d.ID, d.Pause.Seconds())
		}
	}
	if r.o.View != nil {
		v := r.o.View()
		for i, m := range v.Members {
			if m.Up || i == v.Self {
				r.up[m.ID] = at
			} else if r.up[m.ID].IsZero() {
				r.up[m.ID] = r.began
			}
			add("minitrue_node_last_up_seconds", "node", m.DisplayName(), float64(r.up[m.ID].Unix()))
		}
	}
	if free, size, err := disk.Room(r.o.Dir); err == nil { // not every system tells
		add("minitrue_disk_free_bytes", "node", r.o.Node, float64(free))
		add("minitrue_disk_size_bytes", "node", r.o.Node, float64(size))
	}
	if r.o.BackupDue != nil && !r.o.BackupDue().IsZero() {
		add("minitrue_backup_due_seconds", "node", r.o.Node, float64(r.o.BackupDue().Unix()))
	}
	return b
}
