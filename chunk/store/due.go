package store

import (
	"context"
	"fmt"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/minitrue/minitrue/chunk/store/view"
)

// maxLog bounds the log of one memtable. Samples that are sent again take no memory, but room in
// the log.
const maxLog = 1 << 30

// seriesLog raises that bound for very many series: the log has their labels too.
const seriesLog = 4 * seriesRoom

// firstLeast is the smallest part of MemtableBytes and FlushAge that stagger chooses.
const firstLeast = 0.5

// stagger makes the active memtable full and old earlier, by a part that depends on the node's
// name.
//
// Replicas get the same writes. If they began a memtable together, at a start or because a client
// asked all of them for a flush, they would flush together from then on. The caller holds gate for
// writing, or nobody else has the store yet.
func (s *Store) stagger() {
	if s.o.Node == "" {
		return
	}
	h := xxh3.HashStringSeed(s.o.Node, s.staggers)
	s.staggers++
	s.fullAt = firstLeast + (1-firstLeast)*float64(h>>11)/(1<<53)
}

const (
	// seriesRoom is the memory for the samples of a series, in bytes. A flush writes the labels of
	// each series, so each must bring enough samples to pay for that.
	seriesRoom = 128
	// overfull is how full the active memtable is when writes wait for the flush before it.
	overfull = 1.25
)

// filled returns how full a memtable is. 1 means full.
func (s *Store) filled(t *view.Table) float64 {
	return float64(t.Bytes()) / float64(max(s.o.MemtableBytes, min(t.Entries()*seriesRoom, s.o.MemtableMost)))
}

// activeFull reports whether the active memtable is full. The caller holds gate.
func (s *Store) activeFull() bool {
	return s.filled(s.active) >= s.fullAt
}

func (s *Store) activeOld(age time.Duration) bool {
	return float64(age) >= s.fullAt*float64(s.o.FlushAge)
}

func (s *Store) freezeIfDue() error {
	if !s.due() {
		return nil
	}
	s.gate.Lock()
	defer s.gate.Unlock()
	return s.exchange()
}

// due reports whether the active memtable should be frozen: it is full or old, or its log is long.
// It waits for the flush of the memtable before it. Otherwise a slow disk would let memory grow
// without bound.
func (s *Store) due() bool {
	s.gate.RLock()
	defer s.gate.RUnlock()
	now := s.o.Now()
	waits := s.waiting() > 0
	must := !waits && (s.wal.Size() >= max(maxLog, min(s.active.Entries()*seriesLog, 4*s.o.MemtableMost)) || s.idleShouldGo(now)) // also for metadata, exemplars and series without samples
	if s.active.Samples() == 0 {
		s.active.Born.Store(now.UnixNano())
		return must
	}
	age := time.Duration(now.UnixNano() - s.active.Born.Load())
	if age < 0 { // the clock went back
		s.active.Born.Store(now.UnixNano())
	}
	return must || !waits && (s.activeFull() || s.activeOld(age))
}

// manySeries is the size of a registry at which idle series are a reason to freeze early.
const manySeries = 2 << 20

// idleShouldGo reports whether there are too many series, and many of them idle. Counting is slow,
// so it counts once a minute.
func (s *Store) idleShouldGo(now time.Time) bool {
	if s.active.Registry.Count() < manySeries && !s.refused.Load() || now.Sub(s.looked) < time.Minute {
		return false
	}
	s.looked = now
	s.refused.Store(false)
	return s.active.Crowded()
}

// flushInTime flushes the frozen memtables at a pace that keeps up with writes.
func (s *Store) flushInTime(ctx context.Context) error {
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	if s.waiting() == 0 && s.undropped > 0 { // the log must work to carry metadata over
		if err := s.mend(); err != nil {
			return fmt.Errorf("flush: %w", err)
		}
	}
	return s.flushFrozen(ctx)
}

// flushRest returns the function that a flush calls often to throttle itself.
func (s *Store) flushRest(ctx context.Context) func() {
	limiter := s.o.limiter
	return func() { limiter.Pause(ctx, s.flushShare()) }
}

// lockFlush takes flushMu and lets flushes run at full speed, including the current one, until
// unlock.
func (s *Store) lockFlush() (unlock func()) {
	s.flushWaiters.Add(1)
	s.flushMu.Lock()
	return func() {
		s.flushMu.Unlock()
		s.flushWaiters.Add(-1)
	}
}

// fullSpeedAt is how full the active memtable is when the flush before it runs at full speed.
const fullSpeedAt = 0.25

// flushShare returns the share of the time in which a flush works. It grows as the active memtable
// fills up. A flush thus has hours when there are few writes, and replicas do not all stop for a
// flush at the same moment.
func (s *Store) flushShare() float64 {
	if s.flushWaiters.Load() > 0 {
		return 1
	}
	s.gate.RLock()
	filled := s.filled(s.active)
	s.gate.RUnlock()
	return min(1, s.o.FlushShare+(1-s.o.FlushShare)*filled/fullSpeedAt)
}
