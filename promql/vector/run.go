package vector

import (
	"cmp"
	"context"
	"log/slog"
	"runtime"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/schema"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/selection"
)

const (
	groupBytes = 256 // estimate for the labels of a group or a series
	fewGroups  = 64  // with more groups than this, goroutines may share out groups instead of series
	portion    = 32  // series or groups that a goroutine takes at a time
)

// run is the evaluation of one plan.
type run struct {
	p       *plan
	sel     selection.Selection
	log     *slog.Logger
	budget  *pointBudget
	memory  *budget.Lease
	cells   int64 // limit for cells of the sum; 0: the limit of the budget
	samples bool  // ignore statistics and read samples

	has   []bool // by series: it has points, and the function drops its name
	names names
}

// answer is the result of a plan, in the engine's order.
type answer struct {
	matrix prom.Matrix
	notes  annotations.Annotations
}

// check returns an error if the labels of the result may be wrong.
func (r *run) check() error {
	if (r.names.fixed == "" || r.names.odd) && twice(r.sel, r.has) {
		return errUnfit // the engine reports the error
	}
	return r.sel.Err()
}

// sum is the sum of a selection's series by group.
type sum struct {
	*partial
	labels []labels.Labels // by group
}

// rows returns the groups that have points.
func (s *sum) rows(pl *plan) []row {
	var out []row
	for g, first := range s.first {
		if first >= 0 {
			out = append(out, row{prom.Series{Metric: s.labels[g], Floats: s.finish(g, pl)}, first})
		}
	}
	return out
}

// sum evaluates a plan with an aggregation.
func (r *run) sum(ctx context.Context) (*sum, error) {
	g := r.p.group(r.sel)
	switch cells := int64(len(g.labels)) * int64(r.p.grid.n); {
	case cells > r.budget.max:
		return nil, errUnfit // the engine counts existing points, not possible ones
	case r.cells > 0 && cells > r.cells:
		return nil, errTogether // reading the samples may well take fewer bytes
	}
	if err := r.memory.Take(int64(len(g.labels)) * groupBytes); err != nil {
		return nil, err
	}
	var err error
	s := &sum{labels: g.labels}
	// bySeries reads pages in order, but each of its parts needs cells for all groups.
	if len(g.labels) <= max(fewGroups, len(g.of)/(mostParts()*r.p.grid.n)) {
		s.partial, err = r.bySeries(ctx, g)
	} else {
		s.partial, err = r.byGroup(ctx, g)
	}
	return s, err
}

// each evaluates a plan without an aggregation.
func (r *run) each(ctx context.Context) (prom.Matrix, error) {
	all := make(prom.Matrix, r.sel.Len())
	// Small portions, so that all goroutines get the same amount of work.
	few := min(portion, max(1, len(all)/(8*runtime.GOMAXPROCS(0))))
	err := r.parallel(ctx, len(all), few, func(w *worker, from, to int) error {
		for i := from; i < to; i++ {
			n, err := w.series(i)
			if err != nil {
				return err
			}
			if n == 0 {
				continue
			}
			ls := w.labels(i)
			if err := r.memory.Take(groupBytes + int64(ls.ByteSize()) + pointBytes*int64(n)); err != nil {
				return err
			}
			all[i] = prom.Series{Metric: ls, Floats: w.points(n)}
		}
		return nil
	})
	return slices.DeleteFunc(all, func(s prom.Series) bool { return len(s.Floats) == 0 }), err
}

// labels returns the labels of a series with points, without those that the function drops.
func (w *worker) labels(i int) labels.Labels {
	ls := w.sel.Labels(i, &w.builder)
	if w.p.fn.drops() {
		w.names.addLabels(ls)
		return ls.DropReserved(schema.IsMetadataLabel)
	}
	return ls
}

// points copies the n points of the last evaluated series.
func (w *worker) points(n int) []prom.FPoint {
	if len(w.slab) < n {
		w.slab = make([]prom.FPoint, max(n, min(4096, n*portion)))
	}
	out := w.slab[:0:n]
	w.slab = w.slab[n:]
	first, step := w.p.out, w.p.grid.step
	for i, x := range w.out {
		if !isAbsent(x) {
			out = append(out, prom.FPoint{T: first + int64(i)*step, F: x})
		}
	}
	return out
}

// mostParts returns into how many parts bySeries divides the series, at most.
func mostParts() int { return 4 * runtime.GOMAXPROCS(0) }

// bySeries divides the series among goroutines. It merges their results in the order of the series.
func (r *run) bySeries(ctx context.Context, g *groups) (*partial, error) {
	n := len(g.of)
	size := max(portion, (n+mostParts()-1)/mostParts())
	parts := make([]*partial, (n+size-1)/size)
	cells := r.p.cellMemory(len(g.labels))
	if err := r.memory.Take(cells * int64(len(parts))); err != nil {
		return nil, err
	}
	defer r.memory.Give(cells * int64(max(0, len(parts)-1))) // they are merged into the first
	err := r.parallel(ctx, n, size, func(w *worker, from, to int) error {
		part := newPartial(r.p.agg, len(g.labels), r.p.grid.n)
		parts[from/size] = part
		for i := from; i < to; i++ {
			if i%portion == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			if err := w.addTo(part, int(g.of[i]), i); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return newPartial(r.p.agg, 0, r.p.grid.n), nil
	}
	for _, o := range parts[1:] {
		parts[0].merge(o)
	}
	return parts[0], nil
}

// note evaluates series i as [worker.series] does, and adds its name to names.
func (w *worker) note(i int) (int, error) {
	n, err := w.series(i)
	if err == nil && w.has[i] {
		w.names.add(w.sel, i)
	}
	return n, err
}

// addTo evaluates series i and adds it to a group.
func (w *worker) addTo(part *partial, group, i int) error {
	n, err := w.note(i)
	if err != nil || n == 0 {
		return err
	}
	return part.add(group, i, w.out)
}

// byGroup divides the groups among goroutines, so there is nothing to merge.
func (r *run) byGroup(ctx context.Context, g *groups) (*partial, error) {
	if err := r.memory.Take(r.p.cellMemory(len(g.labels))); err != nil {
		return nil, err
	}
	members := make([][]int32, len(g.labels))
	for i, k := range g.of {
		members[k] = append(members[k], int32(i))
	}
	all := newPartial(r.p.agg, len(members), r.p.grid.n)
	return all, r.parallel(ctx, len(members), portion, func(w *worker, from, to int) error {
		for k := from; k < to; k++ {
			for _, i := range members[k] {
				// No other goroutine writes the cells of this group.
				if err := w.addTo(all, k, int(i)); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// row is a series of an answer.
type row struct {
	prom.Series
	first int32 // the first series with a point in it
}

// ordered sorts rows in the order in which the engine would find them.
func ordered(rows []row) prom.Matrix {
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.first, b.first) })
	out := make(prom.Matrix, len(rows))
	for i := range rows {
		out[i] = rows[i].Series
	}
	return out
}
