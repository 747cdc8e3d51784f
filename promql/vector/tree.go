package vector

import (
	"context"
	"errors"

	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/promql/cost"
	"github.com/minitrue/minitrue/promql/operator"
)

// tree evaluates an expression from its leaves upwards, as far as it can.
type tree struct {
	e      *Engine
	splice *splice
	points *pointBudget
	labels cost.Labels // limit for the labels that the query makes from those of a series
}

// evaluate returns the answer to an expression. After errUnfit the engine must evaluate it, and the
// finished parts are spliced in. A fixed expression has the same value at all steps.
func (t *tree) evaluate(ctx context.Context, st steps, e parser.Expr, fixed bool) (*answer, error) {
	held := t.points.points.Load()
	a, err := t.node(ctx, st, e, fixed)
	t.points.points.Store(held) // operands and partial results are free again
	if err != nil {
		return nil, err
	}
	return a, t.points.take(a.matrix.TotalSamples())
}

func (t *tree) node(ctx context.Context, st steps, e parser.Expr, fixed bool) (*answer, error) {
	if n, ok := e.(*parser.StepInvariantExpr); ok {
		return t.invariant(ctx, st, n)
	}
	if p, ok := st.planOf(e, fixed); ok {
		if p.subquery != nil {
			return t.subquery(ctx, st, p)
		}
		if a, err := t.leaf(ctx, p); !errors.Is(err, errTogether) {
			return a, err
		}
	}
	return t.operate(ctx, st, e, fixed)
}

// leaf evaluates a plan, and charges for the labels that functions above it may make.
func (t *tree) leaf(ctx context.Context, p *plan) (*answer, error) {
	a, err := t.e.evaluate(ctx, p, t.points)
	if err != nil {
		return nil, err
	}
	var more int64
	for _, s := range a.matrix {
		size := int(s.Metric.ByteSize())
		more += max(0, t.labels.Bytes(size)-int64(size))
	}
	return a, budget.From(ctx).Take(more)
}

// operate evaluates the operands of an expression, and then its operator.
func (t *tree) operate(ctx context.Context, st steps, e parser.Expr, fixed bool) (*answer, error) {
	op, operands := operator.For(e)
	answers, in, eval := make([]*answer, len(operands)), make([]prom.Matrix, len(operands)), st.eval(ctx)
	for i, place := range operands {
		if _, plain := unwrap(*place).(*parser.VectorSelector); plain && op == nil {
			continue // the engine may as well read it
		}
		switch a, err := t.evaluate(ctx, st, *place, fixed); {
		case errors.Is(err, errUnfit):
			op = nil
		case err != nil:
			return nil, err
		default:
			answers[i], in[i] = a, a.matrix
			eval.Notes.Merge(a.notes)
		}
	}
	if op != nil {
		if m, err := op(eval, in); !errors.Is(err, errUnfit) {
			return &answer{m, eval.Notes}, err
		}
	}
	for i, a := range answers {
		if a != nil {
			t.splice.put(operands[i], a, st)
		}
	}
	return nil, errUnfit
}

func (st steps) eval(ctx context.Context) *operator.Eval {
	return &operator.Eval{Context: ctx, Start: st.start, Step: st.step, Steps: st.n}
}

// reserve charges for so many new points.
func (t *tree) reserve(ctx context.Context, points int) error {
	if err := t.points.take(points); err != nil {
		return err
	}
	return budget.From(ctx).Take(pointBytes * int64(points))
}

// invariant evaluates an expression once, and repeats its points.
func (t *tree) invariant(ctx context.Context, st steps, e *parser.StepInvariantExpr) (*answer, error) {
	once := st
	once.n, once.margin = 1, margin{}
	a, err := t.evaluate(ctx, once, e.Expr, true)
	if err == nil {
		err = t.reserve(ctx, len(a.matrix)*(st.n-1))
	}
	if err == nil {
		a.matrix, err = st.eval(ctx).Repeat(a.matrix)
	}
	return a, err
}

// subquery evaluates a function over a subquery. The steps of a subquery are the multiples of its
// resolution within the windows.
func (t *tree) subquery(ctx context.Context, st steps, p *plan) (*answer, error) {
	mint, maxt := p.grid.span()
	inner := st
	inner.step = p.subquery.Step.Milliseconds()
	if inner.start = mint / inner.step * inner.step; inner.start < mint {
		inner.start += inner.step
	}
	if inner.n = int((maxt-inner.start)/inner.step) + 1; inner.n < 2 || inner.n > mostSteps {
		return nil, errUnfit
	}
	inner.margin.before += inner.start - mint + 1
	inner.margin.after += (maxt - inner.start) % inner.step
	in, err := t.evaluate(ctx, inner, p.subquery.Expr, false)
	if err != nil {
		return nil, err
	}
	m := in.matrix
	if p.fn.drops() {
		if m, err = st.eval(ctx).DropNames(m); err != nil {
			t.splice.put(&p.subquery.Expr, in, inner)
			return nil, err
		}
	}
	w := newWorker(ctx, p, nil, t.points, nil)
	out := m[:0]
	for i, s := range m {
		n, err := w.over(s.Floats)
		if err == nil {
			err = t.reserve(ctx, n)
		}
		if err != nil {
			return nil, err
		}
		if n > 0 {
			w.names.addLabels(in.matrix[i].Metric)
			out = append(out, prom.Series{Metric: s.Metric, Floats: w.points(n)})
		}
	}
	return &answer{out, in.notes.Merge(w.names.notes(p))}, nil
}
