package vector

import (
	"context"
	"log/slog"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/selection"
)

// evaluator evaluates plans over a source.
type evaluator struct {
	source  Source
	log     *slog.Logger
	samples bool // ignore statistics and read samples, for tests
}

// direct evaluates a plan over all data of the source.
func (e *evaluator) direct(ctx context.Context, p *plan, b *pointBudget) (*answer, error) {
	r, err := e.scan(ctx, p, b)
	if err != nil {
		return nil, err
	}
	defer r.sel.Close()
	var a answer
	if p.agg == 0 {
		a.matrix, err = r.each(ctx)
	} else {
		var sum *sum
		if sum, err = r.sum(ctx); err == nil {
			a.matrix = ordered(sum.rows(p))
		}
	}
	if err != nil {
		return nil, err
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	a.notes = r.names.notes(p)
	return &a, nil
}

// scan starts the evaluation of a plan. The caller must close the selection.
func (e *evaluator) scan(ctx context.Context, p *plan, b *pointBudget) (*run, error) {
	mint, maxt := p.grid.span()
	mint, maxt = mint-p.margin.before, maxt+p.margin.after
	var sel selection.Selection
	var err error
	if p.times {
		ctx = pace.WithTimes(ctx)
	}
	if p.current {
		sel, err = selection.Current(ctx, e.source, mint, maxt, p.matchers...)
	} else {
		sel, err = e.source.Scan(ctx, mint, maxt, p.matchers...)
	}
	if err != nil {
		return nil, err
	}
	return &run{p: p, log: e.log, samples: e.samples, sel: sel, budget: b, memory: budget.From(ctx), has: make([]bool, sel.Len()), names: p.newNames()}, nil
}

// some evaluates an aggregation over a part of its series. cells limits the size of the result; 0
// means the limit of the budget.
func (e *evaluator) some(ctx context.Context, p *plan, b *pointBudget, cells int64) (s share, n *names, err error) {
	r, err := e.scan(ctx, p, b)
	if err != nil {
		return nil, nil, err
	}
	defer r.sel.Close()
	r.cells = cells
	if p.k > 0 {
		s, err = r.tops(ctx)
	} else {
		s, err = r.sum(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	if r.names.odd {
		return nil, nil, errTogether // other nodes may have series that differ only in metadata
	}
	return s, &r.names, r.sel.Err()
}
