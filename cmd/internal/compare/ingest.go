package compare

import (
	"context"
	"fmt"

	"github.com/minitrue/minitrue/cmd/internal/answer"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
	"github.com/minitrue/minitrue/cmd/internal/table"
	"github.com/minitrue/minitrue/cmd/internal/workload"
	"github.com/minitrue/minitrue/remote/remotewrite"
)

const (
	interval = 10_000 // ms
	seed     = 1
)

// ingest is many devices that are all there from the beginning: what writing, keeping and asking
// them costs.
func ingest(ctx context.Context, b *benchmark) error {
	z := b.o.Sizes
	s, w, err := b.scrape(ctx, "ingest", z.Series, z.Samples)
	if err != nil {
		return err
	}
	if err := b.merge(ctx); err != nil {
		return err
	}
	apparent, allocated, err := b.disk(w.Samples)
	if err != nil {
		return err
	}
	if b.o.wants("ingest") {
		size := fmt.Sprintf("%s series × %d", report.Group(int64(s.Series)), s.Samples)
		b.record(report.Figure{ID: "ingest.cpu", Name: "server CPU a million samples, " + size, Unit: report.Seconds, Goal: report.AtMostOf(0.65, server.VictoriaMetrics)}, w.Cost.CPUPerM)
		b.record(report.Figure{ID: "ingest.rss", Name: "resident after that", Unit: report.MiB}, table.Mebi(w.Cost.RSS))
		b.record(report.Figure{ID: "ingest.peak", Name: "highest resident", Unit: report.MiB}, table.Mebi(w.Cost.PeakRSS))
		b.record(report.Figure{ID: "ingest.disk", Name: "disk a sample after merging, all files, by length", Unit: report.Bytes, Goal: report.AtMost(0.6)}, apparent)
		b.record(report.Figure{ID: "ingest.allocated", Name: "the same, by allocated blocks", Unit: report.Bytes}, allocated)
	}
	if err := b.readBack(ctx, s, some(20, s.Series-10)); err != nil {
		return err
	}
	if b.o.wants("queries") {
		if err := b.askAll(ctx, s); err != nil {
			return err
		}
	}
	if b.o.wants("start") {
		return b.starts(ctx, "ingest", "the data of ingest")
	}
	return nil
}

// goals and known differences of the questions about them, by their ids.
var (
	questionGoals = map[string]*report.Goal{
		"one": report.AtMostOf(1, server.VictoriaMetrics), "avg_over_time": report.AtMostOf(0.25, server.VictoriaMetrics), "max_over_time": report.AtMostOf(0.25, server.VictoriaMetrics),
		"avg_by": report.AtMostOf(0.8, server.VictoriaMetrics), "rate": report.AtMostOf(1, server.VictoriaMetrics),
		"label_values": report.AtMostOf(1, server.VictoriaMetrics), "series": report.AtMostOf(1, server.VictoriaMetrics),
	}
	questionUnlike = map[string]string{
		"rate": "MetricsQL's rate divides by the time between the samples that it takes, one before the window among them, and does not extrapolate",
	}
)

// ends are the ends of the ranges that are asked about: no two are equal, so that no answer is
// known already.
func ends(s workload.Shape) func(n int) int64 {
	return func(n int) int64 { return s.End() - int64(n)*1000 }
}

func (b *benchmark) askAll(ctx context.Context, s workload.Shape) error {
	end := ends(s)
	for i, q := range bench.Questions(s.Series, s.End()) {
		err := b.ask(ctx, query{
			figure: report.Figure{ID: "queries." + q.ID, Name: q.Name, Unit: report.Millis, Goal: questionGoals[q.ID]},
			unlike: questionUnlike[q.ID],
			at:     func(n int) bench.Question { return bench.Questions(s.Series, end(n))[i] },
		})
		if err != nil {
			return err
		}
	}
	if b.server.Name != server.MiniTrue {
		return nil
	}
	return b.askAggregates(ctx, s)
}

// askAggregates asks POST /query, whose answers are held against what was written.
func (b *benchmark) askAggregates(ctx context.Context, s workload.Shape) error {
	end := ends(s)
	for i, q := range bench.Aggregates(s.End()) {
		check := func(n int, body []byte) error {
			mean, count := answer.Mean(s, []int{0}, end(n)-hour, end(n))
			return answer.CheckQuery(body, mean, count)
		}
		if i > 0 { // the whole history
			mean, count := answer.Mean(s, workload.RoomSeries(), s.Start, s.End())
			check = func(_ int, body []byte) error { return answer.CheckQuery(body, mean, count) }
		}
		err := b.ask(ctx, query{
			figure: report.Figure{ID: fmt.Sprintf("queries.query_%d", i), Name: q.Name, Unit: report.Millis},
			at:     func(n int) bench.Question { return bench.Aggregates(end(n))[i] },
			check:  check,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

const hour = 3_600_000 // ms

// starts measures how long the server takes until it is ready again, after it was stopped and after
// it was killed.
func (b *benchmark) starts(ctx context.Context, id, what string) error {
	stopped, err := b.restart(ctx, b.stop)
	if err != nil {
		return err
	}
	b.record(report.Figure{ID: "start." + id + ".stop", Name: "ready after a stop, " + what, Unit: report.Seconds, Goal: report.AtMost(2)}, stopped.Seconds())
	killed, err := b.restart(ctx, b.kill)
	if err != nil {
		return err
	}
	b.record(report.Figure{ID: "start." + id + ".kill", Name: "ready after kill -9, " + what, Unit: report.Seconds, Goal: report.AtMost(10)}, killed.Seconds())
	return nil
}

// scrape writes series one step at a time, as a scraper would. Their last sample is at b.now.
func (b *benchmark) scrape(ctx context.Context, name string, series, samples int) (workload.Shape, written, error) {
	s := workload.Shape{Series: series, Samples: samples, Interval: interval, Seed: seed, Values: workload.Walk}
	s.Start = b.now - int64(s.Samples-1)*s.Interval
	batches, err := s.Batches(remotewrite.V1, 0, s.Series, bench.PerRequest)
	if err != nil {
		return s, written{}, err
	}
	w, err := b.write(ctx, name, s.Total(), func(l *bench.Loader) (bench.LoadReport, error) {
		return l.Write(ctx, batches, s.Samples, 1)
	})
	return s, w, err
}
