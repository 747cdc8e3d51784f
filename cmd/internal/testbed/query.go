package testbed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/answer"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
	"github.com/minitrue/minitrue/cmd/internal/workload"
	"github.com/minitrue/minitrue/remote/remotewrite"
	"github.com/minitrue/minitrue/shard"
)

// askCluster asks three nodes: for what others have, where each has a third of the data; and for
// what it has itself, where all have all and none knows by itself that it misses nothing.
func askCluster(ctx context.Context, t *testbed) error {
	for _, copies := range []int{1, 3} {
		if err := t.begin(ctx, 3, fmt.Sprintf("--replication-factor=%d", copies)); err != nil {
			return err
		}
		if err := t.askCopies(ctx, copies); err != nil {
			return err
		}
		if err := t.end(); err != nil {
			return err
		}
	}
	return nil
}

// askCopies writes 100 sensors for a week to a cluster that keeps so many copies, and asks its
// first node.
func (t *testbed) askCopies(ctx context.Context, copies int) error {
	s := workload.Shape{Series: 1000, Samples: int(t.o.Sizes.Week / time.Second), Interval: 1000, Seed: seed, Values: workload.Walk}
	s.Start = time.Now().Truncate(time.Second).UnixMilli() - int64(s.Samples)*s.Interval // POST /query takes whole seconds
	sensors := workload.RoomSeries()
	batch, err := s.BatchOf(remotewrite.V1, sensors)
	if err != nil {
		return err
	}
	if _, err := t.write(ctx, []*workload.Batch{batch}, s.Samples, bench.PerRequest/len(sensors)); err != nil {
		return err
	}
	if err := t.merge(ctx); err != nil {
		return err
	}
	where := fmt.Sprintf("three nodes, %s", counted(copies, "copy", "copies"))
	if copies == 1 {
		if err := t.askStranger(ctx, s, sensors, where); err != nil {
			return err
		}
	}
	sums := answer.NewSums(s, sensors)
	room := fmt.Sprintf("temperature{room=%q}", workload.Room(0))
	figure := report.Figure{ID: fmt.Sprintf("cluster.week.%d", copies), Name: fmt.Sprintf("POST /query, average over 100 sensors for %s, %s", report.Span(t.o.Sizes.Week), where), Unit: report.Millis, Goal: report.AtMost(30)}
	err = t.ask(ctx, figure, t.nodes[0], func(n int) (bench.Question, func([]byte) error) {
		w := answer.Window{From: s.Start - 1000, To: s.End() - int64(n)*1000} // the end moves, so that no answer is known already
		q := bench.Question{Name: figure.Name, Path: "/query", Body: map[string]any{"matchers": room, "operation": "avg", "start_time": w.From/1000 + 1, "end_time": w.To / 1000}}
		return q, func(body []byte) error {
			mean, count := sums.Mean(w)
			return answer.CheckQuery(body, mean, count)
		}
	})
	if err != nil {
		return err
	}
	figure = report.Figure{ID: figure.ID + ".promql", Name: "the same by PromQL, " + where, Unit: report.Millis}
	return t.ask(ctx, figure, t.nodes[0], func(n int) (bench.Question, func([]byte) error) {
		w := answer.Window{From: s.Start - 1000, To: s.End() - int64(n)*1000}
		q := bench.Instant(figure.Name, fmt.Sprintf("avg(avg_over_time(%s[%ds]))", room, (w.To-w.From)/1000), w.To)
		return q, func(body []byte) error { _, err := answer.Parse(body); return err }
	})
}

// askStranger asks nodes for sensors that others own.
func (t *testbed) askStranger(ctx context.Context, s workload.Shape, sensors []int, where string) error {
	st, err := t.nodes[0].standing(ctx, "")
	if err != nil {
		return err
	}
	var nodes []shard.Node
	for _, n := range st.Nodes {
		nodes = append(nodes, shard.Node{ID: n.ID, State: shard.Active})
	}
	ring, err := shard.NewRing(nodes, 1)
	if err != nil {
		return err
	}
	self := ring.Index(st.Self)
	var foreign []int
	for _, i := range sensors {
		if owners := ring.Owners(shard.Partition(workload.Labels(i), "device_id")); !slices.Contains(owners, uint16(self)) {
			foreign = append(foreign, i)
		}
	}
	if len(foreign) == 0 {
		return fmt.Errorf("the first node owns all %d sensors", len(sensors))
	}
	figure := report.Figure{ID: "cluster.one", Name: "POST /query, one sensor, 1 h, through a node that does not own it, " + where, Unit: report.Millis, Goal: report.AtMost(5)}
	return t.ask(ctx, figure, t.nodes[0], func(n int) (bench.Question, func([]byte) error) {
		i := foreign[n%len(foreign)]
		to := s.End() - int64(n)*1000
		from := to - time.Hour.Milliseconds() + 1000
		q := bench.Question{Name: figure.Name, Path: "/query", Body: map[string]any{"device_id": workload.Device(i), "metric_name": "temperature", "operation": "avg",
			"start_time": from / 1000, "end_time": to / 1000}}
		return q, func(body []byte) error {
			mean, count := answer.Mean(s, []int{i}, from, to)
			return answer.CheckQuery(body, mean, count)
		}
	})
}

// ask asks a node again and again, and holds the first answers against what was written.
func (t *testbed) ask(ctx context.Context, f report.Figure, m *member, at func(n int) (bench.Question, func([]byte) error)) error {
	client := bench.NewClient(m.url)
	defer client.Close()
	var took []time.Duration
	for n, began := 0, time.Now(); n < bench.Compared || !bench.Enough(len(took), time.Since(began), t.o.Sizes.Patience); n++ {
		q, check := at(n)
		body, d, err := client.Ask(ctx, q)
		if err != nil {
			return err
		}
		if n < bench.Compared {
			if err := check(body); err != nil {
				t.report.Disagree("%s: %v", f.Name, err)
			}
			continue
		}
		took = append(took, d)
	}
	latency := bench.Summarize(took)
	t.raw(f.ID, map[string]any{"times": len(took), "latency": latency})
	t.record(f, latency.Median)
	t.report.Tail(f.ID, server.MiniTrue, latency.P99)
	t.logf("%s: median %.2f ms, p99 %.2f ms of %d", f.Name, latency.Median, latency.P99, len(took))
	return nil
}
