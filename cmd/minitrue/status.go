package main

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/cmd/internal/doctor"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/version"
	"github.com/minitrue/minitrue/promql"
)

// tsdbStatus returns the state of the store in Prometheus's format.
func (g *graph) tsdbStatus(limit int) promql.TSDBStatus {
	s := g.store.Status(limit)
	stats := func(cs []view.Count) []promql.Stat {
		out := make([]promql.Stat, len(cs))
		for i, c := range cs {
			out[i] = promql.Stat{Name: c.Name, Value: uint64(c.Value)}
		}
		return out
	}
	return promql.TSDBStatus{
		HeadStats:                   promql.HeadStats{NumSeries: uint64(s.AllSeries), NumLabelPairs: s.LabelPairs, ChunkCount: s.Chunks, MinTime: s.MinTime, MaxTime: s.MaxTime},
		SeriesCountByMetricName:     stats(s.SeriesByMetric),
		LabelValueCountByLabelName:  stats(s.ValuesByLabel),
		MemoryInBytesByLabelName:    stats(s.BytesByLabel),
		SeriesCountByLabelValuePair: stats(s.SeriesByPair),
		ActiveOnly:                  s.ActiveOnly,
		Quarantine:                  s.Quarantine,
	}
}

// blocks describes the store's blocks with Prometheus's fields, oldest first. In Prometheus the end
// time is exclusive, and levels start at 1.
func (g *graph) blocks() []promql.Block {
	metas := g.store.Blocks()
	all := make([]promql.Block, 0, len(metas))
	for _, m := range metas {
		sources := m.Parents
		if len(sources) == 0 {
			sources = []ulid.ULID{m.ULID}
		}
		all = append(all, promql.Block{
			ULID: m.ULID, Version: m.Version, MinTime: m.MinTime, MaxTime: m.MaxTime + 1,
			Stats:      promql.BlockStats{Samples: m.Samples, Series: m.Series, Chunks: m.Chunks},
			Compaction: promql.BlockCompaction{Level: m.Level + 1, Sources: sources},
		})
	}
	slices.SortFunc(all, func(a, b promql.Block) int {
		return cmp.Or(cmp.Compare(a.MinTime, b.MinTime), a.ULID.Compare(b.ULID))
	})
	return all
}

// facts describes this node for minitruectl doctor.
func (g *graph) facts(f *flags, metrics prometheus.Gatherer) doctor.Facts {
	status := g.store.Status(50)
	facts := doctor.Facts{
		Node: f.NodeID, Version: version.Number(), Quarantine: len(status.Quarantine), Observer: !f.ingests(),
		Loopback: loopback(f.Listen) && !f.mqttReachable(), Open: f.AllowAnonymous, Broker: login.Hide(f.Broker),
		DeviceLabel: f.DeviceLabel, LabelValues: map[string]int{}, Gauges: map[string]float64{},
	}
	facts.DataDir, _ = filepath.Abs(f.DataDir)
	facts.DiskFree, facts.DiskSize, _ = disk.Room(f.DataDir)
	if g.broker != nil {
		facts.MQTT = slices.DeleteFunc([]string{f.MQTTListen, f.MQTTTLSListen}, func(a string) bool { return a == "none" || strings.HasSuffix(a, ":0") })
	}
	if g.backups != nil {
		facts.Backup = new(g.backups.Status())
	}
	for _, label := range status.ValuesByLabel {
		facts.LabelValues[label.Name] = label.Value
	}
	families, _ := metrics.Gather() // after an error, it still returns the others
	for _, family := range families {
		for _, m := range family.Metric {
			if m.Gauge != nil && math.Abs(m.Gauge.GetValue()) <= math.MaxFloat64 {
				facts.Gauges[family.GetName()] += m.Gauge.GetValue()
			}
		}
	}
	return facts
}
