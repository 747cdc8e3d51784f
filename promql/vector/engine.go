package vector

import (
	"context"
	"errors"
	"log/slog"
	"sort"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/selection"
)

// Source has the samples. It must be the same storage as the Queryable of the queries.
type Source interface {
	Scan(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (selection.Selection, error)
}

// Options are the options of an engine. The zero value is usable.
type Options struct {
	MaxSamples int           // limit for the points of a query; 0 means 50,000,000
	Timeout    time.Duration // of a query; 0 means 2m
	// Aggregates on the nodes that have the series; nil: this node reads all series.
	Scatter    Scatter
	Logger     *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil means that the metrics are not exported
}

// Engine evaluates the expressions that this package knows, and leaves the rest to Prometheus's
// engine.
type Engine struct {
	*prom.Engine
	evaluator
	o         Options
	queries   *prometheus.CounterVec
	scattered *prometheus.CounterVec
}

// New returns an engine over source. The caller remains responsible for closing the engine below.
func New(below *prom.Engine, source Source, o Options) *Engine {
	if o.MaxSamples == 0 {
		o.MaxSamples = 50_000_000
	}
	if o.Timeout == 0 {
		o.Timeout = 2 * time.Minute
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	e := &Engine{Engine: below, evaluator: evaluator{source: source, log: o.Logger}, o: o}
	e.queries = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "minitrue_promql_evaluations_total",
		Help: "PromQL queries by evaluator: the vectorised path, Prometheus's engine, or both.",
	}, []string{"by"})
	e.scattered = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "minitrue_promql_scattered_aggregations_total",
		Help: "Aggregations over series of other nodes, by outcome: those nodes aggregated all series (pushed) or some (partly), or this node read all of them (read).",
	}, []string{"outcome"})
	if o.Registerer != nil {
		o.Registerer.MustRegister(e.queries, e.scattered)
	}
	return e
}

// NewInstantQuery returns a query for one time.
func (e *Engine) NewInstantQuery(ctx context.Context, q storage.Queryable, o prom.QueryOpts, text string, at time.Time) (prom.Query, error) {
	s := &splice{below: q}
	below, err := e.Engine.NewInstantQuery(ctx, s, o, text, at)
	return e.query(below, s, o), err
}

// NewRangeQuery returns a query for several times.
func (e *Engine) NewRangeQuery(ctx context.Context, q storage.Queryable, o prom.QueryOpts, text string, start, end time.Time, step time.Duration) (prom.Query, error) {
	s := &splice{below: q}
	below, err := e.Engine.NewRangeQuery(ctx, s, o, text, start, end, step)
	return e.query(below, s, o), err
}

func (e *Engine) query(below prom.Query, s *splice, o prom.QueryOpts) prom.Query {
	if below == nil || o != nil && (o.EnablePerStepStats() || o.UseStartTimestamps() != nil && *o.UseStartTimestamps()) {
		return below
	}
	return &query{Query: below, e: e, splice: s, cancel: func() {}}
}

// query is a query for Prometheus's engine. Some of its subtrees are evaluated before the engine
// runs.
type query struct {
	prom.Query
	e      *Engine
	splice *splice
	cancel func()
}

// Cancel ends Exec.
func (q *query) Cancel() {
	q.cancel()
	q.Query.Cancel()
}

// Exec evaluates the query.
func (q *query) Exec(ctx context.Context) *prom.Result {
	stmt, ok := q.Statement().(*parser.EvalStmt)
	var st steps
	if ok {
		st, ok = stepsOf(stmt)
	}
	if !ok {
		return q.leave(ctx)
	}
	ctx, q.cancel = context.WithTimeout(ctx, q.e.o.Timeout)
	defer q.cancel()
	s := q.splice
	st.ranks, st.current = q.e.o.Scatter != nil, pace.Follows(ctx)
	s.find(st, stmt)
	if len(s.places) == 0 {
		return q.leave(ctx)
	}
	res := q.fill(ctx, st, stmt)
	switch {
	case res != nil:
		return res
	case len(s.answers) == 0:
		return q.leave(ctx)
	}
	q.e.queries.WithLabelValues("both").Inc()
	return q.Query.Exec(ctx)
}

func (q *query) leave(ctx context.Context) *prom.Result {
	q.e.queries.WithLabelValues("engine").Inc()
	return q.Query.Exec(ctx)
}

// fill evaluates the subtrees while it holds a slot. A nil result means that the engine must do the
// rest.
func (q *query) fill(ctx context.Context, st steps, stmt *parser.EvalStmt) *prom.Result {
	done, err := q.e.AcquireQuerySlot(ctx, q.String())
	if err != nil {
		return &prom.Result{Err: err}
	}
	defer done()
	b := &pointBudget{max: int64(q.e.o.MaxSamples)}
	for _, pl := range q.splice.places {
		if res := q.place(ctx, pl, st, stmt, b); res != nil {
			return res
		}
	}
	return nil
}

// place evaluates one subtree. Its result means the same as that of fill.
func (q *query) place(ctx context.Context, pl place, st steps, stmt *parser.EvalStmt, b *pointBudget) *prom.Result {
	held := b.points.Load()
	a, err := q.e.evaluate(ctx, pl.plan, b)
	b.points.Store(held + a.points()) // memory for partial results is free again
	switch {
	case errors.Is(err, errTogether):
		for _, in := range pl.in {
			if res := q.place(ctx, in, st, stmt, b); res != nil {
				return res
			}
		}
	case errors.Is(err, errUnfit):
	case err != nil:
		return &prom.Result{Err: asEngine(ctx, err)}
	case pl.plan.expr == stmt.Expr:
		q.e.queries.WithLabelValues("vector").Inc()
		return a.result(st, stmt)
	default:
		q.splice.put(pl, a)
	}
	return nil
}

// asEngine returns an error in the form that Prometheus's engine uses.
func asEngine(ctx context.Context, err error) error {
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return prom.ErrQueryCanceled("expression evaluation")
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return prom.ErrQueryTimeout("expression evaluation")
	}
	return err
}

// result returns the answer to a whole statement.
func (a *answer) result(st steps, stmt *parser.EvalStmt) *prom.Result {
	if stmt.Interval != 0 || !stmt.Start.Equal(stmt.End) {
		sort.Sort(a.matrix)
		return &prom.Result{Value: a.matrix, Warnings: a.notes}
	}
	v := make(prom.Vector, len(a.matrix))
	for i, s := range a.matrix {
		v[i] = prom.Sample{Metric: s.Metric, F: s.Floats[0].F, T: st.start}
	}
	return &prom.Result{Value: v, Warnings: a.notes}
}
