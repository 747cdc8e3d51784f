package store

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/chunk/wal"
)

// Options are the options of a store. The zero value is ready for use.
type Options struct {
	WAL           wal.Options
	Compact       compact.Options
	FS            disk.FS                // nil means disk.OS
	MemtableBytes int64                  // size of a full memtable; 0 means 80 MiB
	MemtableMost  int64                  // with many series a memtable may grow to this size; 0 means MemtableBytes
	CacheBytes    int64                  // for decompressed parts of blocks; 0 means 64 MiB
	Reserve       int64                  // bytes of disk kept for deletes on a full disk, at most 1/20 of the disk; 0 means none
	CompactShare  float64                // share of one core for merges; 0 means 0.5
	FlushShare    float64                // least share of one core for a flush; 0 means 0.1
	FlushAge      time.Duration          // maximum age of a memtable; 0 means 2 h
	Retention     time.Duration          // how long samples are kept; 0 means for ever
	RetentionSize int64                  // maximum size of all blocks; 0 means no limit
	Downsample    []retention.Resolution // from fine to coarse; nil means none
	Rules         []retention.Rule       // exceptions from Retention; see Store.Retain
	Packs         *pack.Reader           // reads samples that have moved to a bucket; nil means no bucket
	Limits        series.Limits
	MaxSeries     int    // maximum number of active series; 0 means no limit
	SeriesBytes   int64  // maximum memory for the labels of active series; 0 means no limit
	DeviceLabel   string // the label that decides the partition; "" means device_id
	Node          string // name in the cluster: replicas with different names flush at different times; "" means no replicas
	Exemplars     int    // maximum number; 0 means 100,000, less than 0 none
	Metadata      int    // maximum number of metric families with metadata; 0 means 100,000
	TextBytes     int    // maximum memory for exemplars, and as much for metadata; 0 means 64 MiB

	Now        func() time.Time      // nil means time.Now
	Logger     *slog.Logger          // nil means no logs
	Registerer prometheus.Registerer // nil means no metrics

	limiter throttle.Limiter // clock of throttled work, for tests
}

func (o Options) withDefaults() Options {
	if o.FS == nil {
		o.FS = disk.OS
	}
	if o.WAL.FS == nil {
		o.WAL.FS = o.FS
	}
	if o.MemtableBytes == 0 {
		o.MemtableBytes = 80 << 20
	}
	if o.CompactShare == 0 {
		o.CompactShare = 0.5
	}
	if o.FlushShare == 0 {
		o.FlushShare = 0.1
	}
	if o.FlushAge == 0 {
		o.FlushAge = 2 * time.Hour
	}
	if o.DeviceLabel == "" {
		o.DeviceLabel = "device_id"
	}
	if o.Exemplars == 0 {
		o.Exemplars = 100_000
	}
	if o.Metadata == 0 {
		o.Metadata = 100_000
	}
	if o.TextBytes == 0 {
		o.TextBytes = 64 << 20
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.WAL.Logger == nil {
		o.WAL.Logger = o.Logger
	}
	if o.WAL.Registerer == nil {
		o.WAL.Registerer = o.Registerer
	}
	return o
}
