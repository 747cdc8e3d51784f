package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/head"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/chunk/throttle"
)

// runFlush freezes the active memtable when it is due, and flushes frozen ones.
func (s *Store) runFlush(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.full:
		case <-tick.C:
		}
		if err := s.freezeIfDue(); err != nil {
			s.o.Logger.Error("the memtable could not be frozen", "err", err)
			continue
		}
		err := s.InReserve(func() error { return s.flushInTime(ctx) })
		s.setStuck(err != nil)
		if err != nil && ctx.Err() == nil {
			s.m.flushErrors.Inc()
			s.o.Logger.Error("recent samples could not be written to a block; they are safe in the log, and the next try is in some seconds", "err", err)
			_ = throttle.Sleep(ctx, 5*time.Second)
		}
	}
}

// setStuck records whether flushing fails, and wakes up writers that wait for memory.
func (s *Store) setStuck(stuck bool) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	s.stuck.Store(stuck)
	s.room.Broadcast()
}

// Flush writes everything in memory to blocks.
func (s *Store) Flush(ctx context.Context) error {
	defer s.lockFlush()()
	return s.flushMemory(ctx, false)
}

// flushMemory freezes the active memtable and flushes all frozen ones. If many are waiting because
// flushing fails, it flushes these first. The caller holds flushMu.
func (s *Store) flushMemory(ctx context.Context, always bool) error {
	if s.waiting() >= mostWaiting {
		if err := s.flushFrozen(ctx); err != nil {
			return err
		}
	}
	err := s.mend()
	if err == nil {
		err = s.freeze(always)
	}
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return s.flushFrozen(ctx)
}

// flushFrozen flushes the frozen memtables, oldest first. The caller holds flushMu.
func (s *Store) flushFrozen(ctx context.Context) error {
	for {
		s.viewMu.Lock()
		n := len(s.tables)
		t := s.tables[n-1]
		s.viewMu.Unlock()
		if n == 1 {
			return s.dropLog(s.flushRest(ctx))
		}
		if err := s.flush(ctx, t); err != nil {
			return err
		}
	}
}

// flush writes a frozen memtable to blocks, swaps it for them, and drops its log.
func (s *Store) flush(ctx context.Context, t *view.Table) error {
	start := s.o.Now()
	rest := s.flushRest(ctx)
	if err := s.repairTombstones(); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	var made []*block.Block
	origin := block.Origin{Generation: s.nextGeneration(), Seq: s.Seq()}
	for _, r := range ranges(t.Memtable) {
		b, err := s.writeBlock(ctx, t, r, origin, rest)
		if err != nil {
			for _, b := range made {
				b.Release()
				err = errors.Join(err, block.Remove(s.o.FS, s.blockDir(b.Meta().ULID)))
			}
			return fmt.Errorf("flush: %w", err)
		}
		if b != nil {
			made = append(made, b)
		}
	}
	s.viewMu.Lock()
	s.tables = slices.DeleteFunc(s.tables, func(o *view.Table) bool { return o == t })
	for _, b := range made {
		s.add(b)
	}
	s.room.Broadcast()
	s.viewMu.Unlock()
	s.undropped = t.End
	s.m.flush.Observe(s.o.Now().Sub(start).Seconds())
	s.o.Logger.Info("flushed", "samples", t.Samples(), "blocks", len(made), "duration", s.o.Now().Sub(start))
	t.Release()
	signal(s.merge)
	return s.dropLog(rest)
}

// nextGeneration returns the generation for a block with new samples.
func (s *Store) nextGeneration() (n uint64) {
	for _, m := range s.metas() {
		n = max(n, m.Generation)
	}
	return n + 1
}

// dropLog removes the log of flushed memtables. A delete must wait for it: the next start would
// replay the deleted samples.
func (s *Store) dropLog(rest func()) error {
	if s.undropped == 0 {
		return nil
	}
	s.gate.RLock()
	err := s.carry()
	s.gate.RUnlock()
	if err == nil {
		if err = s.wal.SyncAll(); err != nil { // even if the log has a sync interval: the old copy of the carried records is about to go
			s.broken.Store(true)
		}
	}
	if err == nil {
		err = s.wal.Drop(s.undropped, rest)
	}
	if err != nil {
		return fmt.Errorf("drop the flushed log: %w", err)
	}
	s.undropped = 0
	return nil
}

// span is a range of windows, both ends inclusive.
type span struct{ first, last int64 }

// The last recentWindows windows of a memtable become one block each. Older samples, of a backfill
// for example, go into at most oldBlocks blocks. Each covers an aligned range of 1, 4, 16 …
// windows, as merges make them.
const (
	recentWindows = 2
	oldBlocks     = 4
)

// ranges splits the time of a memtable into ranges, one for each block.
func ranges(t *head.Memtable) (out []span) {
	windows := t.Windows()
	if len(windows) == 0 {
		return nil
	}
	recent := windows[len(windows)-1] - recentWindows + 1
	n, _ := slices.BinarySearch(windows, recent)
	old := windows[:n]
	for step := int64(1); ; step *= 4 {
		out = out[:0]
		for _, w := range old {
			if len(out) > 0 && w <= out[len(out)-1].last {
				continue
			}
			first := w - (w%step+step)%step
			out = append(out, span{max(first, old[0]), min(first+step, recent) - 1})
		}
		if len(out) <= oldBlocks {
			break
		}
	}
	for _, w := range windows[n:] {
		out = append(out, span{w, w})
	}
	return out
}

func (s *Store) blockDir(id ulid.ULID) string { return blockPath(s.blocksDir(), id) }

// writeBlock writes the samples of a range to a block and opens it. It returns nil if there are
// none.
func (s *Store) writeBlock(ctx context.Context, t *view.Table, r span, origin block.Origin, rest func()) (_ *block.Block, err error) {
	var w *block.Writer
	defer func() {
		if err != nil && w != nil {
			err = errors.Join(err, w.Abort())
		}
	}()
	var sb labels.ScratchBuilder
	var found, chunks []chunk.Chunk
	mint, _ := chunk.WindowBounds(r.first)
	_, maxt := chunk.WindowBounds(r.last)
	cut := chunk.Rewriter{Window: (r.last - r.first + 1) * chunk.Span}
	for i, ref := range t.Registry.Sorted(rest) {
		if i%8 == 0 {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			rest()
		}
		if found, err = t.Chunks(found[:0], ref, mint, maxt); err != nil {
			return nil, err
		}
		if len(found) == 0 {
			continue
		}
		if chunks, err = cut.Append(chunks[:0], found); err != nil {
			return nil, err
		}
		if w == nil {
			if w, err = block.Create(s.blocksDir(), block.WriterOptions{FS: s.o.FS, Pause: rest, Quick: true}); err != nil {
				return nil, err
			}
		}
		ls := t.Registry.Labels(ref, &sb)
		err = w.Append(block.Series{Partition: t.Registry.Partition(ref), Labels: ls}, chunks)
		if err != nil {
			return nil, err
		}
	}
	if w == nil {
		return nil, nil
	}
	meta, err := w.Commit(origin)
	if err != nil {
		return nil, err
	}
	w = nil
	b, err := s.openMade(meta.ULID)
	if err != nil {
		return nil, err
	}
	if err := s.digest(throttle.WithPause(ctx, rest), b); err != nil {
		b.Release()
		return nil, errors.Join(err, block.Remove(s.o.FS, b.Dir()))
	}
	return b, nil
}
