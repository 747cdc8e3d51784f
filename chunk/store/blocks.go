package store

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

func blockPath(root string, id ulid.ULID) string { return filepath.Join(root, id.String()) }

// openBlocks opens all blocks. It quarantines a block that does not open, and goes on with the
// others.
func (s *Store) openBlocks() error {
	if err := block.Clean(s.o.FS, s.blocksDir()); err != nil {
		return err
	}
	ids, err := block.List(s.blocksDir())
	if err != nil {
		return err
	}
	for _, id := range ids {
		b, err := s.openBlock(id)
		if err != nil {
			s.aside[s.blockDir(id)] = true
			if err := s.quarantine(id, err); disk.Full(err) {
				s.o.Logger.Error("a damaged block is not used, but could not be set aside", "block", id, "err", err)
			} else if err != nil {
				return err
			}
			continue
		}
		s.add(b)
	}
	for _, id := range compact.Superseded(s.metas()) {
		if err := s.remove(id); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) openBlock(id ulid.ULID) (*block.Block, error) {
	b, err := block.Open(s.blockDir(id), block.Options{FS: s.o.FS, Logger: s.o.Logger, Cache: s.cache, Packs: s.o.Packs})
	if err == nil && b.Reindexed() {
		s.m.reindexed.Inc()
	}
	return b, err
}

// openMade opens a new block. If it is damaged, openMade removes it: its samples still exist in its
// sources.
func (s *Store) openMade(id ulid.ULID) (*block.Block, error) {
	b, err := s.openBlock(id)
	if err != nil {
		return nil, errors.Join(err, block.Remove(s.o.FS, s.blockDir(id)))
	}
	return b, nil
}

func (s *Store) metas() []block.Meta {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	metas := make([]block.Meta, 0, len(s.blocks)+len(s.coarse))
	for _, b := range s.blocks {
		metas = append(metas, b.Meta())
	}
	for _, b := range s.coarse {
		metas = append(metas, b.Meta())
	}
	return metas
}

// add puts an open block into the view. The caller holds viewMu, or nobody else has the store yet.
func (s *Store) add(b *block.Block) {
	s.latest = max(s.latest, b.Meta().MaxTime)
	if b.Meta().Resolution > 0 {
		s.coarse = append(s.coarse, b)
	} else {
		s.blocks = append(s.blocks, b)
	}
}

// remove deletes blocks with their samples. Readers that have the blocks open keep them.
func (s *Store) remove(ids ...ulid.ULID) error {
	s.tombMu.Lock()
	s.viewMu.Lock()
	gone := s.take(ids)
	s.viewMu.Unlock()
	s.tombMu.Unlock()
	for _, b := range gone {
		s.forgetDigests(b, shard.All())
	}
	return s.erase(gone)
}

// replace puts a new block into the place of the blocks that it was merged from. A nil block means
// that nothing was left of them. After an error the old blocks are still there, and the new one is
// removed.
func (s *Store) replace(v *view.View, made *block.Block, old ...ulid.ULID) error {
	gone, err := s.publish(v, made, old)
	if err != nil {
		if made != nil {
			made.Release()
			err = errors.Join(err, block.Remove(s.o.FS, made.Dir()))
		}
		return err
	}
	if v.Own != nil {
		foreign := shard.All()
		foreign.Minus(v.Own)
		for _, b := range gone {
			s.forgetDigests(b, foreign)
		}
	}
	return s.erase(gone)
}

// publish swaps blocks in the view and returns the old ones. A delete may have come after the merge
// read its sources, so publish first applies all tombstones to the new block.
func (s *Store) publish(v *view.View, made *block.Block, old []ulid.ULID) (gone []*block.Block, err error) {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	var m tombstone.Mask
	if made != nil {
		if m, err = tombstone.MaskOf(made, s.tombs.Tombstones); err != nil {
			return nil, err
		}
	}
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if !s.mayDrop(v.Own) {
		return nil, errReowned
	}
	if made != nil {
		if len(m) > 0 {
			s.masks = maps.Clone(s.masks)
			s.masks[made] = m
		}
		s.add(made)
	}
	return s.take(old), nil
}

// take removes blocks from the view. The caller holds tombMu and viewMu, and passes the result to
// erase.
func (s *Store) take(ids []ulid.ULID) (taken []*block.Block) {
	masks := maps.Clone(s.masks)
	gone := func(b *block.Block) bool {
		if !slices.Contains(ids, b.Meta().ULID) {
			return false
		}
		taken = append(taken, b)
		delete(masks, b)
		return true
	}
	s.blocks, s.coarse = slices.DeleteFunc(s.blocks, gone), slices.DeleteFunc(s.coarse, gone)
	s.masks = masks
	return taken
}

// forgetDigests tells the ledger that samples of a block in some partitions are gone.
func (s *Store) forgetDigests(b *block.Block, parts *shard.Set) {
	if m := b.Meta(); m.Resolution == 0 {
		s.ledger.Forget(m.MinTime, m.MaxTime, parts)
	}
}

// inherit gives a merged block the sum of its sources' digests. This is right if the merge dropped
// no sample and no sample was in two sources.
func inherit(ctx context.Context, made *block.Block, old []*block.Block) {
	samples := uint64(0)
	for _, b := range old {
		if samples += b.Meta().Samples; b.Meta().Resolution > 0 || !b.HasDigests() {
			return
		}
	}
	if samples != made.Meta().Samples {
		return
	}
	var ds []block.Digests
	for _, b := range old {
		d, err := b.Digests(ctx)
		if err != nil {
			return // they are computed when needed
		}
		ds = append(ds, d)
	}
	made.SetDigests(block.SumDigests(ds...))
}

// erase deletes the files of blocks that are out of the view.
func (s *Store) erase(taken []*block.Block) error {
	for _, b := range taken {
		b.Release()
		s.left = append(s.left, b.Dir())
	}
	return s.eraseLeft()
}

// eraseLeft deletes the files of old blocks, including those that could not be deleted before. The
// next start recognises an old block by the merged block that names it as a parent. So no merge may
// run before eraseLeft succeeds. The caller holds compactMu, or nobody else has the store yet.
func (s *Store) eraseLeft() error {
	var errs []error
	s.left = slices.DeleteFunc(s.left, func(dir string) bool {
		err := block.Remove(s.o.FS, dir)
		errs = append(errs, err)
		return err == nil
	})
	return errors.Join(errs...)
}
