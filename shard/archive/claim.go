package archive

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/shard"
)

const (
	claimsFolder = "claims/"
	claimVersion = 1
)

// claim is the list of the packs that a node needs. In the bucket it is JSON with gzip.
type claim struct {
	Version int       `json:"version"`
	Node    string    `json:"node"`
	Epoch   uint64    `json:"epoch"` // of the node's ring
	Time    time.Time `json:"time"`
	Renewal int       `json:"renewal"`
	Uses    []Use     `json:"uses"` // of two for a partition, the later one is newer

	name ulid.ULID
}

// Use is some partitions of a period in packs.
type Use struct {
	Period int64       `json:"period"` // its start, ms
	Packs  block.Packs `json:"packs"`
	Stub   ulid.ULID   `json:"stub,omitzero"` // zero: the node has written the pack, and waits for others
	Seq    uint64      `json:"seq,omitzero"`  // of the stub
}

// UnmarshalJSON refuses a pack without partitions.
func (u *Use) UnmarshalJSON(text []byte) error {
	type plain Use
	err := json.Unmarshal(text, (*plain)(u))
	for id, parts := range u.Packs {
		if parts == nil {
			return fmt.Errorf("pack %s has no partitions", id)
		}
	}
	return err
}

// within returns the use of some partitions.
func (u Use) within(parts *shard.Set) Use {
	all := u.Packs
	u.Packs = block.Packs{}
	for id, has := range all {
		if both := has.And(parts); both.Len() > 0 {
			u.Packs[id] = both
		}
	}
	return u
}

func (u Use) partitions() *shard.Set {
	all := &shard.Set{}
	for _, parts := range u.Packs {
		all.Union(parts)
	}
	return all
}

func useOf(m block.Meta) Use {
	return Use{Period: store.PeriodOf(m.MinTime).Min, Packs: m.Packs, Stub: m.ULID, Seq: m.Seq}
}

// uses describes the stubs of this node.
func (a *Archiver) uses() (all []Use) {
	for _, m := range a.store.Blocks() {
		if m.Stub() {
			all = append(all, useOf(m))
		}
	}
	return all
}

// claims returns all claims, the newest first.
func (b *Bucket) claims(ctx context.Context) (all []*claim, err error) {
	names, err := b.ids(ctx, claimsFolder)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		packed, err := b.Get(ctx, claimsFolder+name.String())
		if err != nil {
			return nil, err
		}
		c := &claim{name: name}
		if err := c.decode(packed); err != nil {
			return nil, fmt.Errorf("read %s%s in the bucket: %w", claimsFolder, name, err)
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *claim) int { return b.Time.Compare(a.Time) })
	return all, nil
}

func (c *claim) decode(packed []byte) error {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(r, 256<<20))
	if err == nil {
		err = json.Unmarshal(text, c)
	}
	if err == nil && c.Version != claimVersion {
		err = fmt.Errorf("it has version %d: upgrade this node", c.Version)
	}
	return err
}

func (b *Bucket) putClaim(ctx context.Context, c *claim) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(c), w.Close()); err != nil {
		return err
	}
	return b.put(ctx, claimsFolder+c.name.String(), packed.Bytes())
}

// introduce writes an empty claim before this node learns anything. Its knowledge counts only for a
// bucket that has its claim. Otherwise a wrong, empty bucket would make the right one seem unused.
func (a *Archiver) introduce(ctx context.Context) error {
	a.introducing.Lock()
	defer a.introducing.Unlock()
	s := a.current()
	if s.Renewals > 0 {
		return nil
	}
	if err := a.o.Bucket.putClaim(ctx, &claim{Version: claimVersion, Time: a.o.Now(), name: s.Claim}); err != nil {
		return err
	}
	return a.update(func(s *state) { s.Renewals++ })
}

// readClaims reads all claims. It fails if the bucket and the data folder do not belong together.
func (a *Archiver) readClaims(ctx context.Context) (all []*claim, own *claim, err error) {
	if err := a.introduce(ctx); err != nil {
		return nil, nil, err
	}
	if all, err = a.o.Bucket.claims(ctx); err != nil {
		return nil, nil, err
	}
	s := a.current()
	switch i := slices.IndexFunc(all, func(c *claim) bool { return c.name == s.Claim }); {
	case i >= 0 && all[i].Renewal <= s.Renewals:
		return all, all[i], nil
	case i >= 0:
		err = errors.New("the data folder is an old copy, and the bucket has changed since: make a backup of this node, and restore it into an empty folder")
	case len(a.uses()) > 0:
		err = fmt.Errorf("the bucket lacks %s%s: check that the section archive names the right place, and that a folder is mounted; if so, remove %s and restart",
			claimsFolder, s.Claim, a.stateFile())
	default:
		err = errors.Join(errors.New("the bucket does not know this node, so the node reads it anew"), a.beginAnew())
		a.tellStore(errUnread)
	}
	return nil, nil, err
}

func (r *round) load(ctx context.Context) (err error) {
	r.loaded = r.o.Now()
	r.claims, r.own, err = r.readClaims(ctx)
	return err
}

// renew writes this node's claim. It first replaces damaged stubs, because their packs would lose
// the claim.
func (r *round) renew(ctx context.Context) error {
	c := r.own
	c.Node, c.Epoch, c.Time = r.v.Members[r.v.Self].ID, r.v.Ring.Epoch(), r.o.Now()
	uses := r.uses()
	for i, u := range c.Uses {
		switch {
		case u.Stub.IsZero():
			uses = append(uses, u)
		case r.store.Quarantined(u.Stub):
			if err := r.attach(ctx, u, u.Seq, unguarded); err != nil {
				return fmt.Errorf("replace the damaged block %s: %w", u.Stub, err)
			}
			c.Uses = slices.Delete(c.Uses, i, i+1)
			return r.renew(ctx)
		}
	}
	c.Uses = uses
	if err := r.update(func(s *state) { s.Renewals++; c.Renewal = s.Renewals }); err != nil {
		return err
	}
	return r.o.Bucket.putClaim(ctx, c)
}

// claimOf returns the newest claim of a node, or nil.
func (r *round) claimOf(m shard.Member) *claim {
	if m.ID == r.own.Node {
		return r.own
	}
	if i := slices.IndexFunc(r.claims, func(c *claim) bool { return c.Node == m.ID }); i >= 0 {
		return r.claims[i]
	}
	return nil
}

// behind reports whether a node lacks a claim for the current ring.
func (r *round) behind(m shard.Member) bool {
	c := r.claimOf(m)
	return !m.Observer && (c == nil || c.Epoch != r.v.Ring.Epoch())
}

// claims reports whether the node needs a pack.
func (c *claim) claims(id ulid.ULID) bool {
	return slices.ContainsFunc(c.Uses, func(u Use) bool { return u.Packs[id] != nil })
}
