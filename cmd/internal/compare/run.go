package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/report"
	"github.com/minitrue/minitrue/cmd/internal/server"
)

// load is what one server gets before it is measured in one or more scenarios.
type load struct {
	name    string
	figures []string // of [Scenarios], for which it is
	run     func(ctx context.Context, b *benchmark) error
	only    string // the server that alone can do it
}

func (o *Options) loads() []load {
	all := []load{
		{name: "ingest", figures: []string{"ingest", "queries", "start"}, run: ingest},
		{name: "million", figures: []string{"million", "start"}, run: million},
		{name: "week", figures: []string{"week", "start"}, run: week},
		{name: "month", figures: []string{"start"}, run: month},
		{name: "real", figures: []string{"real"}, run: realSeries},
		{name: "churn", figures: []string{"churn"}, run: churn},
		{name: "mqtt", figures: []string{"mqtt"}, run: messages, only: server.MiniTrue},
	}
	for _, n := range o.Sizes.Language {
		all = append(all, load{name: fmt.Sprint("language-", n), figures: []string{"language"}, run: language(n)})
	}
	all = append(all, load{name: "dashboards", figures: []string{"dashboards"}, run: dashboards})
	for _, n := range o.Sizes.Many {
		all = append(all, load{name: fmt.Sprint("many-", n), figures: []string{"many"}, run: many(n)})
	}
	var wanted []load
	for _, l := range all {
		if o.wants(l.figures...) && (l.name != "real" || o.SeriesDir != "") {
			wanted = append(wanted, l)
		}
	}
	return wanted
}

// Run runs every wanted scenario on every server, one after the other. A scenario in which a server
// fails is reported and does not keep the others from theirs; the error is for what makes going on
// useless.
func Run(ctx context.Context, o Options) (*report.Report, error) {
	if err := o.check(); err != nil {
		return nil, fmt.Errorf("compare: %w", err)
	}
	r := &report.Report{Command: "compare", Date: time.Now(), Machine: report.Machine(), Versions: map[string]string{}, Sizes: o.Sizes, Servers: o.Servers}
	for _, v := range o.Servers {
		r.Versions[v.Name] = v.Version(v.Exe)
	}
	r.Note("every server ran alone, with GOMAXPROCS=%d and a folder of its own; VictoriaMetrics with -search.disableCache, "+
		"so that no answer comes from a cache of results", o.Procs)
	for _, l := range o.loads() {
		asked := answers{}
		now := time.Now().Add(-time.Minute).Truncate(time.Minute)
		for _, v := range o.Servers {
			if l.only != "" && l.only != v.Name {
				continue
			}
			err := runBenchmark(ctx, &benchmark{o: &o, server: v, load: l, report: r, answers: asked, now: now.UnixMilli()})
			if ctx.Err() != nil {
				return r, context.Cause(ctx)
			}
			if err != nil {
				r.Failures = append(r.Failures, fmt.Sprintf("%s, %s: %v", l.name, v.Title, err))
				o.Log("%s, %s: %v", l.name, v.Title, err)
			}
		}
		asked.compare(r, l.name)
	}
	summarizeLanguage(r)
	return r, nil
}

// runBenchmark gives a server its turn and leaves nothing behind.
func runBenchmark(ctx context.Context, b *benchmark) (err error) {
	if b.dir, err = server.Folder(b.o.Dir, b.load.name+"-"+b.server.Name); err != nil {
		return err
	}
	if !b.o.Keep {
		defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	}
	ctx, b.cancel = context.WithCancelCause(ctx)
	defer b.cancel(nil)
	b.logf("starts")
	began := time.Now()
	err = b.begin(ctx)
	if err == nil {
		err = b.load.run(ctx, b)
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // the death of the server, not what it caused
	}
	if b.program != nil {
		if stopErr := b.program.Stop(); err == nil {
			err = stopErr
		}
	}
	b.logf("has ended after %v", time.Since(began).Round(100*time.Millisecond))
	return err
}
