package compare

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
	"github.com/minitrue/minitrue/cmd/internal/table"
	"github.com/minitrue/minitrue/cmd/internal/workload"
)

// many shows what so many series cost: to write, to ask, to restart and to merge.
func many(series int) func(context.Context, *benchmark) error {
	return func(ctx context.Context, b *benchmark) error {
		s, w, err := b.scrape(ctx, "series", series, b.o.Sizes.MillionFirst)
		if err != nil {
			return err
		}
		b.record(manyFigure(s, "cpu", "server CPU a million samples", report.Seconds), w.Cost.CPUPerM)
		b.record(manyFigure(s, "peak", "highest resident while they are written", report.MiB), table.Mebi(w.Cost.PeakRSS))
		b.record(manyFigure(s, "series", "the same for a series", report.Bytes), float64(w.Cost.PeakRSS)/float64(series))
		if err := b.show(ctx); err != nil {
			return err
		}
		if err := b.askMany(ctx, s, "fresh"); err != nil {
			return err
		}
		took, err := b.restart(ctx, b.kill)
		if err != nil {
			return err
		}
		b.record(manyFigure(s, "kill", "ready after kill -9", report.Seconds), took.Seconds())
		began := time.Now()
		if err := b.merge(ctx); err != nil {
			return err
		}
		b.record(manyFigure(s, "merge", "flush and merge", report.Seconds), time.Since(began).Seconds())
		return b.askMany(ctx, s, "merged")
	}
}

func manyFigure(s workload.Shape, id, name string, unit report.Unit) report.Figure {
	return report.Figure{ID: fmt.Sprintf("many.%d.%s", s.Series, id), Name: report.Group(int64(s.Series)) + " series: " + name, Unit: unit}
}

// askMany times instant queries over parts of the series. Each asking is about another metric.
func (b *benchmark) askMany(ctx context.Context, s workload.Shape, state string) error {
	client := bench.NewClient(b.url)
	defer client.Close()
	var rooms []string
	for n := range max(1, s.Series/1_000_000) {
		rooms = append(rooms, workload.Room(n))
	}
	for i, row := range []struct {
		name, query string
		times       int
	}{
		{"sum by (site) of 0.01 %", `sum by (site) ($M{room=~"` + strings.Join(rooms, "|") + `"})`, askings},
		{"sum by (site) of 1 %", `sum by (site) ($M{site="site-3"})`, askings},
		{"sum by (site) of 10 %", "sum by (site) ($M)", askings},
		{"count of all", `count({site=~"site-.+"})`, 1},
	} {
		figure := manyFigure(s, fmt.Sprint(state, i), row.name+", "+state, report.Millis)
		figure.Goal = report.AtMostOf(1, server.VictoriaMetrics)
		var err error
		took := make([]time.Duration, row.times)
		for n := 0; n < len(took) && err == nil; n++ {
			text := strings.ReplaceAll(row.query, "$M", workload.Metrics()[n])
			took[n], err = client.Time(ctx, bench.Instant(text, text, s.End()-int64(n)*1000))
		}
		switch {
		case err == nil:
			b.record(figure, bench.Summarize(took).Median)
		case b.server.Name == server.MiniTrue:
			return err
		default:
			b.report.Note("%s gave no answer for %s: %.200v", b.server.Title, figure.Name, err)
		}
	}
	return nil
}
