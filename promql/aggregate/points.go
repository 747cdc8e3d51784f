package aggregate

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/selection"
)

// raw is the operation that returns the samples themselves.
const raw = "raw"

// Limits of the points in an answer.
const (
	defaultPoints = 10_000
	maxPoints     = 1_000_000
)

// points are the first samples of a range, with those of each series together.
type points struct {
	series []pointSeries // sorted by labels
	next   int64         // start of the next page, ms; only if more is set
	more   bool
}

type pointSeries struct {
	labels labels.Labels
	points []onePoint // in time order
}

type onePoint struct {
	series int
	t      int64
	v      float64
}

// pager finds the first samples of all series together. It drops later ones as it goes.
type pager struct {
	limit int
	maxt  int64 // ms
	until int64 // ms; later samples are on other pages
	more  bool
	found []onePoint
	lease *budget.Lease
	cols  chunk.Columns
}

// readPoints reads the first samples in [mint, maxt] (ms). Samples at the same time as the last one
// are on the same page, so there may be a few more than limit.
func readPoints(ctx context.Context, sel selection.Selection, mint, maxt int64, limit int) (*points, error) {
	p := pager{limit: limit, maxt: maxt, until: maxt, lease: budget.From(ctx)}
	var chunks []chunk.Chunk
	var buf []byte
	for i := range sel.Len() {
		err := ctx.Err()
		if err == nil {
			buf = buf[:0]
			chunks, err = sel.Chunks(chunks[:0], &buf, i, func(lo, _ int64) bool { return lo <= p.until })
		}
		if err == nil {
			err = p.add(i, chunks, mint)
		}
		if err != nil {
			return nil, err
		}
	}
	p.cut()
	return p.page(sel), sel.Err()
}

// add adds the samples of series i that may be on the page.
func (p *pager) add(i int, chunks []chunk.Chunk, mint int64) error {
	n := 0
	for j := range chunks {
		c := &chunks[j]
		if c.Encoding.IsHistogram() || c.Encoding == chunk.Downsampled {
			continue
		}
		if c.MinTime > p.until || n > p.limit {
			p.more = true
			break
		}
		p.cols.Reset()
		if err := c.AppendTo(&p.cols); err != nil {
			return err
		}
		var err error
		if p.found, err = budget.Room(p.lease, p.found, len(p.cols.T)); err != nil {
			return err
		}
		for k, t := range p.cols.T {
			switch v := p.cols.V[k]; {
			case t < mint || t > p.maxt || value.IsStaleNaN(v):
			case t > p.until:
				p.more = true
			default:
				p.found = append(p.found, onePoint{i, t, v})
				n++
			}
		}
	}
	if len(p.found) > 2*p.limit {
		p.cut()
	}
	return nil
}

// cut drops what lies after the last sample of the page.
func (p *pager) cut() {
	if len(p.found) <= p.limit {
		return
	}
	slices.SortFunc(p.found, func(a, b onePoint) int { return cmp.Compare(a.t, b.t) })
	p.until = p.found[p.limit-1].t
	end, _ := slices.BinarySearchFunc(p.found, p.until+1, func(a onePoint, t int64) int { return cmp.Compare(a.t, t) })
	p.more = p.more || end < len(p.found)
	p.found = p.found[:end]
}

func (p *pager) page(sel selection.Selection) *points {
	slices.SortFunc(p.found, func(a, b onePoint) int { return cmp.Or(cmp.Compare(a.series, b.series), cmp.Compare(a.t, b.t)) })
	out := &points{more: p.more, next: p.until + 1}
	var b labels.ScratchBuilder
	for from := 0; from < len(p.found); {
		to := from
		for to < len(p.found) && p.found[to].series == p.found[from].series {
			to++
		}
		out.series = append(out.series, pointSeries{sel.Labels(p.found[from].series, &b), p.found[from:to]})
		from = to
	}
	slices.SortFunc(out.series, func(a, b pointSeries) int { return labels.Compare(a.labels, b.labels) })
	return out
}

// append appends the fields groups and next_time.
func (p *points) append(b []byte) []byte {
	b = append(b, `,"groups":[`...)
	for i, s := range p.series {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendLabels(append(b, `{"labels":`...), s.labels), `,"points":[`...)
		for j, one := range s.points {
			if j > 0 {
				b = append(b, ',')
			}
			b = appendTime(append(b, '['), one.t)
			b = append(appendNumber(append(b, ','), one.v), ']')
		}
		b = append(b, "]}"...)
	}
	b = append(b, `],"next_time":`...)
	if !p.more {
		return append(b, "null"...)
	}
	return appendTime(b, p.next)
}
