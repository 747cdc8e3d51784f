package store

import (
	"errors"
	"slices"
	"time"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/shard"
)

func (s *Store) level(m block.Meta) int { return retention.Level(s.o.Downsample, m) }

// Retain sets the rules of retention. When it returns, samples that the rules no longer keep are
// hidden. They leave the disk later.
func (s *Store) Retain(rules []retention.Rule) {
	s.viewMu.Lock()
	s.policy = retention.New(s.o.Retention, s.o.Downsample, rules)
	s.viewMu.Unlock()
	signal(s.merge)
}

// Shortest returns the shortest retention of any series; 0 means for ever.
func (s *Store) Shortest() (d time.Duration) {
	p, _ := s.kept()
	for _, keep := range p.Keep {
		if keep[0] > 0 && (d == 0 || keep[0] < d) {
			d = keep[0]
		}
	}
	return d
}

// Keeps returns how long the samples of a series are kept; 0 means for ever.
func (s *Store) Keeps(key []byte) time.Duration {
	p, _ := s.kept()
	return p.Keep[p.ClassOfKey(key)][0]
}

// Oldest returns the time (ms) before which no sample is kept, or 0 if all are.
func (s *Store) Oldest() int64 {
	_, c := s.kept()
	return max(0, c.Least(0))
}

// Expiring reports whether the retention of some series ends between two times (ms).
func (s *Store) Expiring(from, to int64) bool {
	_, c := s.kept()
	return slices.ContainsFunc(c, func(levels []int64) bool { return from < levels[0] && levels[0] < to })
}

// kept returns the retention of this moment.
func (s *Store) kept() (*retention.Policy, retention.Cuts) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	return s.policy, s.policy.Cuts(s.newest())
}

// newest returns the time of the newest sample, or the current time if that is earlier. Retention
// counts from it, so a clock that jumps ahead deletes nothing. The caller holds viewMu.
func (s *Store) newest() int64 {
	t := s.latest
	for _, m := range s.tables {
		if lo, hi := m.Bounds(); lo <= hi {
			t = max(t, hi)
		}
	}
	return min(t, s.o.Now().UnixMilli())
}

// Own sets the partitions that this node keeps. Merges drop all others. Nil, the default, keeps
// everything.
//
// Call Own before you append to a partition that is new in the set. When Own returns, no merge
// drops samples of that partition any more. Own does not limit readers. The caller must not change
// the set later.
func (s *Store) Own(parts *shard.Set) {
	s.viewMu.Lock()
	s.own = parts
	s.viewMu.Unlock()
	signal(s.merge)
}

// errReowned means that a merge would drop partitions that this node owns by now. It must be
// planned again.
var errReowned = errors.New("partitions came to be owned while others' series were dropped")

// mayDrop reports whether a merge that kept only some partitions is still valid. The caller holds
// viewMu.
func (s *Store) mayDrop(kept *shard.Set) bool {
	if kept == nil || kept == s.own {
		return true
	}
	if s.own == nil {
		return false
	}
	more := *s.own
	more.Minus(kept)
	return more.Len() == 0
}
