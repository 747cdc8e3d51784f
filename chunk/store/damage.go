package store

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/shard"
)

// recovered handles an error from reading. If a block is damaged, it rebuilds its index or
// quarantines it. It returns true if the damaged block is no longer in use: the caller should then
// take a new view and try again. The caller holds neither tombMu nor viewMu.
func (s *Store) recovered(err error) bool {
	var damage *block.CorruptError
	if !errors.As(err, &damage) {
		return false
	}
	s.damageMu.Lock()
	defer s.damageMu.Unlock()
	b := s.inView(damage.Block)
	if b == nil {
		return s.aside[damage.Block] // another reader reported it first
	}
	if damage.File == block.IndexFile {
		if b.Err() == nil {
			return true // it is repaired already
		}
		fresh, oerr := s.openBlock(b.Meta().ULID)
		if oerr == nil {
			s.swap(b, fresh)
			s.o.Logger.Warn("a damaged index was made anew while its block was open: nothing is missing", "block", b.Meta().ULID,
				"path", b.Dir(), "file", damage.File, "offset", damage.Offset, "err", err)
			return true
		}
		err = errors.Join(err, oerr)
	}
	s.swap(b, nil)
	s.aside[b.Dir()] = true
	if qerr := s.quarantine(b.Meta().ULID, err); qerr != nil {
		// The block is out of use anyway. The next start tries again.
		s.o.Logger.Error("a damaged block is not used any more, but could not be set aside", "block", b.Meta().ULID, "path", b.Dir(), "err", qerr)
	}
	return true
}

// quarantineDir is the folder for damaged blocks in a data folder.
const quarantineDir = "quarantine"

// quarantine moves a damaged block to a folder where a person can look at it.
func (s *Store) quarantine(id ulid.ULID, why error) error {
	s.m.quarantined.Inc()
	dir := filepath.Join(s.dir, quarantineDir)
	if err := disk.MkdirAll(s.o.FS, dir); err != nil {
		return err
	}
	to := blockPath(dir, id)
	for i := 1; exists(to); i++ { // it was restored, and is damaged again
		to = fmt.Sprintf("%s.%d", blockPath(dir, id), i)
	}
	if err := s.o.FS.Rename(s.blockDir(id), to); err != nil {
		return fmt.Errorf("quarantine block %s: %w", id, err)
	}
	file, offset := "", int64(-1)
	var damage *block.CorruptError
	if errors.As(why, &damage) {
		file, offset = damage.File, damage.Offset
	}
	s.o.Logger.Error("a damaged block was set aside: its samples are missing from answers",
		"block", id, "path", to, "file", file, "offset", offset, "err", why)
	return errors.Join(s.o.FS.SyncDir(s.blocksDir()), s.o.FS.SyncDir(dir))
}

// quarantined describes the quarantined blocks, which somebody may put back. A block with an
// unreadable meta.json may have samples at any time.
func (s *Store) quarantined() ([]block.Meta, error) {
	dir := filepath.Join(s.dir, quarantineDir)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	var metas []block.Meta
	for _, e := range entries {
		m, err := block.ReadMeta(filepath.Join(dir, e.Name()))
		if err != nil {
			m = anyBlock()
		}
		metas = append(metas, m)
	}
	return metas, nil
}

// anyBlock describes an unknown block.
func anyBlock() block.Meta { return block.Meta{MinTime: math.MinInt64, MaxTime: math.MaxInt64} }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// inView returns the open block in a folder, or nil.
func (s *Store) inView(dir string) *block.Block {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	for _, b := range slices.Concat(s.blocks, s.coarse) {
		if b.Dir() == dir {
			return b
		}
	}
	return nil
}

// swap replaces an open block by a fresh one of the same folder, or by nothing. If the old block is
// not in the view any more, swap closes the fresh one.
func (s *Store) swap(old, fresh *block.Block) {
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if !slices.Contains(s.blocks, old) && !slices.Contains(s.coarse, old) {
		if fresh != nil {
			fresh.Release()
		}
		return
	}
	masks := maps.Clone(s.masks)
	if m, ok := masks[old]; ok && fresh != nil {
		masks[fresh] = m
	}
	delete(masks, old)
	s.masks = masks
	is := func(b *block.Block) bool { return b == old }
	s.blocks, s.coarse = slices.DeleteFunc(s.blocks, is), slices.DeleteFunc(s.coarse, is)
	if fresh != nil {
		s.add(fresh)
	} else {
		s.forgetDigests(old, shard.All())
	}
	old.Release()
}
