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
	"github.com/minitrue/minitrue/promql/cost"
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
	st.ranks, st.current, st.times = q.e.o.Scatter != nil, pace.Follows(ctx), pace.Marker(ctx)
	a, err := q.evaluate(ctx, st, stmt.Expr)
	switch {
	case errors.Is(err, errUnfit):
	case err != nil:
		return &prom.Result{Err: asEngine(ctx, err)}
	case stmt.Expr.Type() == parser.ValueTypeVector:
		q.e.queries.WithLabelValues("vector").Inc()
		return a.result(st, stmt)
	default:
		q.splice.put(&stmt.Expr, a, st)
	}
	return q.leave(ctx)
}

// leave lets Prometheus's engine evaluate the rest.
func (q *query) leave(ctx context.Context) *prom.Result {
	by := "engine"
	if len(q.splice.answers) > 0 {
		by = "both"
	}
	q.e.queries.WithLabelValues(by).Inc()
	return q.Query.Exec(ctx)
}

// evaluate is [tree.evaluate] for the whole query. It holds a slot meanwhile.
func (q *query) evaluate(ctx context.Context, st steps, e parser.Expr) (_ *answer, err error) {
	t := &tree{e: q.e, splice: q.splice, points: &pointBudget{max: int64(q.e.o.MaxSamples)}}
	if t.labels, err = cost.LabelsOf(e); err != nil || !reads(e) {
		return nil, errUnfit
	}
	done, err := q.e.AcquireQuerySlot(ctx, q.String())
	if err != nil {
		return nil, err
	}
	defer done()
	defer rescue(q.e.log, e, &err)
	return t.evaluate(ctx, st, e, false)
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
		if sort.Sort(a.matrix); a.matrix == nil {
			a.matrix = prom.Matrix{}
		}
		return &prom.Result{Value: a.matrix, Warnings: a.notes}
	}
	v := make(prom.Vector, len(a.matrix))
	for i, s := range a.matrix {
		v[i] = prom.Sample{Metric: s.Metric, F: s.Floats[0].F, T: st.start}
	}
	return &prom.Result{Value: v, Warnings: a.notes}
}
