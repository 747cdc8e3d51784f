package operator

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"
	"github.com/prometheus/prometheus/util/annotations"
)

// ErrUnfit means that Prometheus's engine must evaluate an expression. Its operands are unchanged.
var ErrUnfit = errors.New("left to the engine")

// Eval is the evaluation of one expression.
type Eval struct {
	Context     context.Context // ends it; it may have a lease of package budget
	Start, Step int64           // ms
	Steps       int
	Notes       annotations.Annotations // operators add to them
}

// Func computes an expression from its operands. It may reuse their memory.
type Func func(e *Eval, in []prom.Matrix) (prom.Matrix, error)

// For returns the operator of an expression, and the places of its operands. The operator is nil
// if the engine must do the work. The caller may still evaluate the operands for the engine.
func For(expr parser.Expr) (Func, []*parser.Expr) {
	switch n := expr.(type) {
	case *parser.NumberLiteral:
		return generate(func(int64) float64 { return n.Val }), nil
	case *parser.ParenExpr:
		return same, []*parser.Expr{&n.Expr}
	case *parser.UnaryExpr:
		if n.Op != parser.SUB {
			return same, []*parser.Expr{&n.Expr}
		}
		return pointwise(func(x float64) float64 { return -x }), []*parser.Expr{&n.Expr}
	case *parser.BinaryExpr:
		return binary(n), []*parser.Expr{&n.LHS, &n.RHS}
	case *parser.AggregateExpr:
		return aggregation(n), []*parser.Expr{&n.Expr}
	case *parser.Call:
		return call(n)
	}
	return nil, nil
}

// Numbers returns the values of expressions. ok is false unless all are literal numbers.
func Numbers(exprs ...parser.Expr) (v []float64, ok bool) {
	for _, e := range exprs {
		n, ok := e.(*parser.NumberLiteral)
		if !ok {
			return nil, false
		}
		v = append(v, n.Val)
	}
	return v, true
}

func same(_ *Eval, in []prom.Matrix) (prom.Matrix, error) { return in[0], nil }

func (e *Eval) time(step int) int64 { return e.Start + int64(step)*e.Step }

// step returns the step of point i of a series.
func (e *Eval) step(points []prom.FPoint, i int) int {
	if len(points) == e.Steps {
		return i
	}
	return int((points[i].T - e.Start) / e.Step)
}

// fill returns a point for each step.
func (e *Eval) fill(value func(t int64) float64) []prom.FPoint {
	points := make([]prom.FPoint, e.Steps)
	for i := range points {
		points[i] = prom.FPoint{T: e.time(i), F: value(e.time(i))}
	}
	return points
}

// generate returns the operator of a scalar that depends only on the time (ms).
func generate(value func(t int64) float64) Func {
	return func(e *Eval, _ []prom.Matrix) (prom.Matrix, error) { return prom.Matrix{{Floats: e.fill(value)}}, nil }
}

// Repeat repeats the only point of each series at all steps.
func (e *Eval) Repeat(m prom.Matrix) (prom.Matrix, error) {
	return e.Rewrite(m, func(_ int, one []prom.FPoint) []prom.FPoint {
		return e.fill(func(int64) float64 { return one[0].F })
	})
}

// Rewrite replaces the points of each series, and removes the series that have none left.
func (e *Eval) Rewrite(m prom.Matrix, change func(i int, points []prom.FPoint) []prom.FPoint) (prom.Matrix, error) {
	for i := range m {
		if err := e.Context.Err(); err != nil {
			return nil, err
		}
		m[i].Floats = change(i, m[i].Floats)
	}
	return slices.DeleteFunc(m, func(s prom.Series) bool { return len(s.Floats) == 0 }), nil
}

// relabel returns the series with other labels. It is unfit if two of them become equal.
func (e *Eval) relabel(m prom.Matrix, change func(i int, ls labels.Labels) labels.Labels) (prom.Matrix, error) {
	out, changed := slices.Clone(m), false
	for i := range out {
		if err := e.Context.Err(); err != nil {
			return nil, err
		}
		out[i].Metric = change(i, m[i].Metric)
		changed = changed || !labels.Equal(out[i].Metric, m[i].Metric)
	}
	if changed && out.ContainsSameLabelset() {
		return nil, ErrUnfit
	}
	return out, nil
}

// DropNames returns the series without the name, type and unit of their metric. It is unfit if two
// of them become equal.
func (e *Eval) DropNames(m prom.Matrix) (prom.Matrix, error) {
	return e.relabel(m, func(_ int, ls labels.Labels) labels.Labels { return ls.DropReserved(schema.IsMetadataLabel) })
}
