package operator

import (
	"cmp"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"

	"github.com/minitrue/minitrue/chunk/budget"
)

// arithmetic has the operators on two numbers. A comparison gives 1 or 0.
var arithmetic = map[parser.ItemType]func(a, b float64) float64{
	parser.ADD:  func(a, b float64) float64 { return a + b },
	parser.SUB:  func(a, b float64) float64 { return a - b },
	parser.MUL:  func(a, b float64) float64 { return a * b },
	parser.DIV:  func(a, b float64) float64 { return a / b },
	parser.EQLC: func(a, b float64) float64 { return truth(a == b) },
	parser.NEQ:  func(a, b float64) float64 { return truth(a != b) },
	parser.GTR:  func(a, b float64) float64 { return truth(a > b) },
	parser.LSS:  func(a, b float64) float64 { return truth(a < b) },
	parser.GTE:  func(a, b float64) float64 { return truth(a >= b) },
	parser.LTE:  func(a, b float64) float64 { return truth(a <= b) },
	parser.POW:  math.Pow, parser.MOD: math.Mod, parser.ATAN2: math.Atan2,
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func binary(n *parser.BinaryExpr) Func {
	j := &join{f: arithmetic[n.Op], filters: n.Op.IsComparisonOperator() && !n.ReturnBool}
	switch m := n.VectorMatching; {
	case n.Op.IsSetOperator():
		return set(n)
	case j.f == nil:
		return nil
	case n.LHS.Type() == parser.ValueTypeScalar || n.RHS.Type() == parser.ValueTypeScalar:
		j.swapped = n.LHS.Type() == parser.ValueTypeScalar
		return j.withScalar
	case m.FillValues.LHS == nil && m.FillValues.RHS == nil:
		j.matching, j.swapped = m, m.Card == parser.CardOneToMany
		return j.vectors
	}
	return nil
}

// join combines each series of one side with a partner from the other side.
type join struct {
	f        func(a, b float64) float64
	filters  bool                   // f decides which points stay
	swapped  bool                   // the partners are on the left
	matching *parser.VectorMatching // nil if the partner is a scalar
}

func (j *join) sides(in []prom.Matrix) (series, partners prom.Matrix) {
	if j.swapped {
		return in[1], in[0]
	}
	return in[0], in[1]
}

func (j *join) withScalar(e *Eval, in []prom.Matrix) (_ prom.Matrix, err error) {
	m, scalar := j.sides(in)
	if !j.filters {
		if m, err = e.DropNames(m); err != nil {
			return nil, err
		}
	}
	return e.Rewrite(m, func(_ int, points []prom.FPoint) []prom.FPoint { return j.combine(points, scalar[0].Floats) })
}

// vectors is unfit if a match is not unique. That is an error only if the series meet at a step.
func (j *join) vectors(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
	all, others := j.sides(in)
	g := newGrouping(j.matching.MatchingLabels, j.matching.On)
	for i := range others {
		if g.of(others[i].Metric) != i {
			return nil, ErrUnfit
		}
	}
	m, partners, taken := make(prom.Matrix, 0, len(all)), make([]int, 0, len(all)), make([]bool, len(others))
	for _, s := range all {
		if n := g.of(s.Metric); n < len(others) {
			if taken[n] && j.matching.Card == parser.CardOneToOne {
				return nil, ErrUnfit
			}
			m, partners, taken[n] = append(m, s), append(partners, n), true
		}
	}
	b := labels.NewBuilder(labels.EmptyLabels())
	m, err := e.relabel(m, func(i int, ls labels.Labels) labels.Labels { return j.labels(b, ls, others[partners[i]].Metric) })
	if err != nil {
		return nil, err
	}
	return e.Rewrite(m, func(i int, points []prom.FPoint) []prom.FPoint { return j.combine(points, others[partners[i]].Floats) })
}

// labels returns the labels of the result for a series and its partner.
func (j *join) labels(b *labels.Builder, ls, partner labels.Labels) labels.Labels {
	if !j.filters {
		ls = ls.DropReserved(schema.IsMetadataLabel)
	}
	b.Reset(ls)
	switch m := j.matching; {
	case m.Card != parser.CardOneToOne:
		for _, name := range m.Include {
			b.Set(name, partner.Get(name))
		}
	case m.On:
		b.Keep(m.MatchingLabels...)
	default:
		b.Del(m.MatchingLabels...)
	}
	return b.Labels()
}

// combine overwrites points with the results at the times that both series have.
func (j *join) combine(points, partner []prom.FPoint) []prom.FPoint {
	out, k := points[:0], 0
	for _, p := range points {
		for k < len(partner) && partner[k].T < p.T {
			k++
		}
		if k == len(partner) || partner[k].T != p.T {
			continue
		}
		a, b := p.F, partner[k].F
		if j.swapped {
			a, b = b, a
		}
		switch x := j.f(a, b); {
		case !j.filters:
			p.F = x
		case x == 0:
			continue
		case j.matching != nil:
			p.F = a
		}
		out = append(out, p)
	}
	return out
}

// set returns the operator and, or, or unless.
func set(n *parser.BinaryExpr) Func {
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		g := newGrouping(n.VectorMatching.MatchingLabels, n.VectorMatching.On)
		if n.Op != parser.LOR {
			return e.filter(in[0], in[1], g, n.Op == parser.LAND)
		}
		more, err := e.filter(in[1], in[0], g, false)
		return union(in[0], more), err
	}
}

// filter keeps a point if its group has a point among others at that time. If present is false, it
// keeps the remaining points instead.
func (e *Eval) filter(m, others prom.Matrix, g *grouping, present bool) (prom.Matrix, error) {
	var sets [][]uint64 // by group, a bit for each step
	for _, s := range others {
		n := g.of(s.Metric)
		if n == len(sets) {
			words := (e.Steps + 63) / 64
			if err := budget.From(e.Context).Take(8 * int64(words)); err != nil {
				return nil, err
			}
			sets = append(sets, make([]uint64, words))
		}
		for i := range s.Floats {
			k := uint(e.step(s.Floats, i))
			sets[n][k/64] |= 1 << (k % 64)
		}
	}
	return e.Rewrite(m, func(i int, points []prom.FPoint) []prom.FPoint {
		n, out := g.of(m[i].Metric), points[:0]
		for i, p := range points {
			if k := uint(e.step(points, i)); present == (n < len(sets) && sets[n][k/64]>>(k%64)&1 == 1) {
				out = append(out, p)
			}
		}
		return out
	})
}

// union appends more to m. Series with equal labels become one; they have no time in common.
func union(m, more prom.Matrix) prom.Matrix {
	if len(more) == 0 {
		return m
	}
	g := &grouping{known: map[string]int{}} // by all labels
	for _, s := range m {
		g.of(s.Metric)
	}
	for _, s := range more {
		if n := g.of(s.Metric); n < len(m) {
			m[n].Floats = slices.Concat(m[n].Floats, s.Floats)
			slices.SortFunc(m[n].Floats, func(a, b prom.FPoint) int { return cmp.Compare(a.T, b.T) })
		} else {
			m = append(m, s)
		}
	}
	return m
}
