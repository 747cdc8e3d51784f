package vector

import (
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/timestamp"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/parser/posrange"

	"github.com/minitrue/minitrue/promql/kernel"
	"github.com/minitrue/minitrue/promql/operator"
)

// fn is the function that turns a window into a value.
type fn int

const (
	fnSelect fn = iota // the last sample, unless it is a stale marker
	fnRate
	fnIncrease
	fnDelta
	fnSum
	fnCount
	fnAvg
	fnMin
	fnMax
	fnLast
	fnPresent
	fnKernel // a function of package kernel
	fnFirst  // the same, but it keeps the metric name
)

var functions = map[string]fn{
	"rate": fnRate, "increase": fnIncrease, "delta": fnDelta,
	"sum_over_time": fnSum, "count_over_time": fnCount, "avg_over_time": fnAvg, "min_over_time": fnMin,
	"max_over_time": fnMax, "last_over_time": fnLast, "present_over_time": fnPresent,
}

// drops reports whether a function drops the metric name.
func (f fn) drops() bool { return !f.lasts() && f != fnFirst }

// lasts reports whether a function uses only the last sample.
func (f fn) lasts() bool { return f == fnSelect || f == fnLast }

// ends reports whether a function uses the first and the last sample.
func (f fn) ends() bool { return f == fnRate || f == fnIncrease || f == fnDelta }

// rises reports whether a function is for counters.
func (f fn) rises() bool { return f == fnRate || f == fnIncrease }

// counts reports whether a function needs the number of samples.
func (f fn) counts() bool { return f.ends() || f == fnAvg || f == fnCount }

// plan is a subtree of a query that this package evaluates. It does not refer to the store, so it
// can be sent to other nodes.
type plan struct {
	expr     parser.Expr
	grid     grid
	margin   margin
	out      int64 // time of the first point; the others follow at intervals of grid.step
	fn       fn
	name     string               // of the function; "" for a selector
	args     []float64            // its arguments that are numbers
	kernel   kernel.Kernel        // for fnKernel and fnFirst
	offset   int64                // from the end of a window to the time of its point, ms; only for a kernel
	subquery *parser.SubqueryExpr // stands in the place of matchers; may be nil
	matchers []*labels.Matcher
	window   float64                // length of the range in seconds
	arg      posrange.PositionRange // position of the function's argument, for annotations

	agg     parser.ItemType // 0: no aggregation
	k       int             // for topk and bottomk
	by      []string        // sorted
	without bool

	coarsest int64 // resolution of the whole plan, if this is a part of its steps
	current  bool  // repeat readings while they are current; see package pace
	times    bool  // the value of a reading is its time
}

// resolution returns the longest buckets (ms) that may stand for samples that are no longer kept.
// Buckets must fit into steps and windows. A single point of a selector allows none.
func (p *plan) resolution() int64 {
	switch {
	case p.coarsest > 0:
		return p.coarsest
	case p.fn == fnSelect && p.grid.n == 1:
		return 0
	case p.fn == fnSelect:
		return p.grid.step
	case p.grid.n == 1:
		return p.grid.back
	}
	return min(p.grid.step, p.grid.back)
}

// margin is how much longer (ms) the range of a subquery is than its steps. The engine selects
// series in all of it. That decides which blocks take part, and so the order of the series.
type margin struct{ before, after int64 }

// steps are the times at which a statement is evaluated.
type steps struct {
	start, step int64 // ms
	n           int
	margin      margin
	lookback    time.Duration
	ranks       bool            // also plan topk and bottomk
	current     bool            // selectors see readings while they are current
	times       *labels.Matcher // see pace.Mark
}

func stepsOf(s *parser.EvalStmt) (steps, bool) {
	st := steps{start: timestamp.FromTime(s.Start), step: 1, n: 1, lookback: s.LookbackDelta}
	if s.Start.Equal(s.End) && s.Interval == 0 {
		return st, true
	}
	if st.step = s.Interval.Milliseconds(); st.step <= 0 {
		return st, false
	}
	n := (timestamp.FromTime(s.End)-st.start)/st.step + 1
	st.n = int(n)
	return st, n > 0 && n < 1<<31
}

