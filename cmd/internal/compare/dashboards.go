package compare

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
)

const (
	users   = 10
	refresh = 5 * time.Second
)

// dashboards lets users watch the last hour while the devices report. Then other sensors write as
// fast as the server takes their samples: first alone, then beside the users.
func dashboards(ctx context.Context, b *benchmark) error {
	devices, span := b.o.Sizes.Series/50, b.o.Sizes.Watch
	shown, err := newFleet(devices, b.now-(time.Hour+3*span).Milliseconds(), interval, temperature, humidity, energy)
	if err != nil {
		return err
	}
	if err := b.advance(ctx, shown, time.Hour); err != nil {
		return err
	}
	others, err := newFleet(devices, shown.now(), 1, "pressure", "co2_ppm", "pm25", "power_watts")
	if err != nil {
		return err
	}
	if err := b.watch(ctx, shown, "dashboards.calm", "a panel of 20, 10 users"); err != nil {
		return err
	}
	alone, err := b.feed(ctx, others, 0)
	if err != nil {
		return err
	}
	var beside float64
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) { beside, err = b.feed(ctx, others, 0); return err })
	g.Go(func() error { return b.watch(ctx, shown, "dashboards.busy", "a panel beside ingest at full speed") })
	if err := g.Wait(); err != nil {
		return err
	}
	b.record(report.Figure{ID: "dashboards.rate", Name: "samples a second beside the users", Unit: report.Count, More: true}, math.Round(beside))
	b.record(report.Figure{ID: "dashboards.ingest", Name: "the same over the speed without users", Unit: report.Times, More: true, Goal: &report.Goal{Limit: 0.9}}, beside/alone)
	return nil
}

// feed writes a step of a fleet after each pause, until the users stop. It returns the samples a
// second.
func (b *benchmark) feed(ctx context.Context, f *fleet, pause time.Duration) (float64, error) {
	l, err := bench.NewLoader(bench.LoadOptions{URL: b.url})
	if err != nil {
		return 0, err
	}
	defer l.Close()
	var sum bench.LoadReport
	err = b.every(ctx, 0, pause, func() error {
		r, err := l.Write(ctx, f.batches, 1, 1)
		sum.Add(r)
		return err
	})
	return sum.SamplesPerSecond, err
}

// every calls do after a delay and then at an interval, until the users stop. A late call delays
// the next one.
func (b *benchmark) every(ctx context.Context, delay, interval time.Duration, do func() error) error {
	began := time.Now()
	for ; delay < b.o.Sizes.Watch; delay = max(delay+interval, time.Since(began)) {
		if err := throttle.Sleep(ctx, delay-time.Since(began)); err != nil {
			return err
		}
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// watch records how long panels take. Each user asks for them one after the other.
func (b *benchmark) watch(ctx context.Context, f *fleet, id, name string) error {
	began, now := time.Now(), f.now()
	took := make([][]time.Duration, users)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { _, err := b.feed(ctx, f, interval*time.Millisecond); return err })
	for user := range users {
		client := bench.NewClient(b.url)
		defer client.Close()
		g.Go(func() error {
			return b.every(ctx, refresh*time.Duration(user)/users, refresh, func() error {
				end := now + time.Since(began).Milliseconds()
				for _, text := range panels() {
					t, err := client.Time(ctx, bench.Range(text, text, end-time.Hour.Milliseconds(), end, 15*time.Second))
					if err != nil {
						return err
					}
					took[user] = append(took[user], t)
				}
				return nil
			})
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	all := slices.Concat(took...)
	latency := bench.Summarize(all)
	b.record(report.Figure{ID: id, Name: name + ", median", Unit: report.Millis}, latency.Median)
	b.record(report.Figure{ID: id + ".p99", Name: name + ", p99", Unit: report.Millis, Goal: report.AtMostOf(0.5, server.VictoriaMetrics)}, latency.P99)
	b.record(report.Figure{ID: id + ".panels", Name: "panels that were answered", Unit: report.Count, More: true}, float64(len(all)))
	return nil
}
