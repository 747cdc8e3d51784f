package store

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

// plan returns merges that are worth their cost.
func (s *Store) plan(now int64, o compact.Options) []compact.Job {
	p, c := s.kept()
	type group struct {
		level int
		span  time.Duration
	}
	groups := map[group][]block.Meta{}
	for _, m := range s.metas() {
		if level := s.level(m); level >= 0 && !m.Stub() {
			g := group{level, p.Span(c, level, m.MaxTime)}
			if level == 0 && s.o.Packs != nil {
				g.span = min(cmp.Or(g.span, Period), Period)
			}
			groups[g] = append(groups[g], m)
		}
	}
	order := make([]group, 0, len(groups))
	for g := range groups {
		order = append(order, g)
	}
	slices.SortFunc(order, func(a, b group) int { return cmp.Or(cmp.Compare(a.level, b.level), cmp.Compare(a.span, b.span)) })
	for _, g := range order {
		own := o
		own.MaxRange = cmp.Or(o.MaxRange, g.span)
		if jobs := compact.Plan(groups[g], now, own); len(jobs) > 0 {
			return jobs
		}
	}
	return nil
}

// planLong returns blocks to split because a shorter retention allows shorter blocks only. Expired
// samples are removed first.
func (s *Store) planLong(o compact.Options) (jobs []compact.Job) {
	if o.MaxRange != 0 || o.Ranges != nil {
		return nil // the caller decides how long blocks may be
	}
	p, c := s.kept()
	for _, m := range s.metas() {
		own := o
		own.MaxRange = p.Span(c, 0, m.MaxTime)
		if least := c.Least(0); m.Resolution > 0 || m.Stub() || own.MaxRange == 0 || least != retention.Never && (m.MinTime < least-expireAfter || m.MaxTime < least) {
			continue
		}
		if r := compact.RangeOf(m, own); m.MaxTime-m.MinTime >= 2*r.Milliseconds() {
			jobs = append(jobs, compact.Job{Blocks: []ulid.ULID{m.ULID}, Range: r})
		}
	}
	return jobs
}

// split rewrites a block as several that are as short as retention wants them.
func (s *Store) split(ctx context.Context, job compact.Job, share float64) error {
	return s.splitAt(ctx, job, share, func(v *view.View, b *block.Block) ([]chunk.Interval, error) {
		return v.Policy.Parts(v.Cuts, b.Meta()), nil
	})
}

// splitAt rewrites a block as several. Only the last one names the old block as its parent. If the
// node dies in between, the old block is still there, and duplicate samples count once.
func (s *Store) splitAt(ctx context.Context, job compact.Job, share float64, times func(*view.View, *block.Block) ([]chunk.Interval, error)) error {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	i := slices.IndexFunc(v.Blocks, func(b *block.Block) bool { return b.Meta().ULID == job.Blocks[0] })
	if i < 0 {
		return nil // it was quarantined
	}
	parts, err := times(v, v.Blocks[i])
	if err != nil {
		return err
	}
	for n, part := range parts {
		o := compact.MergeOptions{Window: job.Range, Share: share, Times: &part, Part: n < len(parts)-1}
		old := job.Blocks
		if o.Part {
			old = nil
		}
		if err := s.rewrite(ctx, v, v.Blocks[i:i+1], o, old); err != nil {
			return err
		}
	}
	return nil
}

// muchForeign is a part, one in so many: a block with more foreign series than that is rewritten.
const muchForeign = 20

// planForeign returns blocks to rewrite because many of their series are in partitions that this
// node does not own. The next merge drops smaller numbers.
func (s *Store) planForeign(o compact.Options) (jobs []compact.Job, err error) {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	if v.Own == nil {
		s.foreign = nil
		return nil, nil
	}
	if s.foreign == nil || s.foreign.own != v.Own {
		s.foreign = &foreign{own: v.Own, series: map[ulid.ULID]uint64{}}
	}
	for _, b := range local(v) {
		n, err := s.foreign.of(b)
		if err != nil {
			return nil, err
		}
		m := b.Meta()
		if n*muchForeign >= m.Series || o.Force && n > 0 {
			jobs = append(jobs, compact.Job{Blocks: []ulid.ULID{m.ULID}, Range: compact.RangeOf(m, o)})
		}
	}
	return jobs, nil
}

// foreign caches how many foreign series each block has.
type foreign struct {
	own    *shard.Set
	series map[ulid.ULID]uint64
}

func (f *foreign) of(b *block.Block) (uint64, error) {
	m := b.Meta()
	if n, ok := f.series[m.ULID]; ok {
		return n, nil
	}
	all, err := b.Postings()
	if err != nil {
		return 0, err
	}
	own, err := b.Within(all, f.own)
	if err != nil {
		return 0, err
	}
	n := m.Series - uint64(len(own))
	f.series[m.ULID] = n
	return n, nil
}
