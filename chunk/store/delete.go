package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/shard"
)

// Delete deletes the samples in [mint, maxt] (ms, inclusive) of the selected series, and returns
// how many series had samples there. When it returns nil, the samples are gone from every answer,
// also after a crash. The next merge removes them from the files. Samples that are appended later
// are not deleted, whatever their time.
//
// Delete first flushes memory and drops the log. All samples then lie in blocks, and a tombstone
// needs to be applied to blocks only.
func (s *Store) Delete(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (n int, err error) {
	return s.deleteOnce(ctx, "", mint, maxt, ms, nil)
}

// DeleteOnce is Delete for a caller that may retry. A second delete with the same id does nothing,
// also after a restart, until [Store.ForgetDeletes] forgets the id.
func (s *Store) DeleteOnce(ctx context.Context, id string, mint, maxt int64, ms ...*labels.Matcher) (n int, err error) {
	if id == "" {
		return 0, errors.New("delete: it needs an id to be done once")
	}
	return s.deleteOnce(ctx, id, mint, maxt, ms, nil)
}

// ForgetDeletes forgets the ids of deletes that were done before a time (Unix ms). Nobody may retry
// them later.
func (s *Store) ForgetDeletes(before int64) error {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	next := s.tombs
	next.Applied = slices.DeleteFunc(slices.Clone(next.Applied), func(a tombstone.Applied) bool { return a.Time < before })
	if len(next.Applied) == len(s.tombs.Applied) {
		return nil
	}
	if err := s.setTombs(next, nil); err != nil {
		return fmt.Errorf("forget deletes: %w", err)
	}
	return nil
}

// done reports whether a delete with this id was done.
func (s *Store) done(id string) bool {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	return slices.ContainsFunc(s.tombs.Applied, func(a tombstone.Applied) bool { return a.ID == id })
}

// deleteOnce deletes, and does nothing if the id was used before. An empty id is never remembered.
// replace may append samples that the delete does not hide; it may be nil.
func (s *Store) deleteOnce(ctx context.Context, id string, mint, maxt int64, ms []*labels.Matcher, replace func() error) (n int, err error) {
	if len(ms) == 0 || mint > maxt {
		return 0, errors.New("delete: it needs matchers, and a time range that is not empty")
	}
	defer s.lockFlush()()       // no flush may make a block of older samples without the tombstone
	if id != "" && s.done(id) { // flushMu is held, so no other caller is doing it now
		return 0, nil
	}
	s.exemplarsDeleted = s.exemplars.Delete(mint, maxt, ms) > 0 || s.exemplarsDeleted
	err = s.InReserve(func() error {
		n, err = s.flushAndDelete(ctx, id, mint, maxt, ms, replace)
		return err
	})
	if disk.Full(err) && !errors.Is(err, series.ErrUnavailable) {
		err = fmt.Errorf("%w: %w", series.ErrUnavailable, err)
	}
	if err != nil {
		return 0, fmt.Errorf("delete: %w", err)
	}
	s.m.deletes.Inc()
	s.o.Logger.Info("deleted", "matchers", fmt.Sprint(ms), "series", n)
	signal(s.merge)
	return n, nil
}

// flushAndDelete flushes memory and adds the tombstone. The caller holds flushMu, and may retry
// after an error.
func (s *Store) flushAndDelete(ctx context.Context, id string, mint, maxt int64, ms []*labels.Matcher, replace func() error) (n int, err error) {
	if err := s.flushMemory(ctx, s.exemplarsDeleted); err != nil {
		return 0, err
	}
	s.exemplarsDeleted = false
	if replace != nil {
		if err := replace(); err != nil {
			return 0, fmt.Errorf("correct: %w", err)
		}
	}
	for {
		n, err = s.addTombstone(ctx, id, mint, maxt, ms)
		if err == nil || !s.recovered(err) {
			return n, err
		}
	}
}

// addTombstone adds a tombstone if a block needs it, and remembers the id. Quarantined blocks
// count, since somebody may put them back.
func (s *Store) addTombstone(ctx context.Context, id string, mint, maxt int64, ms []*labels.Matcher) (n int, err error) {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	t := tombstone.New(s.tombs.Seq+1, mint, maxt, ms)
	v := s.view()
	defer v.Close()
	masks := maps.Clone(v.Masks)
	var hit shard.Set // the partitions with deleted samples
	had, hides := map[series.ID]struct{}{}, false
	for _, b := range slices.Concat(v.Blocks, v.Coarse) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		more, err := tombstone.MaskOf(b, []tombstone.Tombstone{t})
		if err != nil {
			return 0, err
		}
		for _, h := range more {
			if err := v.AddDeleted(b, &h, &hit, had); err != nil {
				return 0, err
			}
		}
		if len(more) > 0 {
			hides = true
			masks[b] = append(slices.Clip(masks[b]), more...)
		}
	}
	aside, err := s.absent()
	if err != nil {
		return 0, err
	}
	next := s.tombs
	if hides = hides || t.MayHide(aside); hides {
		next.Seq, next.Tombstones = t.Seq, append(slices.Clip(next.Tombstones), t)
	}
	if id != "" {
		next.Applied = append(slices.Clip(next.Applied), tombstone.Applied{ID: id, Time: s.o.Now().UnixMilli()})
	} else if !hides {
		return 0, nil
	}
	if err := s.setTombs(next, masks); err != nil {
		return 0, err
	}
	s.ledger.Forget(mint, maxt, &hit)
	return len(had), nil
}

