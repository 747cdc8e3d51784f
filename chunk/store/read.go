package store

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/group"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

// view returns everything that the store has now. The caller closes it.
func (s *Store) view() *view.View {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if now := s.o.Now(); now.Sub(s.aged) >= time.Second {
		s.aged = now
		s.cache.Age()
	}
	v := &view.View{
		Recovered: s.recovered, Cache: s.cache, Ages: s.ages, Own: s.own, Masks: s.masks, Seq: s.tombs.Seq, Expected: s.expected,
		Tables: slices.Clone(s.tables), Blocks: slices.Clone(s.blocks), Coarse: slices.Clone(s.coarse),
	}
	v.Hide(s.policy, s.newest())
	v.Retain()
	return v
}

// Querier returns a querier of the samples in [mint, maxt] (ms, inclusive), as they are now.
func (s *Store) Querier(mint, maxt int64) (storage.Querier, error) {
	return s.view().Querier(mint, maxt), nil
}

// ChunkQuerier returns a querier of the chunks that overlap [mint, maxt] (ms, inclusive), as they
// are now.
func (s *Store) ChunkQuerier(mint, maxt int64) (storage.ChunkQuerier, error) {
	return s.view().ChunkQuerier(mint, maxt), nil
}

// Scan returns the series that the matchers select and that may have samples in [mint, maxt] (ms,
// inclusive), in the order of an unsorted Querier. The caller closes the selection.
func (s *Store) Scan(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (selection.Selection, error) {
	return s.view().Select(ctx, mint, maxt, ms)
}

// Aggregate returns the statistics of the float samples in [mint, maxt] (ms, inclusive) of all
// series that the matchers select. Where samples are no longer kept, it uses buckets.
func (s *Store) Aggregate(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (chunk.Stats, error) {
	sel, err := s.Scan(series.AllowResolution(ctx, series.AnyResolution), mint, maxt, ms...)
	if err != nil {
		return chunk.NoStats(), err
	}
	defer sel.Close()
	return selection.Sum(ctx, sel, mint, maxt)
}

// Groups adds up the float samples of the series that the matchers select, by group. Where samples
// are no longer kept, it uses buckets.
func (s *Store) Groups(ctx context.Context, q group.Question, ms ...*labels.Matcher) ([]group.Group, error) {
	sel, err := s.Scan(series.AllowResolution(ctx, series.AnyResolution), q.Starts[0], q.End, ms...)
	if err != nil {
		return nil, err
	}
	defer sel.Close()
	sum := group.New(q, budget.From(ctx))
	err = sum.Add(ctx, sel)
	return sum.Groups(), err
}

// ExemplarQuerier returns a querier of the exemplars that are kept.
func (s *Store) ExemplarQuerier(ctx context.Context) (storage.ExemplarQuerier, error) {
	p, c := s.kept()
	return s.exemplars.Querier(view.Limit(ctx), p, c), nil
}

// Digests returns the digests of all samples that a query would read, by partition and window,
// sorted. It covers the windows that overlap [mint, maxt] (ms). A partition without samples has no
// leaf. Downsampled buckets do not count. Digests do not depend on how blocks are cut, nor on the
// order in which samples came.
//
// The first call reads all blocks. Later calls read only what has changed.
func (s *Store) Digests(ctx context.Context, mint, maxt int64) ([]shard.Leaf, error) {
	s.startSums()
	return s.ledger.Digests(ctx, mint, maxt)
}

// SeriesDigests returns the digests of the samples that a query would read in one window, by series
// and sorted by ID. The window is given by its start in ms. Series without samples there are left
// out.
func (s *Store) SeriesDigests(ctx context.Context, window int64) ([]series.SeriesDigest, error) {
	return s.ledger.SeriesDigests(ctx, window)
}

// Blocks describes the blocks, in no order. Blocks with a Resolution have buckets instead of
// samples.
func (s *Store) Blocks() []block.Meta { return s.metas() }

// Status returns what the store holds, with the limit most frequent names of each kind.
func (s *Store) Status(limit int) view.Status {
	v := s.view()
	defer v.Close()
	st := v.Status(limit)
	st.Quarantine, _ = filepath.Glob(filepath.Join(s.dir, quarantineDir, "*")) // the pattern is valid
	return st
}

// startSums makes registries add up digests from now on. A node that nobody asks for digests saves
// that work.
func (s *Store) startSums() {
	s.gate.RLock()
	on := s.sums
	s.gate.RUnlock()
	if on {
		return
	}
	s.gate.Lock()
	defer s.gate.Unlock()
	if !s.sums {
		s.sums = true
		s.active.Registry.Sum(s.past())
	}
}

// digest computes the digests of a new block, if somebody has asked for digests before. The next
// request would need them.
func (s *Store) digest(ctx context.Context, b *block.Block) error {
	s.gate.RLock()
	asked := s.sums
	s.gate.RUnlock()
	if !asked {
		return nil
	}
	_, err := b.Digests(ctx)
	return err
}
