package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/chunk/store/view"
)

// runCompact compacts when blocks have changed, and at least once a minute.
func (s *Store) runCompact(ctx context.Context) error {
	tick := time.NewTicker(time.Minute)
	defer tick.Stop()
	var said *retention.Policy // the last policy that announce has logged
	for {
		err := s.announce(&said)
		if err == nil {
			err = s.InReserve(func() error { return s.Compact(ctx) })
		}
		if err != nil && ctx.Err() == nil {
			s.m.compactErrors.Inc()
			s.o.Logger.Error("blocks could not be merged; nothing is lost, and the next try is in a minute", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.merge:
		case <-tick.C:
		}
	}
}

// Compact applies retention, downsamples, and merges blocks until there is nothing left to do.
func (s *Store) Compact(ctx context.Context) error {
	return s.settle(ctx, s.o.Compact, s.o.CompactShare)
}

// CompactAll merges at full speed, and does not wait until a merge is worth its cost.
func (s *Store) CompactAll(ctx context.Context) error {
	o := s.o.Compact
	o.Force = true
	return s.settle(ctx, o, 1)
}

func (s *Store) settle(ctx context.Context, o compact.Options, share float64) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	for {
		if err := s.repairTombstones(); err != nil {
			return fmt.Errorf("compact: %w", err)
		}
		now := s.o.Now().UnixMilli()
		if err := s.retain(now); err != nil {
			return fmt.Errorf("retention: %w", err)
		}
		if err := s.eraseLeft(); err != nil {
			return fmt.Errorf("compact: %w", err)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		done, err := s.downsample(ctx, now, o, share)
		if errors.Is(err, errReowned) || s.recovered(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("compact: %w", err)
		}
		if done {
			continue
		}
		jobs := s.plan(now, o)
		if len(jobs) == 0 {
			jobs = s.planDeletes(now, o)
		}
		for _, plan := range []func() ([]compact.Job, error){
			func() ([]compact.Job, error) { return s.planExpired(now, o) },
			func() ([]compact.Job, error) { return s.planForeign(o) },
		} {
			if len(jobs) == 0 && err == nil {
				jobs, err = plan()
			}
		}
		if s.recovered(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("compact: %w", err)
		}
		run := s.compact
		if len(jobs) == 0 {
			jobs, run = s.planLong(o), s.split
		}
		if len(jobs) == 0 {
			return s.forgetTombstones()
		}
		if err := run(ctx, jobs[0], share); err != nil && !errors.Is(err, errReowned) && !s.recovered(err) {
			return fmt.Errorf("compact: %w", err)
		}
	}
}

// planDeletes returns blocks to rewrite because of deletes: much of the block is deleted, or the
// delete is old.
func (s *Store) planDeletes(now int64, o compact.Options) (jobs []compact.Job) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	for b, m := range s.masks {
		if b.Stub() {
			continue
		}
		meta := b.Meta()
		much := slices.ContainsFunc(m, func(h tombstone.Hidden) bool {
			return h.Ords == nil || 4*uint64(len(h.Ords)) >= meta.Series
		})
		if o.Force || much || int64(meta.ULID.Time())+cmp.Or(o.Quiet, time.Hour).Milliseconds() <= now {
			jobs = append(jobs, compact.Job{Blocks: []ulid.ULID{meta.ULID}, Range: compact.RangeOf(meta, o)})
		}
	}
	return jobs
}

// compact merges blocks into one.
func (s *Store) compact(ctx context.Context, job compact.Job, share float64) error {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	var in []*block.Block
	for _, b := range slices.Concat(v.Blocks, v.Coarse) {
		if slices.Contains(job.Blocks, b.Meta().ULID) {
			in = append(in, b)
		}
	}
	if len(in) == 0 {
		return nil // they were quarantined or expired
	}
	return s.rewrite(ctx, v, in, compact.MergeOptions{Window: job.Range, Share: share}, job.Blocks)
}

// rewrite merges blocks without deleted and expired samples, and replaces the old blocks by the
// result.
func (s *Store) rewrite(ctx context.Context, v *view.View, in []*block.Block, o compact.MergeOptions, old []ulid.ULID) error {
	start := s.o.Now()
	dropped, err := s.dropped(v, in)
	if err != nil {
		return err
	}
	o.Writer, o.Seq, o.Deleted, o.Keep = block.WriterOptions{FS: s.o.FS}, v.Seq, dropped, v.Own
	meta, err := compact.Merge(ctx, in, s.blocksDir(), o)
	if errors.Is(err, block.ErrEmpty) {
		return s.replace(v, nil, old...)
	}
	if err != nil {
		return err
	}
	made, err := s.openMade(meta.ULID)
	if err != nil {
		return err
	}
	inherit(ctx, made, in)
	if err := s.replace(v, made, old...); err != nil {
		return err
	}
	s.m.compact.Observe(s.o.Now().Sub(start).Seconds())
	s.o.Logger.Info("merged blocks", "blocks", len(in), "block", meta.ULID, "samples", meta.Samples, "duration", s.o.Now().Sub(start))
	return nil
}
