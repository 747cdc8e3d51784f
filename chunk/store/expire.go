package store

import (
	"math"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/view"
)

// expireAfter is how long (ms) expired samples may stay in a block before it is rewritten. Together
// with the length of a window and the duration of a merge, this removes them within a day.
const expireAfter = int64(20 * time.Hour / time.Millisecond)

// retain removes blocks that have expired as a whole. If blocks still take more room than allowed,
// it removes the oldest.
func (s *Store) retain(now int64) error {
	metas := s.metas()
	_, cuts := s.kept()
	var gone []ulid.ULID
	for _, m := range metas {
		if level := s.level(m); m.MaxTime < s.removable(metas, m, now, cuts.Least(level), cuts) {
			gone = append(gone, m.ULID)
		}
	}
	left := slices.DeleteFunc(metas, func(m block.Meta) bool { return slices.Contains(gone, m.ULID) })
	gone = append(gone, compact.Expired(left, now, 0, s.o.RetentionSize)...)
	if len(gone) == 0 {
		return nil
	}
	s.o.Logger.Info("removing blocks that retention allows no longer", "blocks", len(gone))
	return s.remove(gone...)
}

// removable returns cut if samples of a block before cut may be removed now, and retention.Never if
// not. Samples stay until their buckets are made. The caller holds compactMu.
func (s *Store) removable(metas []block.Meta, m block.Meta, now, cut int64, all retention.Cuts) int64 {
	if m.MinTime >= cut || now < s.removeFrom || !s.downsampled(metas, m, cut, all) {
		return retention.Never
	}
	return cut
}

// dropped returns a function that says what a merge leaves out of a series: deleted and expired
// samples.
func (s *Store) dropped(v *view.View, in []*block.Block) (func(*block.Block, uint32) []chunk.Interval, error) {
	type expiry struct {
		until   []int64 // by class
		classes []uint16
	}
	metas, now := s.metas(), s.o.Now().UnixMilli()
	of := map[*block.Block]expiry{}
	for _, b := range in {
		m := b.Meta()
		x := expiry{until: make([]int64, len(v.Policy.Keep))}
		for class := range x.until {
			x.until[class] = s.removable(metas, m, now, v.Cuts.Of(class, s.level(m)), v.Cuts)
		}
		if slices.Max(x.until) == retention.Never {
			continue
		}
		var err error
		if x.classes, err = v.Policy.Classes(b); err != nil {
			return nil, err
		}
		of[b] = x
	}
	return func(b *block.Block, ord uint32) []chunk.Interval {
		gone := v.DeletedOf(b, ord)
		if x, ok := of[b]; ok {
			if until := x.until[retention.ClassOf(x.classes, ord)]; until != retention.Never {
				gone = append(gone, chunk.Interval{Min: math.MinInt64, Max: until - 1})
			}
		}
		return gone
	}, nil
}

// planExpired returns blocks to rewrite because they have had expired samples for a while.
func (s *Store) planExpired(now int64, o compact.Options) (jobs []compact.Job, err error) {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	metas := s.metas()
	s.ages.Keep(metas)
	for _, b := range local(v) {
		m := b.Meta()
		first, err := v.FirstTimes(b)
		if err != nil {
			return nil, err
		}
		for class, t := range first {
			cut := v.Cuts.Of(class, s.level(m))
			if cut != retention.Never && t < cut-expireAfter && s.removable(metas, m, now, cut, v.Cuts) != retention.Never {
				jobs = append(jobs, compact.Job{Blocks: []ulid.ULID{m.ULID}, Range: compact.RangeOf(m, o)})
				break
			}
		}
	}
	return jobs, nil
}

// grace is how long a stricter retention only hides samples, so that a person can notice a mistake.
const grace = time.Hour

// unusual is a margin in ms. Samples that are older than the retention by more than that were kept
// by an earlier, longer retention.
const unusual = int64(28 * time.Hour / time.Millisecond)

// loss is what a stricter retention takes from one class and level.
type loss struct {
	found  bool
	oldest int64
}

// losses are by class and level.
type losses struct {
	v  *view.View
	of [][]loss
}

// add notes the time of the first sample of a class somewhere.
func (l losses) add(class, level int, first int64) {
	if cut := l.v.Cuts.Of(class, level); cut == retention.Never || first >= cut-unusual {
		return
	}
	at := &l.of[class][level]
	if !at.found || first < at.oldest {
		at.oldest = first
	}
	at.found = true
}

// addMemory notes the first samples in memory.
func (l losses) addMemory() error {
	v := l.v
	if v.Cuts == nil || !slices.ContainsFunc(v.Tables, func(t *view.Table) bool { lo, _ := t.Bounds(); return lo < v.Cuts.Latest()-unusual }) {
		return nil
	}
	hits := v.FindInMemory(nil, nil)
	v.Classify(hits, retention.Never)
	var chunks []chunk.Chunk
	var buf []byte
	for i := range hits {
		for _, t := range v.Tables {
			ref := hits[i].RefIn(t)
			if ref == 0 {
				continue
			}
			var err error
			if chunks, err = t.Scan(chunks[:0], &buf, ref, retention.Never, math.MaxInt64, chunk.NeedNone); err != nil {
				return err
			}
			if len(chunks) > 0 {
				l.add(hits[i].Class, 0, chunks[0].MinTime)
			}
		}
	}
	return nil
}

// announce logs what a stricter retention is about to remove, and delays the removal by grace. It
// does so once for each policy.
func (s *Store) announce(said **retention.Policy) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	v := s.view()
	defer v.Close()
	if v.Policy == *said {
		return nil
	}
	lost := losses{v, make([][]loss, len(v.Policy.Keep))}
	for class := range lost.of {
		lost.of[class] = make([]loss, len(s.o.Downsample)+1)
	}
	if err := lost.addMemory(); err != nil {
		return err
	}
	for _, b := range slices.Concat(v.Blocks, v.Coarse) {
		first, err := v.FirstTimes(b)
		if err != nil {
			s.recovered(err)
			return err
		}
		for class, t := range first {
			lost.add(class, s.level(b.Meta()), t)
		}
	}
	*said = v.Policy
	s.say(lost)
	return nil
}

// say logs the losses.
func (s *Store) say(lost losses) {
	until := s.o.Now().Add(grace)
	for class, levels := range lost.of {
		for level, l := range levels {
			if !l.found {
				continue
			}
			s.removeFrom = until.UnixMilli()
			what := "samples"
			if level > 0 {
				what = "statistics of " + s.o.Downsample[level-1].Step.String()
			}
			p := lost.v.Policy
			s.o.Logger.Warn("retention hides old data, and will remove it from the disk; to keep it, set a longer retention and restart before then",
				"what", what, "series", p.Text(class), "keep", p.Keep[class][level],
				"before", time.UnixMilli(lost.v.Cuts.Of(class, level)).UTC(), "oldest", time.UnixMilli(l.oldest).UTC(),
				"removal", until.UTC().Truncate(time.Second))
		}
	}
}
