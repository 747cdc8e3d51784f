package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// copyAll copies each partition from as many owners as need returns for its number of owners. It
// fails when fewer owners can be reached.
func (r *Repairer) copyAll(ctx context.Context, v *shard.View, parts *shard.Set, need func(owners int) int) error {
	var walked [shard.Partitions]int
	var errs []error
	rest := *parts
	for turn := range shard.MaxNodes {
		plan := plan(v, &rest, turn)
		if len(plan) == 0 {
			break
		}
		for i, m := range v.Members {
			from := plan[i]
			if from == nil {
				continue
			}
			err := errDown
			if i == v.Self {
				err = nil
			} else if m.Up {
				err = r.copyFrom(ctx, v, m, from, !r.change.bulk)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("copy from node %s: %w", m.Name, err))
				continue
			}
			for p := range from.Partitions() {
				if walked[p]++; walked[p] >= need(len(v.Ring.Owners(p))) {
					rest.Remove(p)
				}
			}
		}
	}
	if n := rest.Len(); n > 0 {
		return fmt.Errorf("%d partitions cannot be copied, because their owners cannot be reached: %w; start these nodes again, or give up the data that only they have with minitruectl ring remove --accept-loss",
			n, errors.Join(distinct(errs)...))
	}
	return nil
}

var errDown = errors.New("it is down")

// plan returns the partitions to copy from each node in a turn. Each turn uses another owner of
// each partition. Neighbouring partitions start with different owners, to spread the load.
func plan(v *shard.View, parts *shard.Set, turn int) map[int]*shard.Set {
	plan := map[int]*shard.Set{}
	for p := range parts.Partitions() {
		owners := v.Ring.Owners(p)
		if turn >= len(owners) {
			continue
		}
		i := int(owners[(int(p)+turn)%len(owners)])
		if plan[i] == nil {
			plan[i] = &shard.Set{}
		}
		plan[i].Add(p)
	}
	return plan
}

// distinct removes errors that have the same text as an earlier one.
func distinct(errs []error) []error {
	seen := map[string]bool{}
	return slices.DeleteFunc(errs, func(err error) bool {
		text := err.Error()
		defer func() { seen[text] = true }()
		return seen[text]
	})
}

// copyFrom fetches everything that a node has of some partitions and this node lacks. It compares
// each partition once, as it is at that moment. First it finds the partitions that differ, then
// their windows, for some partitions at a time.
func (r *Repairer) copyFrom(ctx context.Context, v *shard.View, m shard.Member, parts *shard.Set, count bool) error {
	if r.o.Stubs != nil {
		if err := r.o.Stubs(ctx, m, parts); err != nil {
			return err
		}
	}
	w := r.walk(v, m, noLimit)
	w.copying = true
	r.copies.Add(1)
	defer r.copies.Add(-1)
	ours, peers, mint, err := w.root(ctx, parts, minTime, 0)
	if err != nil {
		return err
	}
	differ := narrow(parts, 0, differing(ours.Hot, peers.Hot))
	r.addProgress(parts.Len()-differ.Len(), count)
	if differ.Len() > 0 && r.o.Blocks != nil {
		if err := r.o.Blocks(ctx, m, differ, w.guard); err != nil {
			return err
		}
		r.forget()
	}
	for _, slab := range slabs(differ) {
		if err := w.repair(ctx, slab, mint, noLimit); err != nil {
			return err
		}
		if w.partial {
			return errors.New("this node cannot store all of it")
		}
		r.addProgress(slab.Len(), count)
	}
	if r.o.Buckets == nil {
		return nil
	}
	return r.o.Buckets(ctx, m, parts, w.guard)
}

func (r *Repairer) addProgress(partitions int, count bool) {
	if !count {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := &r.change.progress
	p.Done = min(p.Done+partitions, p.Total)
}

// copied adds to the progress what a copy has stored.
func (r *Repairer) copied(samples, bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.change.progress.Samples += int64(samples)
	r.change.progress.Bytes += int64(bytes)
}

// Digest returns the digest of the cluster's samples in the windows that start in [from, to) (ms).
// One owner that is up answers for each partition.
func (r *Repairer) Digest(ctx context.Context, from, to int64) (sum series.Digest, err error) {
	v, rest := r.members.View(), shard.All()
	for turn := range v.Ring.Replication() {
		for i, parts := range plan(v, rest, turn) {
			q := Question{Kind: Sums, Epoch: v.Ring.Epoch(), Parts: parts, Mint: from, Cut: from, Maxt: to, Shift: rootShift, Fresh: true}
			var a *Answer
			switch {
			case i == v.Self:
				a, err = r.Answer(ctx, q)
			case v.Members[i].Up:
				a, err = r.peers.Ask(ctx, v.Members[i], q)
			default:
				continue
			}
			if err != nil {
				return sum, err
			}
			for _, s := range a.Hot {
				sum = sum.Plus(s.Digest)
			}
			rest.Minus(parts)
		}
	}
	if rest.Len() > 0 {
		return sum, fmt.Errorf("all owners of %d partitions are down", rest.Len())
	}
	return sum, nil
}
