package operator

import (
	"math"
	"slices"
	"strconv"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/promql/kernel"
)

// reducers turn the values of a group at a step into one.
var reducers = map[parser.ItemType]func([]float64) float64{
	parser.SUM: kernel.Sum, parser.AVG: kernel.Mean, parser.MIN: kernel.Min, parser.MAX: kernel.Max, parser.STDVAR: variance,
	parser.STDDEV: func(v []float64) float64 { return math.Sqrt(variance(v)) },
	parser.COUNT:  func(v []float64) float64 { return float64(len(v)) },
	parser.GROUP:  func([]float64) float64 { return 1 },
}

func aggregation(n *parser.AggregateExpr) Func {
	g := newGrouping(n.Grouping, !n.Without)
	if f := reducers[n.Op]; f != nil {
		return reduce(g, f)
	}
	if name, ok := n.Param.(*parser.StringLiteral); ok {
		return countValues(g, name.Val)
	}
	param, ok := n.Param.(*parser.NumberLiteral)
	if !ok {
		return nil
	}
	switch x := param.Val; {
	case n.Op == parser.QUANTILE && 0 <= x && x <= 1:
		return reduce(g, func(v []float64) float64 { return kernel.Quantile(x, v) })
	case n.Op == parser.LIMIT_RATIO && -1 <= x && x <= 1:
		return limitRatio(x)
	case (n.Op == parser.TOPK || n.Op == parser.BOTTOMK || n.Op == parser.LIMITK) && 1 <= x && x < 1<<31:
		return top(g, n.Op, int(x))
	}
	return nil
}

// eachStep calls f with the values of a group at each step that has some, and with the series that
// they belong to. f may reorder both. It may overwrite the points up to its step.
func (e *Eval) eachStep(group prom.Matrix, f func(t int64, v []float64, series []int) error) error {
	n := len(group)
	v, series, rest := make([]float64, n), make([]int, n), make([][]prom.FPoint, n)
	for i := range group {
		rest[i] = group[i].Floats
	}
	next := make([]int, n)
	for step := range e.Steps {
		t, k := e.time(step), 0
		for i, points := range rest {
			if at := next[i]; at < len(points) && points[at].T == t {
				v[k], series[k], next[i] = points[at].F, i, at+1
				k++
			}
		}
		err := e.Context.Err()
		if err == nil && k > 0 {
			err = f(t, v[:k], series[:k])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func reduce(g *grouping, f func([]float64) float64) Func {
	return func(e *Eval, in []prom.Matrix) (out prom.Matrix, err error) {
		var points []prom.FPoint
		for _, group := range g.split(in[0]) {
			points = points[:0]
			err := e.eachStep(group, func(t int64, v []float64, _ []int) error {
				points = append(points, prom.FPoint{T: t, F: f(v)})
				return nil
			})
			if err != nil {
				return nil, err
			}
			out = append(out, prom.Series{Metric: g.labels(group), Floats: append(group[0].Floats[:0], points...)})
		}
		return out, nil
	}
}

// variance returns the variance of a population by Welford's method (1962).
func variance(v []float64) float64 {
	var mean, squares float64
	for i, x := range v {
		d := x - mean
		mean += d / float64(i+1)
		squares += d * (x - mean)
	}
	return squares / float64(len(v))
}

// countValues returns nil if the new label is invalid, or if the grouping names it.
func countValues(g *grouping, name string) Func {
	if invalid(name) || slices.Contains(g.names, name) {
		return nil
	}
	return func(e *Eval, in []prom.Matrix) (out prom.Matrix, err error) {
		if !g.by {
			g = newGrouping(append(g.names, name), false)
		}
		for _, group := range g.split(in[0]) {
			if out, err = e.appendCounts(out, group, labels.NewBuilder(g.labels(group)), name); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
}

// appendCounts appends a series for each value in a group. b has the labels of the group.
func (e *Eval) appendCounts(out, group prom.Matrix, b *labels.Builder, name string) (prom.Matrix, error) {
	const seriesBytes = 256 // estimate, without the labels
	known := map[uint64]int{}
	err := e.eachStep(group, func(t int64, v []float64, _ []int) error {
		for _, x := range v {
			if math.IsNaN(x) {
				x = math.NaN() // all have the same text
			}
			n, ok := known[math.Float64bits(x)]
			if !ok {
				n, known[math.Float64bits(x)] = len(out), len(out)
				out = append(out, prom.Series{Metric: b.Set(name, strconv.FormatFloat(x, 'f', -1, 64)).Labels()})
				if err := budget.From(e.Context).Take(seriesBytes + int64(out[n].Metric.ByteSize())); err != nil {
					return err
				}
			}
			if points := out[n].Floats; ok && points[len(points)-1].T == t {
				points[len(points)-1].F++
			} else {
				out[n].Floats = append(points, prom.FPoint{T: t, F: 1})
			}
		}
		return nil
	})
	return out, err
}
