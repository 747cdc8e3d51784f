package view

import (
	"context"
	"runtime"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/series"
)

// source is a view as queriers read it.
type source struct {
	v          *View
	mint, maxt int64 // of labels
}

// Querier returns a querier of the samples in [mint, maxt] (ms, inclusive). It closes the view.
func (v *View) Querier(mint, maxt int64) storage.Querier {
	return selection.Querier(&source{v, mint, maxt}, mint, maxt)
}

// ChunkQuerier returns a querier of the chunks that overlap [mint, maxt] (ms, inclusive). It closes
// the view.
func (v *View) ChunkQuerier(mint, maxt int64) storage.ChunkQuerier {
	return selection.ChunkQuerier(&source{v, mint, maxt}, mint, maxt)
}

func (q *source) Close() error {
	q.v.Close()
	return nil
}

// Scan selects series of the view.
func (q *source) Scan(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (selection.Selection, error) {
	return q.v.Clone().Select(ctx, mint, maxt, ms)
}

// Series returns the labels of the selected series that have samples.
func (q *source) Series(ctx context.Context, mint, maxt int64, limit int, ms []*labels.Matcher) ([]labels.Labels, error) {
	v := q.v.coarsely(series.Resolution(ctx))
	hits, err := v.Find(ctx, mint, maxt, ms)
	if err != nil {
		return nil, err
	}
	var all []labels.Labels
	var b labels.ScratchBuilder
	var buf []byte
	var cs []chunk.Chunk
	for i := range hits {
		if i%512 == 511 {
			runtime.Gosched() // lets short work pass
		}
		if !v.any(&hits[i], mint, maxt) {
			buf = buf[:0]
			if cs, err = v.chunks(cs[:0], &buf, &hits[i], mint, maxt, chunk.NeedNone, nil); err != nil {
				return nil, err
			}
			if len(cs) == 0 {
				continue
			}
		}
		if all = append(all, v.Labels(&hits[i], &b)); len(all) == limit {
			break
		}
	}
	return all, v.err()
}