// planOf plans an expression. ok is false when this package does not know the expression. A fixed
// expression has the same value at all steps, so st must have one step.
func (st steps) planOf(e parser.Expr, fixed bool) (p *plan, ok bool) {
	p = &plan{expr: e, out: st.start, margin: st.margin, grid: grid{start: st.start, step: st.step, n: st.n}}
	e = unwrap(e)
	if a, isAgg := e.(*parser.AggregateExpr); isAgg {
		switch a.Op {
		case parser.SUM, parser.COUNT, parser.AVG, parser.MIN, parser.MAX, parser.GROUP:
		case parser.TOPK, parser.BOTTOMK:
			if p.k = constant(a.Param); !st.ranks || p.k < 1 || p.k > mostK {
				return nil, false
			}
		default:
			return nil, false
		}
		p.agg, p.without = a.Op, a.Without
		p.by = slices.Clone(a.Grouping)
		if a.Without {
			p.by = append(p.by, model.MetricNameLabel, model.MetricTypeLabel, model.MetricUnitLabel)
		}
		slices.Sort(p.by)
		p.by = slices.Compact(p.by)
		e = unwrap(a.Expr)
	}
	vs, back, ok := st.function(p, e)
	if !ok || (vs.Timestamp != nil) != fixed || p.subquery != nil && (fixed || p.agg != 0) {
		return nil, false
	}
	if back%time.Millisecond != 0 || vs.OriginalOffset%time.Millisecond != 0 {
		return nil, false // the engine adds some of these before it cuts off fractions of a ms
	}
	if vs.Anchored || vs.Smoothed {
		if !p.fn.ends() || st.lookback <= 0 || st.lookback%time.Millisecond != 0 {
			return nil, false
		}
		if p.grid.behind = st.lookback.Milliseconds(); vs.Smoothed {
			p.grid.ahead = p.grid.behind
		}
	}
	if fixed {
		p.grid.start = *vs.Timestamp
	}
	p.grid.start -= vs.OriginalOffset.Milliseconds()
	p.grid.back = back.Milliseconds()
	p.matchers = vs.LabelMatchers
	p.current = st.current && p.fn == fnSelect
	if n := len(p.matchers) - 1; n >= 0 && p.matchers[n] == st.times {
		p.matchers, p.times = p.matchers[:n], true
	}
	if p.kernel.Value != nil {
		p.offset = p.out - p.grid.start
	}
	return p, p.grid.back > 0
}

// constant returns the number in an expression, without its fraction. It returns 0 if there is no
// number, or if it is too large.
func constant(e parser.Expr) int {
	n, ok := unwrap(e).(*parser.NumberLiteral)
	if !ok || !(n.Val >= 1 && n.Val < 1<<31) {
		return 0
	}
	return int(n.Val)
}

// function plans the expression below the aggregation.
func (st steps) function(p *plan, e parser.Expr) (vs *parser.VectorSelector, back time.Duration, ok bool) {
	switch e := e.(type) {
	case *parser.VectorSelector:
		return e, st.lookback, true
	case *parser.Call:
		i := slices.IndexFunc(e.Args, func(arg parser.Expr) bool { return arg.Type() == parser.ValueTypeMatrix })
		if i < 0 {
			break
		}
		if args, ok := operator.Numbers(slices.Concat(e.Args[:i], e.Args[i+1:])...); !ok || !p.call(e.Func.Name, args) {
			break
		}
		switch arg := e.Args[i].(type) {
		case *parser.MatrixSelector:
			p.arg, p.window = arg.PositionRange(), arg.Range.Seconds()
			vs, ok = arg.VectorSelector.(*parser.VectorSelector)
			return vs, arg.Range, ok
		case *parser.SubqueryExpr:
			p.subquery, p.window = arg, arg.Range.Seconds()
			return &parser.VectorSelector{OriginalOffset: arg.OriginalOffset, Timestamp: arg.Timestamp}, arg.Range, arg.Step >= time.Millisecond
		}
	}
	return nil, 0, false
}

// call sets the function of a plan. It reports whether the function is known with these arguments.
func (p *plan) call(name string, args []float64) (ok bool) {
	p.name, p.args = name, args
	if p.fn, ok = functions[name]; ok {
		return true
	}
	if p.fn = fnKernel; name == "first_over_time" {
		p.fn = fnFirst
	}
	p.kernel, ok = kernel.Lookup(name, args)
	return ok
}

func unwrap(e parser.Expr) parser.Expr {
	for {
		p, ok := e.(*parser.ParenExpr)
		if !ok {
			return e
		}
		e = p.Expr
	}
}
