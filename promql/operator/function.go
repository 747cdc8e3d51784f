package operator

import (
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/minitrue/minitrue/promql/kernel"
)

// call is [For] for a function.
func call(c *parser.Call) (Func, []*parser.Expr) {
	var operands []*parser.Expr
	for i, arg := range c.Args {
		if arg.Type() == parser.ValueTypeVector {
			operands = append(operands, &c.Args[i])
		}
	}
	switch c.Func.Name {
	case "time":
		return generate(kernel.Seconds), nil
	case "pi":
		return generate(func(int64) float64 { return math.Pi }), nil
	case "vector":
		return same, []*parser.Expr{&c.Args[0]}
	case "scalar":
		return scalar, operands
	case "absent", "absent_over_time":
		return absent(c)
	case "info", "timestamp", "start_timestamp":
		return nil, nil // they look at the selectors in their arguments
	case "label_replace":
		return labelReplace(c), operands
	case "label_join":
		return labelJoin(c), operands
	case "sort", "sort_desc", "sort_by_label", "sort_by_label_desc":
		return sorting(c), operands
	}
	if len(operands) == 1 {
		if args, ok := Numbers(c.Args[1:]...); ok {
			return pointwise(formula(c.Func.Name, args)), operands
		}
	}
	return nil, operands
}

// pointwise returns the operator that changes each value by f. It returns nil for nil.
func pointwise(f func(float64) float64) Func {
	if f == nil {
		return nil
	}
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		m, err := e.DropNames(in[0])
		if err != nil {
			return nil, err
		}
		return e.Rewrite(m, func(_ int, points []prom.FPoint) []prom.FPoint {
			for i := range points {
				points[i].F = f(points[i].F)
			}
			return points
		})
	}
}

// formula returns a function of one value, or nil. args are its further arguments.
func formula(name string, args []float64) func(float64) float64 {
	switch name {
	case "clamp":
		return clamp(args[0], args[1])
	case "clamp_min":
		return clamp(args[0], math.Inf(1))
	case "clamp_max":
		return clamp(math.Inf(-1), args[0])
	case "round":
		scale := 1 / append(args, 1)[0]
		return func(x float64) float64 { return math.Floor(x*scale+0.5) / scale }
	}
	if part := dates[name]; part != nil {
		return func(x float64) float64 { return float64(part(time.Unix(int64(x), 0).UTC())) }
	}
	return formulas[name]
}

func clamp(low, high float64) func(float64) float64 {
	if !(low <= high) {
		return nil
	}
	if math.IsInf(low, 1) || math.IsInf(high, -1) {
		return nil // such a bound replaces even NaN
	}
	return func(x float64) float64 { return max(low, min(high, x)) }
}

var formulas = map[string]func(float64) float64{
	"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
	"exp": math.Exp, "ln": math.Log, "log2": math.Log2, "log10": math.Log10,
	"sin": math.Sin, "asin": math.Asin, "sinh": math.Sinh, "asinh": math.Asinh,
	"cos": math.Cos, "acos": math.Acos, "cosh": math.Cosh, "acosh": math.Acosh,
	"tan": math.Tan, "atan": math.Atan, "tanh": math.Tanh, "atanh": math.Atanh,
	"rad": func(x float64) float64 { return x * (math.Pi / 180) },
	"deg": func(x float64) float64 { return x * (180 / math.Pi) },
	"sgn": func(x float64) float64 {
		if math.Abs(x) > 0 {
			return math.Copysign(1, x)
		}
		return x
	},
}

var dates = map[string]func(time.Time) int{
	"minute": time.Time.Minute, "hour": time.Time.Hour, "year": time.Time.Year,
	"day_of_month": time.Time.Day, "day_of_year": time.Time.YearDay,
	"day_of_week":   func(t time.Time) int { return int(t.Weekday()) },
	"month":         func(t time.Time) int { return int(t.Month()) },
	"days_in_month": func(t time.Time) int { return time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day() },
}

// sorting only warns: series of several steps have no order. The engine sorts a single step.
func sorting(c *parser.Call) Func {
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		if e.Steps == 1 {
			return nil, ErrUnfit
		}
		e.Notes.Add(annotations.NewSortInRangeQueryWarning(c.PositionRange()))
		return in[0], nil
	}
}

// scalar has the value of the only point at each step, or NaN.
func scalar(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
	out, seen := e.fill(func(int64) float64 { return math.NaN() }), make([]bool, e.Steps)
	for _, s := range in[0] {
		for i, p := range s.Floats {
			k := e.step(s.Floats, i)
			if seen[k] {
				p.F = math.NaN()
			}
			out[k], seen[k] = p, true
		}
	}
	return prom.Matrix{{Floats: out}}, nil
}

// absent is [For] for absent and absent_over_time. The operand of a selector is group(…), so nobody
// keeps the points of its series.
func absent(c *parser.Call) (Func, []*parser.Expr) {
	operand := &c.Args[0]
	var ls labels.Labels
	var group parser.Expr
	switch arg := c.Args[0].(type) {
	case *parser.VectorSelector:
		ls, operand, group = fixedLabels(arg), &group, &parser.AggregateExpr{Op: parser.GROUP, Expr: arg}
	case *parser.MatrixSelector:
		present := &parser.Call{Func: parser.Functions["present_over_time"], Args: c.Args}
		ls, operand, group = fixedLabels(arg.VectorSelector.(*parser.VectorSelector)), &group, &parser.AggregateExpr{Op: parser.GROUP, Expr: present}
	case *parser.SubqueryExpr:
		return nil, nil
	}
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		ones := prom.Matrix{{Metric: ls, Floats: e.fill(func(int64) float64 { return 1 })}}
		return e.filter(ones, in[0], newGrouping(nil, true), false)
	}, []*parser.Expr{operand}
}
