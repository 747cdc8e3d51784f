package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/stats"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/promql/cost"
)

// build creates the query of a request.
type build func(ctx context.Context, q storage.Queryable, o prom.QueryOpts, query string) (prom.Query, error)

func (a *API) query(r *http.Request) (reply, error) {
	limit, err := limitParam(r)
	if err != nil {
		return reply{}, err
	}
	at, err := timeParam(r, "time", a.o.Now())
	if err == nil {
		err = checkEngineTime("time", at)
	}
	if err != nil {
		return reply{}, err
	}
	return a.run(r, limit, func(ctx context.Context, q storage.Queryable, o prom.QueryOpts, query string) (prom.Query, error) {
		return a.engineFor(query).NewInstantQuery(ctx, q, o, query, at)
	})
}

func (a *API) queryRange(r *http.Request) (reply, error) {
	limit, err := limitParam(r)
	if err != nil {
		return reply{}, err
	}
	start, end, step, err := rangeParams(r)
	if err != nil {
		return reply{}, err
	}
	return a.run(r, limit, func(ctx context.Context, q storage.Queryable, o prom.QueryOpts, query string) (prom.Query, error) {
		return a.engineFor(query).NewRangeQuery(ctx, q, o, query, start, end, step)
	})
}

// engineFor returns the engine for a query. An accelerating engine drops metric names at once. With
// DelayedNames it is used only where this makes no difference.
func (a *API) engineFor(query string) prom.QueryEngine {
	if !a.o.DelayedNames || a.own == nil {
		return a.engine
	}
	expr, err := a.parser.ParseExpr(query)
	if err != nil || strings.Contains(query, model.MetricNameLabel) {
		return a.own
	}
	for _, ms := range parser.ExtractSelectors(expr) {
		if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name == model.MetricNameLabel && m.Type == labels.MatchEqual }) {
			return a.own
		}
	}
	return a.engine
}

func rangeParams(r *http.Request) (start, end time.Time, step time.Duration, err error) {
	fail := func(name string, err error) (time.Time, time.Time, time.Duration, error) {
		return time.Time{}, time.Time{}, 0, badParam(name, err)
	}
	if start, err = parseTime(r.Form.Get("start")); err != nil {
		return fail("start", err)
	}
	if end, err = parseTime(r.Form.Get("end")); err != nil {
		return fail("end", err)
	}
	if err := cmp.Or(checkEngineTime("start", start), checkEngineTime("end", end)); err != nil {
		return time.Time{}, time.Time{}, 0, err
	}
	if end.Before(start) {
		return fail("end", errors.New("end timestamp must not be before start time"))
	}
	if step, err = parseDuration(r.Form.Get("step")); err != nil {
		return fail("step", err)
	}
	switch {
	case step <= 0:
		return fail("step", errors.New("zero or negative query resolution step widths are not accepted. Try a positive integer"))
	case step < time.Millisecond:
		return fail("step", errors.New("the step is under a millisecond, the resolution of timestamps"))
	}
	// end.Sub(start) would saturate at 292 years and allow too many points.
	if ms := float64(end.UnixMilli() - start.UnixMilli()); ms >= (maxPoints+1)*float64(step)/float64(time.Millisecond) {
		err := errors.New("exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)")
		return time.Time{}, time.Time{}, 0, badData(err)
	}
	return start, end, step, nil
}

// run builds a query, executes it and replies with its result.
func (a *API) run(r *http.Request, limit int, build build) (reply, error) {
	timeout, err := a.timeoutParam(r)
	if err != nil {
		return reply{}, err
	}
	lookback, err := lookbackParam(r)
	if err != nil {
		return reply{}, err
	}
	text := r.Form.Get("query")
	if err := cost.Text(text); err != nil {
		return reply{}, badParam("query", err)
	}
	resolution, err := resolutionParam(r)
	if err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(series.AllowResolution(r.Context(), resolution), timeout)
	defer cancel()
	o := prom.NewPrometheusQueryOpts(r.Form.Get("stats") == "all", lookback, nil)
	source := a.source(ctx, lookback)
	q, err := build(ctx, source, o, text)
	if err != nil {
		return reply{}, unbuilt(err)
	}
	rep := reply{query: text, done: q.Close}
	res := a.exec(ctx, source, q)
	if res.Err != nil {
		return rep, res.Err
	}
	value, cut := truncate(res.Value, limit)
	rep.annotations.Merge(res.Warnings)
	if cut {
		rep.annotations.Add(errTruncated)
	}
	var st stats.QueryStats
	switch s := r.Form.Get("stats"); s {
	default:
		rep.annotations.Add(fmt.Errorf("value %q for parameter \"stats\" is deprecated and will be rejected in the next major release, use \"true\" or \"all\"", s))
		fallthrough
	case "true", "all":
		st = stats.NewQueryStats(q.Stats())
	case "":
	}
	rep.data = func(e *encoder) { e.queryData(value, st) }
	return rep, nil
}

// resolutionParam reads max_source_resolution, a parameter that Thanos has too. It limits the
// length (ms) of buckets that may replace samples that are gone. Without it, or with auto, there is
// no limit.
func resolutionParam(r *http.Request) (int64, error) {
	s := r.Form.Get("max_source_resolution")
	if s == "" || s == "auto" {
		return series.AnyResolution, nil
	}
	d, err := parseDuration(s)
	if err == nil && d < 0 {
		err = errors.New("it is negative")
	}
	if err != nil {
		return 0, badParam("max_source_resolution", err)
	}
	return d.Milliseconds(), nil
}

// lookbackParam reads lookback_delta; 0 means the engine's default.
func lookbackParam(r *http.Request) (time.Duration, error) {
	s := r.Form.Get("lookback_delta")
	if s == "" {
		return 0, nil
	}
	d, err := parseDuration(s)
	if err != nil {
		return 0, badData(fmt.Errorf("error parsing lookback delta duration: %w", err))
	}
	return d, nil
}

// truncate keeps the first limit series of a result; 0 means all.
func truncate(v parser.Value, limit int) (parser.Value, bool) {
	switch v := v.(type) {
	case prom.Vector:
		if limit > 0 && len(v) > limit {
			return v[:limit], true
		}
	case prom.Matrix:
		if limit > 0 && len(v) > limit {
			return v[:limit], true
		}
	}
	return v, false
}

func (a *API) formatQuery(r *http.Request) (reply, error) {
	expr, err := a.parseExpr(r)
	if err == nil {
		err = cost.Format(expr, r.Form.Get("query"))
	}
	if err != nil {
		return reply{}, badParam("query", err)
	}
	text := expr.Pretty(0)
	return reply{data: func(e *encoder) { e.string(text) }}, nil
}

func (a *API) parseQuery(r *http.Request) (reply, error) {
	expr, err := a.parseExpr(r)
	if err != nil {
		return reply{}, badParam("query", err)
	}
	return jsonReply(tree(expr))
}
