package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/shard"
)

const unusedFolder = "unused/"

// round is one pass over all old periods.
type round struct {
	*Archiver
	v      *shard.View
	claims []*claim
	own    *claim    // one of claims
	loaded time.Time // when claims were read
}

// errWaits means that another owner must write a pack first.
var errWaits = errors.New("no pack is equal yet")

// Round moves old periods to the bucket, and removes unused objects. It does nothing while the
// ring changes. Only one round may run at a time.
func (a *Archiver) Round(ctx context.Context) error {
	r := &round{Archiver: a, v: a.cluster.View()}
	if r.v.Self < 0 || r.v.Ring.Changing() || a.unknown(r.v).Len() > 0 {
		return nil
	}
	if err := r.load(ctx); err != nil {
		return err
	}
	if err := r.renew(ctx); err != nil {
		return err
	}
	failed, waiting := r.rewrite(ctx), 0 // one bad period must not hold up the others
	for _, start := range r.periods() {
		if a.o.Now().Sub(r.loaded) > a.o.Keep/100 { // the packs of old claims may be removed
			if err := r.load(ctx); err != nil {
				return err
			}
		}
		switch err := r.move(ctx, store.PeriodOf(start)); {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, errWaits) || errors.Is(err, store.ErrChanged):
			waiting++
		case err != nil:
			failed = fmt.Errorf("move the samples from %s on: %w", time.UnixMilli(start).UTC(), err)
		}
	}
	a.waiting.Set(float64(waiting))
	a.o.Packs.Keep(r.own.claims)
	return errors.Join(failed, r.tidy(ctx))
}

// old reports whether the first period of a block belongs in the bucket. A clock that goes back
// does not make a stub young.
func (r *round) old(m block.Meta) bool {
	now := r.o.Now().UnixMilli()
	if m.Stub() {
		now = max(now, int64(m.ULID.Time()))
	}
	p := store.PeriodOf(m.MinTime)
	return m.Resolution == 0 && p.Min < p.Max && p.Max < now-r.o.After.Milliseconds() // the very first period overflows
}

// rewrite cuts old blocks into periods, and brings samples back that are too young for the bucket.
func (r *round) rewrite(ctx context.Context) error {
	for _, m := range r.store.Blocks() {
		if old := r.old(m); m.Stub() && !old || old && m.MaxTime > store.PeriodOf(m.MinTime).Max {
			if err := r.store.ByPeriod(ctx, m.ULID); err != nil {
				return err
			}
		}
	}
	return nil
}

// periods returns the starts of the periods with old blocks, or with a pack that waits.
func (r *round) periods() (starts []int64) {
	for _, m := range r.store.Blocks() {
		if r.old(m) {
			starts = append(starts, store.PeriodOf(m.MinTime).Min)
		}
	}
	for _, u := range r.own.Uses {
		if u.Stub.IsZero() {
			starts = append(starts, u.Period)
		}
	}
	slices.Sort(starts)
	return slices.Compact(starts)
}

// leads reports whether this node is the first owner of a partition that is up.
func (r *round) leads(partition uint16) bool {
	for _, i := range r.v.Ring.Owners(partition) {
		if int(i) == r.v.Self || r.v.Members[i].Up {
			return int(i) == r.v.Self
		}
	}
	return false
}

// tidy removes packs and claims that no member has needed for a while.
func (r *round) tidy(ctx context.Context) error {
	if !r.leads(0) || slices.ContainsFunc(r.v.Members, r.behind) {
		return nil
	}
	renewed := r.own.Time // all members have renewed their claims since then
	for _, m := range r.v.Members {
		if !m.Observer && r.claimOf(m).Time.Before(renewed) {
			renewed = r.claimOf(m).Time
		}
	}
	before, b := renewed.Add(-r.o.Keep), r.o.Bucket
	packs, err := b.ids(ctx, pack.Folder)
	marked, merr := b.ids(ctx, unusedFolder)
	if err := cmp.Or(err, merr); err != nil {
		return err
	}
	all := slices.SortedFunc(slices.Values(slices.Concat(packs, marked)), ulid.ULID.Compare)
	for _, id := range slices.Compact(all) {
		err = cmp.Or(err, r.tidyPack(ctx, id, slices.Contains(marked, id), before))
	}
	for _, c := range r.claims {
		if c.Time.Before(before) {
			err = cmp.Or(err, b.remove(ctx, claimsFolder+c.name.String()))
		}
	}
	return err
}

// tidyPack marks a pack without a claim. It removes one that was marked before a time.
func (r *round) tidyPack(ctx context.Context, id ulid.ULID, marked bool, before time.Time) error {
	b, mark := r.o.Bucket, unusedFolder+id.String()
	switch used := slices.ContainsFunc(r.claims, func(c *claim) bool { return c.claims(id) }); {
	case used && marked:
		return b.remove(ctx, mark)
	case used:
		return nil
	case !marked:
		return b.put(ctx, mark, r.o.Now().AppendFormat(nil, time.RFC3339Nano))
	}
	text, err := b.Get(ctx, mark)
	since, perr := time.Parse(time.RFC3339Nano, string(text))
	if err := cmp.Or(err, perr); err != nil || !since.Before(before) {
		return err
	}
	names, err := b.list(ctx, pack.Name(id, ""))
	for names = append(names, mark); err == nil && len(names) > 0; names = names[1:] {
		err = b.remove(ctx, names[0])
	}
	return err
}
