package store

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

// Period is the length of the aligned times that move to a bucket together. It is one of the
// ranges of package compact.
const Period = 128 * time.Hour

// PeriodOf returns the period that has a time (ms).
func PeriodOf(t int64) chunk.Interval {
	n := Period.Milliseconds()
	t -= (t%n + n) % n
	return chunk.Interval{Min: t, Max: t + n - 1}
}

// ErrChanged means that a merge or retention has replaced blocks of a view.
var ErrChanged = errors.New("the blocks have changed meanwhile")

// Expect tells the store that stubs may be missing before a time (ms). Queries of older samples
// then fail with why, and all tombstones are kept. A nil error ends that.
func (s *Store) Expect(before int64, why error) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if s.expected = nil; why != nil {
		s.expected = &block.AwayError{MaxTime: before, Err: why}
	}
}

// absent describes the blocks that may come later, and need tombstones then.
func (s *Store) absent() ([]block.Meta, error) {
	s.viewMu.Lock()
	expected := s.expected
	s.viewMu.Unlock()
	if expected != nil {
		return []block.Meta{anyBlock()}, nil
	}
	return s.quarantined()
}

// Within returns a view of the blocks of samples that lie within a period. It hides the series
// that retention may remove from the whole period. The caller closes it.
func (s *Store) Within(p chunk.Interval) *view.View {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	v := s.view()
	v.ReleaseMemory()
	v.Blocks = slices.DeleteFunc(v.Blocks, func(b *block.Block) bool {
		outside := b.Meta().MinTime < p.Min || b.End() > p.Max
		if outside {
			b.Release()
		}
		return outside
	})
	metas, now, all := s.metas(), s.o.Now().UnixMilli(), v.Cuts
	v.Cuts = nil
	for _, levels := range all {
		cuts := slices.Clone(levels)
		if cuts[0] <= p.Max || slices.ContainsFunc(v.Blocks, func(b *block.Block) bool {
			return s.removable(metas, b.Meta(), now, cuts[0], all) == retention.Never
		}) {
			cuts[0] = retention.Never
		}
		v.Cuts = append(v.Cuts, cuts)
	}
	return v.Strict()
}

// Swap replaces the blocks of a view from [Store.Within] by one stub. The stubs must have exactly
// the samples that the view shows. It may return [ErrChanged].
func (s *Store) Swap(ctx context.Context, v *view.View, stubs compact.Stubs) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	origin := block.Origin{Seq: v.Seq}
	for _, b := range v.Blocks {
		if s.inView(b.Dir()) == nil {
			return ErrChanged
		}
		origin.Parents, origin.Generation = append(origin.Parents, b.Meta().ULID), max(origin.Generation, b.Meta().Generation)
	}
	return s.join(ctx, v, stubs, origin)
}

// Attach adds the samples of stubs to the store. Deletes after number seq apply to them. It makes
// the change within guard, like [Store.Receive].
func (s *Store) Attach(ctx context.Context, stubs compact.Stubs, seq uint64, guard func(change func() error) error) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	err := guard(func() error {
		return s.join(ctx, &view.View{}, stubs, block.Origin{Seq: min(seq, s.Seq()), Generation: s.nextGeneration()})
	})
	for b := range stubs {
		s.forgetDigests(b, shard.All())
	}
	return err
}

// join makes one stub of several, and puts it into the place of its parents. The caller holds
// compactMu.
func (s *Store) join(ctx context.Context, v *view.View, stubs compact.Stubs, origin block.Origin) error {
	digests, err := stubs.Digests(ctx)
	if err := errors.Join(err, s.eraseLeft(), s.repairTombstones()); err != nil {
		return err
	}
	meta, err := stubs.Join(ctx, s.blocksDir(), origin, compact.MergeOptions{Writer: block.WriterOptions{FS: s.o.FS}})
	if errors.Is(err, block.ErrEmpty) {
		return s.replace(v, nil, origin.Parents...)
	}
	if err != nil {
		return err
	}
	made, err := s.openMade(meta.ULID)
	if err != nil {
		return err
	}
	made.SetDigests(digests)
	return s.replace(v, made, origin.Parents...)
}

// ByPeriod rewrites a block as one ordinary block for each period. So it also brings the samples
// of a stub back.
func (s *Store) ByPeriod(ctx context.Context, id ulid.ULID) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	if err := errors.Join(s.eraseLeft(), s.repairTombstones()); err != nil {
		return err
	}
	job := compact.Job{Blocks: []ulid.ULID{id}, Range: Period}
	err := s.splitAt(ctx, job, s.o.CompactShare, func(_ *view.View, b *block.Block) (periods []chunk.Interval, err error) {
		digests, err := b.Digests(ctx)
		for w := range digests.Windows() {
			periods = append(periods, PeriodOf(w*chunk.Span))
		}
		return slices.Compact(periods), err
	})
	s.recovered(err)
	return err
}

// EachStub calls f with each stub, and with the partitions where a delete hides samples of it.
func (s *Store) EachStub(f func(m block.Meta, deleted *shard.Set)) error {
	v := s.view()
	defer v.Close()
	for _, b := range v.Blocks {
		if !b.Stub() {
			continue
		}
		var deleted shard.Set
		for _, h := range v.Masks[b] {
			if err := v.AddDeleted(b, &h, &deleted, map[series.ID]struct{}{}); err != nil {
				s.recovered(err)
				return err
			}
		}
		f(b.Meta(), &deleted)
	}
	return nil
}

// Quarantined reports whether a block was found damaged.
func (s *Store) Quarantined(id ulid.ULID) bool {
	s.damageMu.Lock()
	defer s.damageMu.Unlock()
	return s.aside[s.blockDir(id)] || exists(blockPath(filepath.Join(s.dir, quarantineDir), id))
}

// local returns the blocks of a view that have their data on this node.
func local(v *view.View) []*block.Block {
	return slices.DeleteFunc(slices.Concat(v.Blocks, v.Coarse), (*block.Block).Stub)
}
