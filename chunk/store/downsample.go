package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/store/retention"
)

// downsampled reports whether the samples of a block before a time are in buckets of the next
// resolution. Only then may they expire. For a block of buckets it looks at the next coarser ones.
func (s *Store) downsampled(metas []block.Meta, m block.Meta, before int64, c retention.Cuts) bool {
	level := s.level(m)
	if level < 0 || level == len(s.o.Downsample) {
		return true
	}
	step := s.o.Downsample[level].Step.Milliseconds()
	made := slices.DeleteFunc(slices.Clone(metas), func(m block.Meta) bool { return m.Resolution != step })
	made = append(made, block.Meta{Origin: block.Origin{Covers: s.doneDays(metas, level, c)}})
	return compact.Covered(made, block.Coverage{Start: m.MinTime - 1, End: min(m.MaxTime, before-1), Generation: m.Generation})
}

// doneDays returns the days for which the ith resolution needs no buckets: days without samples,
// and days that its retention no longer keeps. The next resolution is made from this one. So an
// expired day is done only when the next resolution is done with it too.
func (s *Store) doneDays(metas []block.Meta, i int, c retention.Cuts) []block.Coverage {
	expired := []block.Coverage{{Start: math.MinInt64, End: math.MaxInt64, Generation: math.MaxUint64}}
	if i+1 < len(s.o.Downsample) {
		expired = s.doneDays(metas, i+1, c)
		for _, m := range metas {
			if m.Resolution == s.o.Downsample[i+1].Step.Milliseconds() {
				expired = append(expired, m.Covers...)
			}
		}
	}
	for j := range expired {
		expired[j].End = min(expired[j].End, c.Least(i+1))
	}
	return append(expired, s.emptyDays(s.o.Downsample[i].Step.Milliseconds())...)
}

// emptyDays returns the days without samples in the partitions that this node owns. The caller
// holds compactMu.
func (s *Store) emptyDays(step int64) []block.Coverage {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if s.own != s.emptyFor {
		s.empty, s.emptyFor = map[int64][]block.Coverage{}, s.own
	}
	return s.empty[step]
}

// downsample does one job of downsampling, if there is one.
func (s *Store) downsample(ctx context.Context, now int64, o compact.Options, share float64) (done bool, err error) {
	from := int64(0)
	metas := s.metas()
	p, c := s.kept()
	for i, r := range s.o.Downsample {
		to := r.Step.Milliseconds()
		own := o
		own.MaxRange = cmp.Or(o.MaxRange, p.Span(c, i+1, now))
		jobs := compact.PlanDownsample(metas, now, from, to, s.doneDays(metas, i, c), own)
		from = to
		if len(jobs) == 0 {
			continue
		}
		err := s.downsampleJob(ctx, jobs[0], share)
		if _, away := errors.AsType[*block.AwayError](err); away { // merges must go on
			s.o.Logger.Warn("downsampling waits for the bucket", "err", err)
			return false, nil
		}
		return true, err
	}
	return false, nil
}

// downsampleJob does a job. Its sources are blocks of the store, or received ones.
func (s *Store) downsampleJob(ctx context.Context, job compact.DownsampleJob, share float64, received ...*block.Block) error {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	meta, err := compact.Downsample(ctx, job, slices.Concat(v.Blocks, v.Coarse, received), s.blocksDir(), compact.MergeOptions{
		Writer: block.WriterOptions{FS: s.o.FS}, Share: share, Seq: v.Seq, Deleted: v.DeletedOf, Keep: v.Own,
	})
	var old []ulid.ULID
	if job.Old != (ulid.ULID{}) {
		old = append(old, job.Old)
	}
	if errors.Is(err, block.ErrEmpty) {
		if err := s.replace(v, nil, old...); err != nil {
			return err
		}
		s.empty[job.Resolution] = append(s.empty[job.Resolution], job.Days...)
		return nil
	}
	if err != nil {
		return err
	}
	s.o.Logger.Info("downsampled", "resolution", time.Duration(job.Resolution)*time.Millisecond, "days", len(job.Days), "block", meta.ULID)
	made, err := s.openMade(meta.ULID)
	if err != nil {
		return err
	}
	return s.replace(v, made, old...)
}
