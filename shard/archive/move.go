package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/chunk/store/ledger"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard"
)

// share is the share of one core for moving.
const share = 0.5

// mover moves one period.
type mover struct {
	*round
	period  chunk.Interval
	view    *view.View // the blocks of the period
	scratch *scratch
	fresh   block.Packs // the packs of the period that are not worn
}

// move replaces the blocks of a period by one stub, unless they are one that needs no change.
func (r *round) move(ctx context.Context, period chunk.Interval) (err error) {
	m := &mover{round: r, period: period, view: r.store.Within(period), scratch: r.newScratch()}
	defer m.view.Close()
	defer m.scratch.close()
	defer func() { m.view.Recovered(err) }()
	if err := m.findFresh(ctx); err != nil {
		return err
	}
	if settled, err := m.settled(); err != nil {
		return err
	} else if !settled {
		if err := m.swap(ctx); err != nil {
			return err
		}
	} else if !slices.ContainsFunc(r.own.Uses, m.offered) {
		return nil
	}
	r.own.Uses = slices.DeleteFunc(r.own.Uses, m.offered)
	return r.renew(ctx)
}

// offered reports whether a use is a new pack of this period.
func (m *mover) offered(u Use) bool { return u.Period == m.period.Min && u.Stub.IsZero() }

func (m *mover) findFresh(ctx context.Context) error {
	m.fresh = block.Packs{}
	for _, member := range m.v.Members {
		for _, u := range cmp.Or(m.claimOf(member), &claim{}).Uses {
			for id, parts := range u.Packs {
				if u.Period == m.period.Min {
					m.fresh[id] = cmp.Or(m.fresh[id], &shard.Set{})
					m.fresh[id].Union(parts)
				}
			}
		}
	}
	// A member without a current claim may use the rest of a pack.
	if slices.ContainsFunc(m.v.Members, m.behind) {
		return nil
	}
	for id, claimed := range m.fresh {
		n, err := m.size(ctx, id)
		if err != nil {
			return err
		}
		if claimed.Len() < n {
			delete(m.fresh, id)
		}
	}
	return nil
}

// size returns the number of partitions in a pack.
func (a *Archiver) size(ctx context.Context, id ulid.ULID) (int, error) {
	if a.sizes[id] == 0 {
		var meta Use // meta.json has the same field for packs
		text, err := a.o.Bucket.Get(ctx, pack.Name(id, block.MetaFile))
		if err := cmp.Or(err, json.Unmarshal(text, &meta)); err != nil {
			return 0, fmt.Errorf("read pack %s: %w", id, err)
		}
		a.sizes[id] = meta.partitions().Len()
	}
	return a.sizes[id], nil
}

// settled reports whether the period needs no work. An old one then has one stub with the newest
// packs, and without deleted, expired or foreign samples.
func (m *mover) settled() (bool, error) {
	v := m.view
	if !slices.ContainsFunc(v.Blocks, func(b *block.Block) bool { return m.old(b.Meta()) }) {
		return true, nil
	}
	b := v.Blocks[0]
	if len(v.Blocks) > 1 || !b.Stub() || v.Masks[b] != nil {
		return false, nil
	}
	for id, parts := range b.Meta().Packs {
		if m.fresh[id] == nil || v.Own != nil && parts.Without(v.Own).Len() > 0 {
			return false, nil
		}
		for other, has := range m.fresh {
			if other.Compare(id) > 0 && has.And(parts).Len() > 0 {
				return false, nil
			}
		}
	}
	first, err := v.FirstTimes(b)
	for class, t := range first {
		if t < v.Cuts.Of(class, 0) {
			return false, nil
		}
	}
	return true, err
}

// swap finds an equal pack for each partition, and replaces the blocks. If one is missing for a
// partition that this node leads, it writes a pack of all that it leads.
func (m *mover) swap(ctx context.Context) error {
	var limiter throttle.Limiter
	paused := throttle.WithPause(ctx, func() { limiter.Pause(ctx, share) })
	leaves, err := ledger.OfBlocks(shard.Within(paused, m.view.Own), m.view)
	if err != nil {
		return err
	}
	digests, led := block.DigestsOf(leaves), &shard.Set{}
	for _, l := range leaves {
		if m.leads(l.Partition) {
			led.Add(l.Partition)
		}
	}
	equal, missing, err := m.match(ctx, digests)
	if err == nil && missing.And(led).Len() > 0 {
		if err = m.write(ctx, led, digests.Within(led)); err == nil {
			equal, missing, err = m.match(ctx, digests)
		}
	}
	if err != nil || missing.Len() > 0 {
		return cmp.Or(err, errWaits)
	}
	stubs, err := m.scratch.all(ctx, equal)
	if err == nil {
		err = m.store.Swap(ctx, m.view, stubs)
	}
	if err == nil {
		m.o.Logger.Info("moved samples to the bucket", "from", time.UnixMilli(m.period.Min).UTC(), "blocks", len(m.view.Blocks), "packs", len(equal))
	}
	return err
}

// match finds the newest fresh pack with the same digest for each partition.
func (m *mover) match(ctx context.Context, digests block.Digests) (equal block.Packs, missing *shard.Set, err error) {
	want := digests.ByPartition()
	equal, missing = block.Packs{}, &shard.Set{}
	for p := range want {
		missing.Add(p)
	}
	for _, id := range slices.Backward(slices.SortedFunc(maps.Keys(m.fresh), ulid.ULID.Compare)) {
		if m.fresh[id].And(missing).Len() == 0 {
			continue
		}
		b, err := m.scratch.stub(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		theirs, err := b.Digests(ctx)
		if err != nil {
			return nil, nil, err
		}
		for p, sum := range theirs.ByPartition() {
			if missing.Has(p) && sum == want[p] {
				equal.Add(id, p)
				missing.Remove(p)
			}
		}
	}
	return equal, missing, nil
}

// write writes a pack with the samples of some partitions, and claims it.
func (m *mover) write(ctx context.Context, parts *shard.Set, digests block.Digests) error {
	gone, err := m.gone()
	if err != nil {
		return err
	}
	id := ulid.Make()
	w := pack.NewWriter(ctx, id, m.o.Bucket.put)
	meta, err := compact.Merge(ctx, m.view.Blocks, m.scratch.dir, compact.MergeOptions{
		Writer: block.WriterOptions{ULID: id}, Pack: w, Window: store.Period, Keep: parts, Deleted: gone, Part: true, Share: share,
	})
	if err := cmp.Or(err, w.Close()); err != nil {
		return err
	}
	b, err := m.scratch.open(id)
	if err != nil {
		return err
	}
	b.SetDigests(digests)
	err = transferStub(id, b.Dir(), os.O_RDONLY, func(f *os.File, name string) error { return m.o.Bucket.upload(ctx, name, f) })
	if err != nil {
		return err
	}
	m.fresh[id] = meta.Packs[id]
	m.own.Uses = append(slices.DeleteFunc(m.own.Uses, m.offered), Use{Period: m.period.Min, Packs: meta.Packs})
	return m.renew(ctx)
}

// gone returns a function that gives the deleted and expired times of a series.
func (m *mover) gone() (_ func(*block.Block, uint32) []chunk.Interval, err error) {
	classes := map[*block.Block][]uint16{}
	for _, b := range m.view.Blocks {
		if classes[b], err = m.view.Policy.Classes(b); err != nil {
			return nil, err
		}
	}
	return func(b *block.Block, ord uint32) []chunk.Interval {
		return m.view.Gone(&view.Series{Class: retention.ClassOf(classes[b], ord)}, view.Part{Block: b, Ord: ord}, 0, m.period.Min)
	}, nil
}
