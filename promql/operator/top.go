package operator

import (
	"container/heap"
	"math"
	"slices"

	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// top returns the operator topk, bottomk or limitk. The engine orders the series of a single step.
func top(g *grouping, op parser.ItemType, k int) Func {
	return func(e *Eval, in []prom.Matrix) (out prom.Matrix, err error) {
		if e.Steps == 1 {
			return nil, ErrUnfit
		}
		for _, group := range g.split(in[0]) {
			kept := make([]int, len(group)) // points of each series
			b := &best{lowest: op == parser.BOTTOMK}
			err := e.eachStep(group, func(t int64, v []float64, series []int) error {
				if b.v, b.series = v, series; op != parser.LIMITK && len(v) > k {
					b.choose(k)
				}
				for n, i := range series[:min(k, len(v))] {
					group[i].Floats[kept[i]] = prom.FPoint{T: t, F: v[n]}
					kept[i]++
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
			for i, s := range group {
				if s.Floats = s.Floats[:kept[i]]; kept[i] > 0 {
					out = append(out, s)
				}
			}
		}
		return out, nil
	}
}

// best is a heap of the first n values, with the worst at its root. The engine uses such a heap
// too, so both choose the same series among equal ones.
type best struct {
	v      []float64
	series []int
	n      int
	lowest bool // low values are better
}

// choose moves the k best values to the front.
func (b *best) choose(k int) {
	for b.n = 0; b.n < k; {
		heap.Push(b, nil)
	}
	for i := k; i < len(b.v); i++ {
		if b.Less(0, i) && !math.IsNaN(b.v[i]) {
			b.Swap(0, i)
			heap.Fix(b, 0)
		}
	}
}

func (b *best) Len() int { return b.n }
func (b *best) Push(any) { b.n++ }
func (b *best) Pop() any { b.n--; return nil }

func (b *best) Less(i, j int) bool {
	x, y := b.v[i], b.v[j]
	return b.lowest && x > y || !b.lowest && x < y || math.IsNaN(x)
}

func (b *best) Swap(i, j int) {
	b.v[i], b.v[j] = b.v[j], b.v[i]
	b.series[i], b.series[j] = b.series[j], b.series[i]
}

func limitRatio(ratio float64) Func {
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		if e.Steps == 1 {
			return nil, ErrUnfit
		}
		sampler := prom.NewHashRatioSampler()
		return slices.DeleteFunc(in[0], func(s prom.Series) bool { return !sampler.AddRatioSample(ratio, &prom.Sample{Metric: s.Metric}) }), nil
	}
}
