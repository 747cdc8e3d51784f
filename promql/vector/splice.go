package vector

import (
	"context"
	"slices"
	"strconv"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/util/annotations"
)

// splice is the Queryable of a query in which selectors have replaced some subtrees. It answers
// these selectors from finished points. The storage below answers all others.
type splice struct {
	below   storage.Queryable
	answers []spliced
}

// spliced holds the points of a subtree, and its steps.
type spliced struct {
	*answer
	steps steps
	// Matcher of the selector in its place, compared by pointer because a query text could contain
	// an equal one.
	marker *labels.Matcher
}

// reads reports whether an expression has a selector.
func reads(e parser.Expr) bool { return len(parser.ExtractSelectors(e)) > 0 }

// put replaces a subtree by a selector for its points.
func (s *splice) put(e *parser.Expr, a *answer, st steps) {
	if !reads(*e) {
		return
	}
	m := &labels.Matcher{Type: labels.MatchEqual, Name: "\xff", Value: strconv.Itoa(len(s.answers))}
	s.answers = append(s.answers, spliced{a, st, m})
	at, scalar := (*e).PositionRange(), (*e).Type() == parser.ValueTypeScalar
	if *e = (&parser.VectorSelector{LabelMatchers: []*labels.Matcher{m}, PosRange: at}); scalar {
		*e = &parser.Call{Func: parser.Functions["scalar"], Args: parser.Expressions{*e}, PosRange: at}
	}
}

// Querier opens a querier over the finished points and the storage below.
func (s *splice) Querier(mint, maxt int64) (storage.Querier, error) {
	q, err := s.below.Querier(mint, maxt)
	if err != nil || len(s.answers) == 0 {
		return q, err
	}
	return &splicedQuerier{q, s}, nil
}

type splicedQuerier struct {
	storage.Querier
	s *splice
}

func (q *splicedQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
	if len(ms) == 1 {
		if i := slices.IndexFunc(q.s.answers, func(a spliced) bool { return a.marker == ms[0] }); i >= 0 {
			return &pointSet{spliced: q.s.answers[i], i: -1}
		}
	}
	return q.Querier.Select(ctx, sorted, hints, ms...)
}

// pointSet iterates over the series of an answer.
type pointSet struct {
	spliced
	i int
}

func (s *pointSet) Next() bool                        { s.i++; return s.i < len(s.matrix) }
func (s *pointSet) Err() error                        { return nil }
func (s *pointSet) Warnings() annotations.Annotations { return s.notes }
func (s *pointSet) At() storage.Series {
	return &pointSeries{s.matrix[s.i].Metric, s.matrix[s.i].Floats, &s.steps}
}

type pointSeries struct {
	labels labels.Labels
	points []prom.FPoint
	steps  *steps
}

func (s *pointSeries) Labels() labels.Labels { return s.labels }

func (s *pointSeries) Iterator(chunkenc.Iterator) chunkenc.Iterator {
	return &pointIterator{points: s.points, out: s.steps.start, step: s.steps.step, n: s.steps.n, i: -1}
}

// pointIterator has a sample at every step. Without a point at a step it returns a stale marker,
// because a selector would otherwise repeat the previous point.
type pointIterator struct {
	points    []prom.FPoint // from step i on
	out, step int64
	n, i      int
}

func (it *pointIterator) Next() chunkenc.ValueType { return it.to(it.i + 1) }

func (it *pointIterator) to(i int) chunkenc.ValueType {
	if it.i = i; i >= it.n {
		it.i = it.n
		return chunkenc.ValNone
	}
	for len(it.points) > 0 && it.points[0].T < it.AtT() {
		it.points = it.points[1:]
	}
	return chunkenc.ValFloat
}

func (it *pointIterator) Seek(t int64) chunkenc.ValueType {
	i := max(it.i, 0)
	if d := t - it.out; d > 0 {
		i = int(max(int64(i), (d+it.step-1)/it.step))
	}
	return it.to(min(i, it.n))
}

func (it *pointIterator) AtT() int64  { return it.out + int64(it.i)*it.step }
func (it *pointIterator) AtST() int64 { return 0 }
func (it *pointIterator) Err() error  { return nil }

func (it *pointIterator) At() (int64, float64) {
	if t := it.AtT(); len(it.points) == 0 || it.points[0].T != t {
		return t, absent
	}
	return it.points[0].T, it.points[0].F
}

func (it *pointIterator) AtHistogram(*histogram.Histogram) (int64, *histogram.Histogram) {
	return it.AtT(), nil
}

func (it *pointIterator) AtFloatHistogram(*histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	return it.AtT(), nil
}
