package view

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/series"
)

// scan is a [selection.Selection] of a view.
type scan struct {
	v          *View
	hits       []Series
	mint, maxt int64
	shrink     func()                                                                    // of the cache
	older      bool                                                                      // see pace.WithOlder
	onGap      func(dst []chunk.Chunk, from int, need chunk.Need) ([]chunk.Chunk, error) // may be nil
}

// Select returns the series that the matchers select and that may have samples in [mint, maxt] (ms,
// inclusive). The selection closes the view. With [pace.WithOlder], series that report seldom come
// with older chunks, too.
func (v *View) Select(ctx context.Context, mint, maxt int64, ms []*labels.Matcher) (selection.Selection, error) {
	if v.Expected != nil && mint < v.Expected.MaxTime {
		v.Close()
		return nil, v.Expected
	}
	v.coarsen(series.Resolution(ctx))
	hits, err := v.Find(ctx, mint, maxt, ms)
	older := pace.WantsOlder(ctx)
	if err == nil && older {
		hits, err = v.addSeldom(ctx, hits, mint, maxt, ms)
	}
	if err != nil {
		v.Close()
		return nil, fmt.Errorf("scan: %w", err)
	}
	blocks := 0
	for i := range hits {
		blocks = max(blocks, len(hits[i].Parts))
	}
	readers := min(runtime.GOMAXPROCS(0), len(hits)/2) // a single series needs each page once anyway
	shrink := v.Cache.Grow(int64(blocks*readers)*block.ScanBytes, budget.From(ctx))
	return &scan{v: v, hits: hits, mint: mint, maxt: maxt, older: older, shrink: shrink}, nil
}

// Close closes the view.
func (s *scan) Close() {
	s.shrink()
	s.v.Close()
}

func (s *scan) Coarse() bool { return s.v.bounds != nil }

func (s *scan) Len() int { return len(s.hits) }

func (s *scan) ID(i int) series.ID { return s.hits[i].ID }

func (s *scan) Labels(i int, b *labels.ScratchBuilder) labels.Labels {
	return s.v.Labels(&s.hits[i], b)
}

func (s *scan) Err() error { return s.v.err() }

func (s *scan) AppendValues(dst []byte, i int, names ...string) []byte {
	return s.v.appendValues(dst, &s.hits[i], names...)
}

func (v *View) appendValues(dst []byte, h *Series, names ...string) []byte {
	if h.Registry != nil {
		return h.Registry.AppendValues(dst, h.Ref, names...)
	}
	return h.Parts[0].Block.AppendValues(dst, h.Parts[0].Ord, names...)
}

func (s *scan) Chunks(dst []chunk.Chunk, buf *[]byte, i int, need chunk.Need) ([]chunk.Chunk, error) {
	from := len(dst)
	dst, err := s.v.Disjoint(dst, buf, &s.hits[i], s.mint, s.maxt, need)
	if err != nil || !s.older || !pace.Gap(dst[from:], s.mint, s.maxt) {
		return dst, err
	}
	return s.gapped(dst, from, buf, i, need)
}

// Joined implements [selection.Joiner].
func (s *scan) Joined(dst []chunk.Chunk, buf *[]byte, i int, w *selection.Windows) ([]chunk.Chunk, error) {
	if !s.older {
		from := len(dst)
		cs, err := s.v.chunks(dst, buf, &s.hits[i], s.mint, s.maxt, w.Need, w)
		if err != nil || AreDisjoint(cs[from:]) {
			return cs, err
		}
	}
	return s.Chunks(dst, buf, i, w.Need)
}

// OnGap sets a function that changes the chunks dst[from:] of each series with a gap, before Chunks
// returns them.
func (s *scan) OnGap(change func(dst []chunk.Chunk, from int, need chunk.Need) ([]chunk.Chunk, error)) {
	s.onGap = change
}

// gapped adds the history to the chunks dst[from:] of a series with a gap. All then have data.
// The chunks of a new series may stay as they are.
func (s *scan) gapped(dst []chunk.Chunk, from int, buf *[]byte, i int, need chunk.Need) ([]chunk.Chunk, error) {
	h, since, err := s.v.withHistory(&s.hits[i], s.mint)
	if err != nil {
		s.v.Recovered(err)
		return nil, err
	}
	switch own := dst[from:]; {
	case s.Coarse():
		since = pace.From(s.mint) // buckets are history too
	case since == s.mint && len(own) > 0 && !pace.Gap(own, own[0].MinTime, s.maxt):
		return dst, nil // the series is new, so it has no reading to hold
	}
	if dst, err = s.v.Disjoint(dst[:from], buf, h, since, s.maxt, nil); err != nil || s.onGap == nil {
		return dst, err
	}
	return s.onGap(dst, from, need)
}

// Disjoint is chunks with overlapping chunks merged.
func (v *View) Disjoint(dst []chunk.Chunk, buf *[]byte, h *Series, mint, maxt int64, need chunk.Need) ([]chunk.Chunk, error) {
	from := len(dst)
	dst, err := v.chunks(dst, buf, h, mint, maxt, need, nil)
	if err != nil || AreDisjoint(dst[from:]) {
		return dst, err
	}
	if dst, err = v.settled(dst[:from], buf, h, mint, maxt, need); err != nil {
		v.Recovered(err)
		return nil, err
	}
	SortByTime(dst[from:])
	return dst, nil
}

// settled appends the chunks of a series to dst, with all samples merged. It reads all data,
// because no stored statistics cover merged samples. This is rare: it happens for late samples
// until a flush or merge has sorted them in. Buckets are not merged.
func (v *View) settled(dst []chunk.Chunk, buf *[]byte, h *Series, mint, maxt int64, need chunk.Need) ([]chunk.Chunk, error) {
	from := len(dst)
	all, err := v.samples(nil, buf, h, mint, maxt, nil, nil)
	if err != nil {
		return nil, err
	}
	SortByTime(all)
	if dst, err = chunk.Rewrite(dst, all); err != nil {
		return nil, err
	}
	for i := range dst[from:] {
		if c := &dst[from+i]; !c.Encoding.IsHistogram() && need != nil && !need(c.MinTime, c.MaxTime) {
			// A chunk that was not merged may lack statistics.
			if c.Stats, err = c.Measure(); err != nil {
				return nil, err
			}
			c.Times, c.Data = nil, nil
		}
	}
	return v.buckets(dst, h, mint, maxt)
}

func AreDisjoint(cs []chunk.Chunk) bool {
	for i := 1; i < len(cs); i++ {
		if cs[i].MinTime <= cs[i-1].MaxTime {
			return false
		}
	}
	return true
}

// any reports whether a series has a sample in a range, without reading any. False means unknown.
func (v *View) any(h *Series, mint, maxt int64) bool {
	mint = max(mint, v.shown.Of(h.Class, 0))
	return mint <= maxt && slices.ContainsFunc(v.Tables, func(t *Table) bool {
		ref := h.RefIn(t)
		return ref != 0 && t.Any(ref, mint, maxt)
	})
}
