package selection

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/estimate"
	"github.com/minitrue/minitrue/chunk/pace"
)

// Scanner selects series with their samples in [mint, maxt] (ms, inclusive).
type Scanner interface {
	Scan(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (Selection, error)
}

// Source is what a querier reads. Times are in ms, and ranges inclusive.
type Source interface {
	storage.LabelQuerier
	Scanner
	// Series returns the labels of the series with samples in the range, in no order. It may stop
	// after limit series; 0 means no limit.
	Series(ctx context.Context, mint, maxt int64, limit int, ms []*labels.Matcher) ([]labels.Labels, error)
}

// base is what both queriers share.
type base struct {
	Source
	mint, maxt int64
	open       []Selection // closed by Close
}

// Querier returns a querier of the samples in [mint, maxt] (ms, inclusive). It closes the source.
func Querier(s Source, mint, maxt int64) storage.Querier {
	return &querier{base{Source: s, mint: mint, maxt: maxt}}
}

// ChunkQuerier returns a querier of the chunks that overlap [mint, maxt] (ms, inclusive). It closes
// the source.
func ChunkQuerier(s Source, mint, maxt int64) storage.ChunkQuerier {
	return &chunkQuerier{base{Source: s, mint: mint, maxt: maxt}}
}

// Close closes the selections and the source. Series of the querier must not be read any more.
func (q *base) Close() error {
	for _, s := range q.open {
		s.Close()
	}
	q.open = nil
	return q.Source.Close()
}

// within returns the range of the querier and of the hints.
func (q *base) within(hints *storage.SelectHints) (mint, maxt int64) {
	if hints == nil {
		return q.mint, q.maxt
	}
	return max(q.mint, hints.Start), min(q.maxt, hints.End)
}

// set selects series. They are valid until the querier is closed.
func (q *base) set(ctx context.Context, sorted bool, hints *storage.SelectHints, ms []*labels.Matcher) (*set, error) {
	s := &set{reader: estimate.For(hints)}
	if s.mint, s.maxt = q.within(hints); s.mint > s.maxt {
		return s, nil
	}
	scan := q.Scan
	if hints != nil && hints.Range == 0 && pace.Follows(ctx) {
		scan = func(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (Selection, error) {
			return Current(ctx, q, mint, maxt, ms...)
		}
	}
	sel, err := scan(ctx, s.mint, s.maxt, ms...)
	if err != nil {
		return nil, err
	}
	q.open = append(q.open, sel)
	s.sel = sel
	if c, ok := sel.(*current); ok && c.times {
		s.times = c
	}
	if sorted {
		s.order = make([]entry, sel.Len())
		for i := range s.order {
			s.order[i] = entry{i, sel.Labels(i, &s.b)}
		}
		slices.SortFunc(s.order, func(a, b entry) int { return labels.Compare(a.labels, b.labels) })
	}
	return s, sel.Err()
}

// set reads the series of a selection one after the other. Its reader estimates samples from
// buckets while they are iterated over.
type set struct {
	sel        Selection // nil if nothing was selected
	times      *current  // if values are the times of samples: sel
	changed    bool      // with times: the chunks of cur have them already
	order      []entry   // nil means the order of the selection
	at         int       // number of series read
	mint, maxt int64
	reader     estimate.Reader
	cur        oneSeries
	b          labels.ScratchBuilder
	err        error
}

// entry is a series with its labels.
type entry struct {
	i      int
	labels labels.Labels
}

// Next skips series without samples in the range.
func (s *set) Next() bool {
	for s.sel != nil && s.err == nil && s.at < s.sel.Len() {
		i := s.at
		if s.order != nil {
			i = s.order[i].i
		}
		s.at++
		var buf []byte
		var cs []chunk.Chunk
		if s.times != nil {
			cs, s.changed, s.err = s.times.Read(nil, &buf, i, nil)
		} else {
			cs, s.err = s.sel.Chunks(nil, &buf, i, nil)
		}
		if s.err != nil || len(cs) == 0 {
			continue
		}
		s.reader.Notice(cs)
		s.cur = oneSeries{chunks: cs, mint: s.mint, maxt: s.maxt, reader: s.reader}
		if s.order != nil {
			s.cur.labels = s.order[s.at-1].labels
			return true
		}
		s.cur.labels = s.sel.Labels(i, &s.b)
		s.err = s.sel.Err()
		return s.err == nil
	}
	return false
}

func (s *set) Err() error                        { return s.err }
func (s *set) Warnings() annotations.Annotations { return s.reader.Notes() }

type querier struct{ base }

// Select returns the selected series with their samples in the range of the querier and of the
// hints. With the hint "series" they come without samples.
func (q *querier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
	if hints != nil && hints.Func == "series" {
		return q.names(ctx, sorted, hints, ms)
	}
	s, err := q.set(ctx, sorted, hints, ms)
	if err != nil {
		return storage.ErrSeriesSet(err)
	}
	return &seriesSet{s}
}

type seriesSet struct{ *set }

func (s *seriesSet) At() storage.Series {
	if s.times != nil && !s.changed {
		return &timedSeries{s.cur}
	}
	one := s.cur
	return &one
}

func (q *querier) names(ctx context.Context, sorted bool, hints *storage.SelectHints, ms []*labels.Matcher) storage.SeriesSet {
	mint, maxt := q.within(hints)
	if mint > maxt {
		return storage.EmptySeriesSet()
	}
	limit := hints.Limit
	if sorted {
		limit = 0
	}
	all, err := q.Series(ctx, mint, maxt, limit, ms)
	if err != nil {
		return storage.ErrSeriesSet(err)
	}
	if sorted {
		slices.SortFunc(all, labels.Compare)
	}
	return &nameSet{all: all, i: -1}
}

// nameSet is a set of series without samples.
type nameSet struct {
	all []labels.Labels
	i   int
}

func (s *nameSet) Next() bool                        { s.i++; return s.i < len(s.all) }
func (s *nameSet) At() storage.Series                { return &oneSeries{labels: s.all[s.i]} }
func (s *nameSet) Err() error                        { return nil }
func (s *nameSet) Warnings() annotations.Annotations { return nil }
