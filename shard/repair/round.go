package repair

import (
	"context"
	"errors"
	"time"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Round compares this node with one peer, and fetches the samples that the peer has and this node
// lacks. It looks into the newest windows only as the package comment says. So under load it can
// take several rounds until nothing is missing.
func (r *Repairer) Round(ctx context.Context, m shard.Member) error {
	r.rounds.Lock()
	defer r.rounds.Unlock()
	v := r.members.View()
	parts := r.shared(v, m.ID)
	if parts.Len() == 0 {
		return nil
	}
	w := r.walk(v, m, r.now()-r.o.Settle.Milliseconds())
	outcome, err := r.compare(ctx, w, parts)
	switch {
	case errors.Is(err, errDeletes):
		outcome = "deletes"
	case err != nil:
		outcome = "failed"
	}
	r.m.rounds.WithLabelValues(outcome).Inc()
	r.note(w, outcome, err)
	return err
}

// shared returns the partitions that this node and a peer both own. Partitions that one of them is
// still copying are not included.
func (r *Repairer) shared(v *shard.View, id string) *shard.Set {
	i := v.Ring.Index(id)
	if v.Self < 0 || i < 0 || i == v.Self {
		return &shard.Set{}
	}
	parts := r.places.get(v.Ring, owned, v.Self)
	parts.Intersect(r.places.get(v.Ring, owned, i))
	return parts
}

func (r *Repairer) compare(ctx context.Context, w *walk, parts *shard.Set) (outcome string, err error) {
	now := r.now()
	cut := shard.Window(w.settled)
	ours, peers, mint, err := w.root(ctx, parts, cut, rootShift)
	if err != nil {
		return "", err
	}
	r.mu.Lock()
	s := r.state(w.m.ID)
	r.mu.Unlock()
	oldOurs, oldPeers, ourNew, peerNew := total(ours.Cold), total(peers.Cold), total(ours.Hot), total(peers.Hot)
	oldDiffers := oldOurs != oldPeers && !s.cold.holds(oldOurs, oldPeers, now)
	newDiffers := ourNew != peerNew && !s.still.holds(ourNew, peerNew, now)
	r.setSoon(s, newDiffers)
	if ourNew == peerNew {
		s.hot = hot{}
	}
	if !oldDiffers && !newDiffers {
		return "equal", nil
	}
	if oldDiffers {
		if err := w.repair(ctx, parts, mint, max(cut, mint), groupShift, 0); err != nil {
			return "", err
		}
		if err := r.remember(ctx, &s.cold, oldPeers, parts, mint, max(cut, mint)); err != nil {
			return "", err
		}
	}
	if newDiffers {
		if err := r.compareHot(ctx, w, s, parts, max(cut, mint), ourNew, peerNew); err != nil {
			return "", err
		}
	}
	return "compared", nil
}

// total returns the sum of an answer that has at most one group.
func total(sums []Sum) series.Digest {
	if len(sums) == 0 {
		return series.Digest{}
	}
	return sums[0].Digest
}

func (r *Repairer) setSoon(s *state, soon bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.soon = soon
}

// repair compares the windows that start in [mint, maxt), and fetches what this node lacks.
func (w *walk) repair(ctx context.Context, parts *shard.Set, mint, maxt int64, shifts ...uint8) error {
	lacks, err := w.find(ctx, parts, mint, maxt, shifts...)
	if err != nil {
		return err
	}
	return w.take(ctx, lacks)
}

// remember notes that this node has everything that the peer had when the peer's sum was peers.
func (r *Repairer) remember(ctx context.Context, m *memo, peers series.Digest, parts *shard.Set, mint, maxt int64) error {
	sums, err := r.byPartition(ctx, parts, mint, maxt)
	if err != nil {
		return err
	}
	*m = memo{total(group(sums, Question{Parts: parts, Shift: rootShift})), peers, r.now()}
	return nil
}

// hot is the state of comparing the newest windows with a peer. A streak is a run of rounds in
// which the same partitions differed.
type hot struct {
	ours, peers series.Digest // the sums of the last round
	rounds      int           // length of the streak
	since       int64         // start of the streak, ms
	streak      shard.Set     // partitions that differed in every round of the streak
	quiet       shard.Set     // partitions that were compared in detail and lacked nothing
	until       int64         // quiet partitions are skipped until then, ms
	pause       time.Duration // how long quiet partitions were skipped the last time
	looked      int64         // time of the last detailed comparison, ms
}

const maxPause = 10 * time.Minute

// compareHot compares the newest windows. When nothing was written since the last round, it repairs
// everything that differs. Otherwise it repairs only partitions that differed in several rounds in
// a row.
func (r *Repairer) compareHot(ctx context.Context, w *walk, s *state, parts *shard.Set, cut int64, ours, peers series.Digest) error {
	h := &s.hot
	still := h.ours == ours && h.peers == peers
	h.ours, h.peers = ours, peers
	lacks, err := w.find(ctx, parts, cut, noLimit, groupShift)
	if err != nil {
		return err
	}
	if still {
		w.settled = noLimit
		if err := w.take(ctx, lacks); err != nil {
			return err
		}
		return r.remember(ctx, &s.still, peers, parts, cut, noLimit)
	}
	look := h.next(lacks, r.now(), r.o.Settle, r.o.Grace)
	if look == nil {
		return nil
	}
	for _, l := range lacks {
		l.whole.Intersect(look)
		l.some.Intersect(look)
	}
	before := w.took
	if err := w.take(ctx, lacks); err != nil {
		return err
	}
	h.judge(look, w.took > before, r.now(), r.o.Settle)
	return nil
}

// next adds a round to the streak. It returns the partitions to compare in detail now, or nil.
func (h *hot) next(lacks map[int64]*lack, now int64, settle, grace time.Duration) *shard.Set {
	differ := shard.Set{}
	for _, l := range lacks {
		differ.Union(&l.whole)
		differ.Union(&l.some)
	}
	if h.rounds == 0 {
		h.streak, h.since = differ, now
	}
	h.streak.Intersect(&differ)
	h.rounds++
	// A write takes less time than that.
	if h.rounds < 2 || now-h.since < grace.Milliseconds() || now-h.looked < settle.Milliseconds()/2 {
		return nil
	}
	h.rounds = 0
	look := h.streak
	if now < h.until {
		look.Minus(&h.quiet)
	}
	if look.Len() == 0 {
		return nil
	}
	h.looked = now
	return &look
}

// judge notes whether the detailed comparison found missing samples. If it found none, these
// partitions are skipped for a while, longer each time, because a detailed comparison reads the
// whole window.
func (h *hot) judge(look *shard.Set, took bool, now int64, settle time.Duration) {
	if took {
		h.quiet, h.pause = shard.Set{}, 0
		return
	}
	if now >= h.until {
		h.quiet = shard.Set{}
	}
	h.quiet.Union(look)
	h.pause = min(max(2*h.pause, settle), maxPause)
	h.until = now + h.pause.Milliseconds()
}

const askMillis = 2000 // how long a peer may take for a tiny answer

// ping sends a peer an empty question. The answer has only the fields that every answer has.
func (r *Repairer) ping(ctx context.Context, v *shard.View, m shard.Member) (*Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, askMillis*time.Millisecond)
	defer cancel()
	return r.askCopied(ctx, v, m, &shard.Set{})
}
