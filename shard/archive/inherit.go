package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/shard"
)

// Answer tells a new owner which packs it needs.
type Answer struct {
	Claim ulid.ULID `json:"claim"` // the answer counts only for a bucket with this claim
	Knows shard.Set `json:"knows"` // the partitions that the answer is about
	Uses  []Use     `json:"uses"`
}

// Answer lists the stubs of some partitions. It leaves out the partitions where a delete hides
// samples of a stub. Repair copies these.
func (a *Archiver) Answer(parts *shard.Set) (*Answer, error) {
	s := a.current()
	answer := &Answer{Claim: s.Claim, Knows: *s.Knows.And(parts)}
	err := a.store.EachStub(func(m block.Meta, deleted *shard.Set) {
		answer.Uses = append(answer.Uses, useOf(m).within(answer.Knows.Without(deleted)))
	})
	return answer, err
}

// TakeOver attaches the stubs that a node has for some partitions, unless this node knows them.
func (a *Archiver) TakeOver(ctx context.Context, m shard.Member, parts *shard.Set) error {
	if parts = parts.Without(&a.current().Knows); parts.Len() == 0 {
		return nil
	}
	if err := a.introduce(ctx); err != nil {
		return err
	}
	guard := a.cluster.Guard()
	answer, err := a.cluster.Ask(ctx, m, parts)
	if err == nil {
		if _, err = a.o.Bucket.Get(ctx, claimsFolder+answer.Claim.String()); errors.Is(err, fs.ErrNotExist) {
			return nil // the node has another bucket, or none
		}
	}
	for i := 0; err == nil && i < len(answer.Uses); i++ {
		err = a.attach(ctx, answer.Uses[i], math.MaxUint64, guard)
	}
	if err != nil {
		return fmt.Errorf("take over the archive of node %s: %w", m.DisplayName(), err)
	}
	return a.update(func(s *state) { s.Knows.Union(&answer.Knows) })
}

// attach adds the samples of packs to the store; see [store.Store.Attach]. It is idempotent.
func (a *Archiver) attach(ctx context.Context, u Use, seq uint64, guard func(func() error) error) error {
	missing := u.partitions()
	for _, have := range a.uses() {
		for id, parts := range have.Packs {
			if u.Packs[id] != nil {
				missing.Minus(parts.And(u.Packs[id]))
			}
		}
	}
	if missing.Len() == 0 {
		return nil
	}
	s := a.newScratch()
	defer s.close()
	stubs, err := s.all(ctx, u.within(missing).Packs)
	if err != nil {
		return err
	}
	return a.store.Attach(ctx, stubs, seq, guard)
}

func unguarded(change func() error) error { return change() }

var errUnread = errors.New("this node still reads the index from there")

// tellStore makes old queries fail while stubs may be missing.
func (a *Archiver) tellStore(why error) {
	if !a.current().Expects {
		why = nil
	}
	a.store.Expect(a.o.Now().Add(-a.o.After).UnixMilli(), why)
}

// unknown returns the partitions that this node owns and does not know.
func (a *Archiver) unknown(v *shard.View) *shard.Set {
	return v.Ring.Owned(v.Self).Without(&a.current().Knows)
}

// Inherit makes this node know all partitions that it owns, and forget the others.
func (a *Archiver) Inherit(ctx context.Context) error {
	v := a.cluster.View()
	if v.Self < 0 {
		return nil
	}
	before := a.current().Expects
	err := a.follow()
	if err == nil && a.current().Expects {
		if !before {
			a.tellStore(errUnread)
		}
		err = errors.Join(a.inherit(ctx, v), a.follow())
	}
	a.tellStore(cmp.Or(err, errUnread))
	return err
}

// follow adapts the state to the current ring.
func (a *Archiver) follow() error {
	return a.update(func(s *state) {
		v := a.cluster.View()
		if v.Self < 0 {
			return
		}
		s.Knows.Intersect(v.Ring.Written(v.Self))
		expects := v.Ring.Owned(v.Self).Without(&s.Knows).Len() > 0
		if expects && !s.Expects {
			s.Seq = a.store.Seq()
		}
		s.Expects = expects
	})
}

func (a *Archiver) inherit(ctx context.Context, v *shard.View) error {
	var unheard error // a node that does not answer may know of deletes that its claim lacks
	for i, m := range v.Members {
		if parts := a.unknown(v); i != v.Self && parts.And(v.Ring.Written(i)).Len() > 0 {
			unheard = cmp.Or(unheard, a.TakeOver(ctx, m, parts))
		}
	}
	parts := a.unknown(v)
	if parts.Len() == 0 {
		return nil
	}
	claims, _, err := a.readClaims(ctx)
	if err != nil {
		return err
	}
	uses := newest(claims, parts)
	if len(uses) > 0 && unheard != nil {
		return unheard
	}
	for _, u := range uses {
		if err := a.attach(ctx, u, a.current().Seq, unguarded); err != nil {
			return err
		}
	}
	a.o.Logger.Info("read the index of the archive", "partitions", parts.Len(), "blocks", len(uses))
	return a.update(func(s *state) { s.Knows.Union(parts) })
}

// newest returns the newest use for each partition and period.
func newest(claims []*claim, parts *shard.Set) (uses []Use) {
	left := map[int64]*shard.Set{}
	for _, c := range claims {
		for _, u := range slices.Backward(c.Uses) {
			open := cmp.Or(left[u.Period], parts)
			if u = u.within(open); len(u.Packs) > 0 {
				uses, left[u.Period] = append(uses, u), open.Without(u.partitions())
			}
		}
	}
	return uses
}
