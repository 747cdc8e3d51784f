package promql

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/series"
)

// source is the storage as one query sees it.
type source struct {
	*timed
	metered *metered
	follows bool // selectors follow the pace of each series
}

// source returns the storage for a query. lookback is 0 unless the query sets one.
func (a *API) source(ctx context.Context, lookback time.Duration) source {
	m := &metered{Queryable: a.o.Queryable, memory: budget.From(ctx)}
	return source{newTimed(m), m, a.o.Pace && lookback == 0}
}

// exec runs a query that was built on a source. Clients and rules both come here.
func (a *API) exec(ctx context.Context, from source, q prom.Query) *prom.Result {
	if s, ok := q.Statement().(*parser.EvalStmt); ok {
		if err := a.estimate(from.metered, s); err != nil {
			return &prom.Result{Err: err}
		}
		if from.follows {
			from.replace(&s.Expr)
			ctx = pace.Mark(pace.Follow(ctx), from.marker)
		}
	}
	return q.Exec(ctx)
}

// Evaluate evaluates an instant query for this program itself, such as a rule. It has the same
// limits as those of clients. A scalar becomes a series without labels.
func (a *API) Evaluate(ctx context.Context, query string, at time.Time) (prom.Vector, error) {
	ctx, cancel := context.WithTimeout(series.AllowResolution(ctx, series.AnyResolution), a.o.Timeout)
	defer cancel()
	if a.o.Memory != nil {
		var done func()
		ctx, done = a.o.Memory.Begin(ctx)
		defer done()
	}
	source := a.source(ctx, 0)
	q, err := a.engineFor(query).NewInstantQuery(ctx, source, nil, query, at)
	if err != nil {
		return nil, err
	}
	defer q.Close()
	res := a.exec(ctx, source, q)
	if res.Err != nil {
		return nil, budget.Cause(ctx, res.Err)
	}
	switch v := res.Value.(type) {
	case prom.Vector:
		return v, nil
	case prom.Scalar:
		return prom.Vector{{T: v.T, F: v.V, Metric: labels.EmptyLabels()}}, nil
	}
	return nil, fmt.Errorf("%s is a %s, and not a vector or a scalar", query, res.Value.Type())
}