// Seq returns the number of the latest delete.
func (s *Store) Seq() uint64 {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	return s.tombs.Seq
}

// loadTombstones reads the tombstones and applies them to the open blocks.
func (s *Store) loadTombstones() error {
	f, err := tombstone.Read(s.dir)
	if err != nil {
		return err
	}
	s.tombs, s.masks = *f, map[*block.Block]tombstone.Mask{}
	for _, b := range slices.Concat(s.blocks, s.coarse) {
		m, err := tombstone.MaskOf(b, f.Tombstones)
		if s.recovered(err) {
			return s.loadTombstones() // without the damaged block, or with its new index
		}
		if err != nil {
			return err
		}
		if len(m) > 0 {
			s.masks[b] = m
		}
		s.tombs.Seq = max(s.tombs.Seq, b.Meta().Seq) // the file may have been removed
	}
	return nil
}

// forgetTombstones drops tombstones that hide nothing in any block, quarantined blocks included.
func (s *Store) forgetTombstones() error {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	s.viewMu.Lock()
	needed := map[uint64]bool{}
	for _, m := range s.masks {
		for _, h := range m {
			needed[h.Seq] = true
		}
	}
	s.viewMu.Unlock()
	aside, err := s.absent()
	if err != nil {
		return fmt.Errorf("forget deletes: %w", err)
	}
	next := s.tombs
	next.Tombstones = slices.DeleteFunc(slices.Clone(next.Tombstones), func(t tombstone.Tombstone) bool { return !needed[t.Seq] && !t.MayHide(aside) })
	if len(next.Tombstones) == len(s.tombs.Tombstones) {
		return nil
	}
	if left, err := s.blocksLeft(); left || err != nil {
		return err
	}
	return s.setTombs(next, nil)
}

// blocksLeft reports whether the disk has blocks that are not in the view. The next start would
// open them.
func (s *Store) blocksLeft() (bool, error) {
	if err := s.o.FS.SyncDir(s.blocksDir()); err != nil {
		return false, fmt.Errorf("forget deletes: %w", err)
	}
	ids, err := block.List(s.blocksDir())
	if err != nil {
		return false, fmt.Errorf("forget deletes: %w", err)
	}
	metas := s.metas()
	return slices.ContainsFunc(ids, func(id ulid.ULID) bool {
		return !slices.ContainsFunc(metas, func(m block.Meta) bool { return m.ULID == id })
	}), nil
}

// setTombs makes tombstones durable, and then visible to readers. If masks is nil, the masks stay.
// The caller holds tombMu.
func (s *Store) setTombs(next tombstone.File, masks map[*block.Block]tombstone.Mask) error {
	s.tombsStale = true
	if err := next.Write(s.o.FS, s.dir); err != nil {
		return err
	}
	s.tombsStale = false
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	s.tombs = next
	if masks != nil {
		s.masks = masks
	}
	return nil
}

// repairTombstones writes the tombstones again if a delete failed. The failed delete may have left
// a tombstone on the disk. After the next start it would hide samples that came later. So
// repairTombstones runs before a new block is made.
func (s *Store) repairTombstones() error {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	if !s.tombsStale {
		return nil
	}
	return s.setTombs(s.tombs, nil)
}
