package compare

import (
	"context"
	"slices"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/workload"
	"github.com/minitrue/minitrue/remote/remotewrite"
)

// The metrics that expressions and panels ask for.
const (
	temperature = "temperature"
	humidity    = "humidity"
	energy      = "energy_wh_total"
)

// fleet is some metrics of many devices. It remembers how far they were written.
type fleet struct {
	shape   workload.Shape
	batches []*workload.Batch
	series  int
}

// newFleet returns a fleet that reports from start on, at an interval. Both are in ms.
func newFleet(devices int, start, interval int64, metrics ...string) (*fleet, error) {
	all := workload.Metrics()
	f := &fleet{shape: workload.Shape{Series: devices * len(all), Samples: 1 << 23, Start: start, Interval: interval, Seed: seed, Values: workload.Walk}}
	var numbers []int
	for i := range f.shape.Series {
		if slices.Contains(metrics, all[i%len(all)]) {
			numbers = append(numbers, i)
		}
	}
	f.series = len(numbers)
	for part := range slices.Chunk(numbers, bench.PerRequest) {
		batch, err := f.shape.BatchOf(remotewrite.V1, part)
		if err != nil {
			return nil, err
		}
		f.batches = append(f.batches, batch)
	}
	return f, nil
}

// now returns the time (ms) of the last samples that were written.
func (f *fleet) now() int64 { return f.shape.Time(f.batches[0].Step() - 1) }

// advance writes the samples of the next span of time, and makes them visible.
func (b *benchmark) advance(ctx context.Context, f *fleet, span time.Duration) error {
	const together = 60 // steps; no connection gets further ahead
	steps := int(span.Milliseconds() / f.shape.Interval)
	_, err := b.write(ctx, "history", int64(steps*f.series), func(l *bench.Loader) (sum bench.LoadReport, err error) {
		for ; steps > 0 && err == nil; steps -= together {
			var r bench.LoadReport
			r, err = l.Write(ctx, f.batches, min(together, steps), 10)
			sum.Add(r)
		}
		return sum, err
	})
	if err != nil {
		return err
	}
	return b.show(ctx)
}

// show makes the samples that were just written visible.
func (b *benchmark) show(ctx context.Context) error {
	if b.server.Show == nil {
		return nil
	}
	return b.server.Show(ctx, b.url)
}
