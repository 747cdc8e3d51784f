package store

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/minitrue/minitrue/chunk/head"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/wal"
)

// Append stores a batch. When it returns nil, everything but b.Rejected is durable and visible. If
// the log has a sync interval, it is handed to the operating system instead.
//
// After an error the caller must not acknowledge anything. The error is
//
//   - [series.ErrUnavailable] if the log cannot be written,
//   - [series.ErrOverload] if memory is full because the disk is too slow,
//   - [series.ErrUnknownSeries] if a series without a key is not active.
func (s *Store) Append(ctx context.Context, b *series.Batch) error {
	p, err := s.begin(ctx, b)
	if err != nil {
		return err
	}
	return s.await(p)
}

// begun is a batch that is in memory and in the log, but perhaps not yet on disk.
type begun struct {
	pos     wal.Position // 0 if there was nothing to log
	samples int
}

// begin is Append without the wait for the disk.
func (s *Store) begin(ctx context.Context, b *series.Batch) (begun, error) {
	err := s.reserve.Err()
	if err == nil {
		err = s.mend()
	}
	if err != nil {
		return begun{}, fmt.Errorf("append: %w", err)
	}
	if err := s.awaitRoom(ctx); err != nil {
		return begun{}, err
	}
	w := works.Get().(*work)
	defer works.Put(w)
	s.gate.RLock()
	pos, err := s.put(b, w)
	full := s.activeFull()
	s.gate.RUnlock()
	if full {
		signal(s.full)
	}
	if err != nil {
		return begun{}, fmt.Errorf("append: %w", err)
	}
	return begun{pos, w.samples}, nil
}

// await waits until a begun batch is durable.
func (s *Store) await(p begun) error {
	if p.pos == 0 {
		return nil
	}
	if err := s.wal.Sync(p.pos); err != nil {
		s.broken.Store(true)
		s.m.failed.Inc()
		return fmt.Errorf("append: %w: %w", series.ErrUnavailable, err)
	}
	s.m.samples.Add(float64(p.samples))
	return nil
}

// work is memory that Append reuses.
type work struct {
	ids     []series.ID
	refs    []head.Ref
	keys    [][]byte
	newIDs  []series.ID
	newRefs []head.Ref
	newAt   []int
	rec     []byte
	enc     wal.SampleEncoder
	samples int
}

var works = sync.Pool{New: func() any { return new(work) }}

// resize returns a slice of n elements with arbitrary values.
func resize[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}

// put writes a batch to the log and to the memtable. The caller holds gate for reading, and then
// syncs the log up to the returned position.
func (s *Store) put(b *series.Batch, w *work) (wal.Position, error) {
	if err := s.resolve(b, w); err != nil {
		return 0, err
	}
	b.RejectLarge()
	if err := s.logKeys(b, w); err != nil {
		return 0, err
	}
	pos, err := s.logSamples(b, w)
	if err != nil {
		return 0, err
	}
	s.active.Append(b, w.refs)
	for _, h := range b.Histograms {
		if b.Series[h.Series].Bad {
			continue
		}
		if err := s.active.AppendHistogram(w.refs[h.Series], h); err != nil {
			return 0, err
		}
	}
	for _, e := range b.Exemplars {
		if !b.Series[e.Series].Bad {
			s.exemplars.Add(s.active.Registry, w.refs[e.Series], e.Exemplar)
		}
	}
	return pos, nil
}

// resolve finds the ref of each series of a batch, and registers new series. It rejects invalid
// label sets.
func (s *Store) resolve(b *series.Batch, w *work) error {
	n := len(b.Series)
	w.refs = resize(w.refs, n)
	ids := b.IDs
	if len(ids) == 0 {
		w.ids = resize(w.ids, n)
		ids = w.ids
		for i := range b.Series {
			ids[i] = series.HashKey(b.Series[i].Key)
		}
	}
	if s.active.Registry.Lookup(ids, w.refs) == 0 {
		return nil
	}
	for i, ref := range w.refs {
		if ref == 0 && b.Series[i].Key == nil && len(b.IDs) > 0 {
			return fmt.Errorf("series %d, %s: %w", i+1, ids[i], series.ErrUnknownSeries)
		}
	}
	w.keys, w.newIDs, w.newAt = w.keys[:0], w.newIDs[:0], w.newAt[:0]
	for i, ref := range w.refs {
		if ref != 0 || b.Series[i].Bad {
			continue
		}
		key, id := b.Series[i].Key, ids[i]
		canonical, err := series.CheckKey(key, s.o.Limits)
		if err != nil {
			s.reject(b, i, err)
			continue
		}
		if !canonical {
			loose := key
			key = nil
			if err := series.EachLabel(loose, func(name, value string) { key = series.AppendLabel(key, name, value) }); err != nil {
				return err
			}
			id = series.HashKey(key)
		}
		w.keys, w.newIDs, w.newAt = append(w.keys, key), append(w.newIDs, id), append(w.newAt, i)
	}
	w.newRefs = resize(w.newRefs, len(w.keys))
	limit := head.Limit{Series: s.o.MaxSeries, Bytes: s.o.SeriesBytes}
	if err := s.active.Registry.Register(w.keys, w.newIDs, w.newRefs, limit); err != nil {
		return err
	}
	var full error // another node may pass its text on
	for j, i := range w.newAt {
		if w.refs[i] = w.newRefs[j]; w.refs[i] == 0 {
			if full == nil {
				full = s.fullOfSeries()
			}
			s.refused.Store(true)
			b.Reject(i, "max_series", fmt.Errorf("%s is new, and %w", series.KeyText(b.Series[i].Key), full))
		}
	}
	clear(w.keys) // drop the references to the caller's keys
	return nil
}

// fullOfSeries is why new series are refused.
func (s *Store) fullOfSeries() error {
	n := s.active.Registry.Count()
	if s.o.MaxSeries > 0 && n >= s.o.MaxSeries {
		return fmt.Errorf("the node has %d active series, as many as it may: see --max-series", s.o.MaxSeries)
	}
	return fmt.Errorf("the labels of the node's %d active series take %d MiB of memory, as much as they may: use fewer or shorter labels, or raise --memory",
		n, s.o.SeriesBytes>>20)
}

func (s *Store) reject(b *series.Batch, i int, err error) {
	reason := "labels"
	var le *series.LabelError
	if errors.As(err, &le) {
		reason = le.Reason
	}
	b.Reject(i, reason, fmt.Errorf("series %d: %w", b.Number(i), err))
}

// awaitRoom waits while the active memtable is too large because the flush before it still runs.
func (s *Store) awaitRoom(ctx context.Context) error {
	s.gate.RLock()
	over := s.filled(s.active) >= overfull
	s.gate.RUnlock()
	if !over {
		return nil
	}
	s.m.stalls.Inc()
	signal(s.full)
	stop := context.AfterFunc(ctx, func() {
		s.viewMu.Lock()
		defer s.viewMu.Unlock()
		s.room.Broadcast()
	})
	defer stop()
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	for s.filled(s.tables[0]) >= overfull {
		if s.stuck.Load() {
			return fmt.Errorf("append: %w: recent samples fill the memory and cannot be written to disk", series.ErrUnavailable)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("append: %w: recent samples fill the memory and are still being written to disk", series.ErrOverload)
		}
		s.room.Wait()
	}
	return nil
}
