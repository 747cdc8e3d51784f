package repair

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/minitrue/minitrue/shard"
)

// change is this node's progress with the ring of one epoch.
type change struct {
	epoch  uint64
	since  int64           // when this node first saw the ring, ms
	known  int64           // since when all nodes are known to know the ring, ms; 0: some may not
	heard  map[string]bool // nodes that have said that they know the ring
	bulk   bool            // the first pass of gain is done; it may lack writes by the old ring
	gained bool            // this node has copied all that it must
	// released is, by node, the partitions that the node has copied in full from this one.
	released map[string]*shard.Set
	checked  bool // the store holds nothing that this node does not own
	progress Progress
}

// Progress tells how much this node has copied of what it gains.
type Progress struct {
	Change string `json:"change"` // "joining", "leaving", "resizing", or "" when the ring does not change
	Total  int    `json:"total"`  // partitions to copy
	// Done counts partitions copied from one owner. Copying from further owners follows.
	Done       int       `json:"done"`
	Complete   bool      `json:"complete"`
	Samples    int64     `json:"samples"`
	Bytes      int64     `json:"bytes"` // before compression
	Since      time.Time `json:"since"`
	WaitingFor string    `json:"waiting_for,omitempty"`
}

// Progress returns how far the change of the ring has come on this node.
func (r *Repairer) Progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.change.progress
}

// Step does what can be done now for the current change of the ring, and for the clean-up after it.
// An error says what it waits for. Run calls it again and again.
func (r *Repairer) Step(ctx context.Context) error {
	r.steps.Lock()
	defer r.steps.Unlock()
	v := r.members.View()
	if v.Self < 0 {
		return nil
	}
	r.follow(v)
	err := r.serveOffers(ctx, v)
	if v.Ring.Changing() {
		return errors.Join(err, r.continueChange(ctx, v))
	}
	return errors.Join(err, r.recover(ctx, v), r.level(ctx, v), r.shed(ctx, v))
}

// follow starts anew when the ring has changed.
func (r *Repairer) follow(v *shard.View) {
	r.keep()
	r.mu.Lock()
	defer r.mu.Unlock()
	epoch := v.Ring.Epoch()
	if r.change.epoch == epoch && r.change.released != nil {
		return
	}
	r.change = change{epoch: epoch, since: r.now(), released: map[string]*shard.Set{}}
	if v.Ring.Changing() {
		p := &r.change.progress
		p.Since = r.o.Now()
		p.Total = r.places.get(v.Ring, copying, v.Self).Len()
		p.Change = "resizing"
		if c := v.Ring.Change(); c >= 0 {
			p.Change = v.Members[c].State.String()
		}
	}
	for _, s := range r.states {
		s.due = 0
	}
	signal(r.round)
}

// continueChange copies what this node gains. Then it finishes the change, if that is this node's
// task.
func (r *Repairer) continueChange(ctx context.Context, v *shard.View) error {
	err := r.gain(ctx, v)
	if err == nil && r.done() {
		err = r.finish(ctx, v)
	}
	text := ""
	if err != nil {
		text = err.Error()
	}
	r.mu.Lock()
	r.change.progress.WaitingFor = text
	r.mu.Unlock()
	return err
}

func (r *Repairer) done() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.change.gained
}

// gain copies the partitions that this node gains, in two passes.
//
// The first pass copies each partition from one owner. It starts when all nodes know the ring. A
// node that still believes itself alone applies deletes without telling the others.
//
// The second pass starts when no write by the old ring can be under way any more. It copies from a
// quorum, and one pass is enough. Every write acknowledged by the old ring reached a quorum, so one
// of the copied owners has it. Later writes reach this node directly. The owners need not agree
// with this node in the end. While writes go on, they never do.
func (r *Repairer) gain(ctx context.Context, v *shard.View) error {
	if r.done() {
		return nil
	}
	parts := r.places.get(v.Ring, copying, v.Self)
	if parts.Len() > 0 {
		waits := r.awaitTurn(ctx, v, parts)
		if !r.change.bulk {
			if errors.Is(waits, errRingUnknown) {
				return waits
			}
			if err := r.copyAll(ctx, v, parts, func(int) int { return 1 }); err != nil {
				return err
			}
			r.change.bulk = true
			waits = r.awaitTurn(ctx, v, parts)
		}
		if waits != nil {
			return waits
		}
		if err := r.copyAll(ctx, v, parts, r.o.Sources); err != nil {
			return err
		}
		r.o.Logger.Info("copied the partitions that this node gains", "partitions", parts.Len())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.change.gained, r.change.progress.Complete = true, true
	return nil
}

// finish ends the change when every node that gains partitions has copied them. The node that joins
// or leaves does this. If there is no such node, or it is down, each node reports through
// Options.Gained that it has copied.
func (r *Repairer) finish(ctx context.Context, v *shard.View) error {
	c := v.Ring.Change()
	if c < 0 || c != v.Self && v.Members[c].State == shard.Leaving && !v.Members[c].Up {
		if r.o.Gained == nil {
			return errors.New("no node can finish the change of the ring")
		}
		return r.o.Gained(ctx, v.Ring.Epoch())
	}
	if c != v.Self {
		return nil
	}
	leaving := v.Members[c].State == shard.Leaving
	// Writes by the old ring may still be under way. Their time passes while the others copy.
	var over error
	if leaving {
		over = r.awaitRing(ctx, v)
	}
	var waits []string
	for i, m := range v.Members {
		if i == v.Self || r.places.get(v.Ring, copying, i).Len() == 0 {
			continue
		}
		if a, err := r.ping(ctx, v, m); err != nil || a.Epoch != v.Ring.Epoch() || !a.Gained {
			waits = append(waits, m.Name)
		}
	}
	if len(waits) > 0 {
		return fmt.Errorf("nodes that have not copied yet: %s", strings.Join(waits, ", "))
	}
	if !leaving {
		return r.members.Activate(ctx, v.Ring.Epoch())
	}
	if over != nil {
		return over
	}
	if err := r.handOver(ctx, v); err != nil {
		return err
	}
	return r.members.Left(ctx, v.Ring.Epoch())
}
