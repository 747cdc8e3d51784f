package compare

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/answer"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
	"github.com/minitrue/minitrue/cmd/internal/workload"
)

const (
	askings      = 5   // of each expression; the median counts
	mostCompared = 400 // series; larger answers are not kept to be compared
)

// language asks every expression about so many series: first in merged blocks, then in memory.
func language(series int) func(context.Context, *benchmark) error {
	return func(ctx context.Context, b *benchmark) error {
		history := 24 * time.Hour
		if series > 1000 {
			history = 2 * time.Hour
		}
		f, err := newFleet(series, b.now-(history+time.Hour).Milliseconds(), interval, temperature, humidity, energy)
		if err != nil {
			return err
		}
		if err := b.advance(ctx, f, history); err != nil {
			return err
		}
		if err := b.merge(ctx); err != nil {
			return err
		}
		if err := b.askLanguage(ctx, series, "blocks", f.now(), history); err != nil {
			return err
		}
		if err := b.advance(ctx, f, time.Hour); err != nil {
			return err
		}
		return b.askLanguage(ctx, series, "memory", f.now(), time.Hour)
	}
}

// askLanguage times every expression over windows in the span before end (ms). All servers get the
// same windows.
func (b *benchmark) askLanguage(ctx context.Context, series int, where string, end int64, span time.Duration) error {
	client := bench.NewClient(b.url)
	defer client.Close()
	for row, text := range expressions() {
		r := rand.New(rand.NewPCG(uint64(end), uint64(row)))
		figure := report.Figure{ID: fmt.Sprintf("language.%d.%s.%d", series, where, row), Unit: report.Millis, Goal: report.AtMostOf(1, server.VictoriaMetrics),
			Name: fmt.Sprintf("`%s`, %s series in %s", text, report.Group(int64(series)), where)}
		body, _, err := client.Ask(ctx, newQuestion(r, text, end, span))
		if err != nil && b.server.Name != server.MiniTrue && strings.Contains(err.Error(), "status 422") {
			b.report.Note("%s refuses `%s`", b.server.Title, text)
			continue
		}
		if err == nil && series <= mostCompared {
			err = b.keep(figure.Name, body)
		}
		took := make([]time.Duration, askings)
		for i := 0; i < askings && err == nil; i++ {
			took[i], err = client.Time(ctx, newQuestion(r, text, end, span))
		}
		if err != nil {
			return err
		}
		b.record(figure, bench.Summarize(took).Median)
	}
	return nil
}

// keep keeps an answer to be compared. MetricsQL defines most functions otherwise, and each server
// chooses its own series among equal ones for topk, bottomk and limitk.
func (b *benchmark) keep(name string, body []byte) error {
	if b.server.Name == server.VictoriaMetrics || strings.Contains(name, "k(") {
		return nil
	}
	a, err := answer.Parse(body)
	b.answers.add(b.server.Name, name, 0, "", a)
	return err
}

// newQuestion returns a range query over a random window, without ten random buildings. The window
// takes a twelfth to a half of the span before end (ms).
func newQuestion(r *rand.Rand, text string, end int64, span time.Duration) bench.Question {
	var without []string
	for _, n := range r.Perm(workload.Buildings)[:10] {
		without = append(without, workload.Building(n))
	}
	subset := fmt.Sprintf("{building!~%q}", strings.Join(without, "|"))
	query := strings.NewReplacer("$T", temperature+subset, "$H", humidity+subset, "$E", energy+subset).Replace(text)
	seconds := int64(span.Seconds())
	length := seconds/12 + r.Int64N(seconds*5/12)
	end -= 1000 * r.Int64N(seconds-length-600) // ranges reach back less than ten minutes
	step := time.Duration(max(15, length/(30+r.Int64N(210)))) * time.Second
	return bench.Range(text, query, end-1000*length, end, step)
}

// summarizeLanguage adds the geometric mean of MiniTrue's times over those of VictoriaMetrics, and
// notes the rows where MiniTrue is slower.
func summarizeLanguage(r *report.Report) {
	var logs, rows, slower float64
	for _, f := range r.Figures {
		ours, theirs := f.Values[server.MiniTrue], f.Values[server.VictoriaMetrics]
		if !strings.HasPrefix(f.ID, "language.") || ours == 0 || theirs == 0 {
			continue
		}
		logs, rows = logs+math.Log(ours/theirs), rows+1
		if ours > theirs {
			slower++
			r.Note("MiniTrue takes %.2f times as long as VictoriaMetrics for %s", ours/theirs, f.Name)
		}
	}
	if rows > 0 {
		r.Record(report.Figure{ID: "language.mean", Name: fmt.Sprintf("time over that of VictoriaMetrics, geometric mean of %.0f rows", rows), Unit: report.Times, Goal: report.AtMost(0.5)}, server.MiniTrue, math.Exp(logs/rows))
		r.Record(report.Figure{ID: "language.slower", Name: "rows where MiniTrue is slower", Unit: report.Count, Goal: report.AtMost(0)}, server.MiniTrue, slower)
	}
}
