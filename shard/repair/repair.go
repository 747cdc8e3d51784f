package repair

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard"
)

// Repairer keeps the data of one node equal to that of its peers. Run calls Round and Step by
// itself.
//
// The locks are taken in this order: rounds or steps, deleting, owning, mu.
type Repairer struct {
	store   Store
	members Membership
	peers   Exchange
	fetch   Fetcher
	o       Options
	m       *metrics
	limit   limiter
	wait    func(ctx context.Context, d time.Duration) error
	reads   chan struct{} // one element for each window that is being read for pieces
	places  places
	queue   *queue
	round   chan struct{} // signals that a round may be due
	step    chan struct{} // signals that a change of the ring may go on
	copies  atomic.Int32  // number of copies from peers that are under way

	few    int // the most nodes that may all ask each other
	raised raised

	rounds sync.Mutex // held during Round
	steps  sync.Mutex // held during Step; guards raised
	// deleting is read-locked while a peer's samples are stored, locked while a delete is applied.
	deleting sync.RWMutex
	owning   sync.Mutex // held while the store is told which partitions to keep

	mu      sync.Mutex // guards what follows
	states  map[string]*state
	cache   []cached
	change  change
	offers  map[string]*offer
	dropped shard.Set // partitions that the store need not keep
	resting int64     // no rounds start before this time, ms
}

// New returns a repairer. It answers peers at once, and compares only when Run is called.
func New(store Store, members Membership, peers Exchange, fetch Fetcher, o Options) *Repairer {
	o = o.withDefaults()
	r := &Repairer{
		store: store, members: members, peers: peers, fetch: fetch, o: o, few: peersAnInterval,
		limit:  limiter{rate: o.Rate},
		wait:   throttle.Sleep,
		reads:  make(chan struct{}, maxReads),
		round:  make(chan struct{}, 1),
		step:   make(chan struct{}, 1),
		states: map[string]*state{},
		offers: map[string]*offer{},
	}
	r.m = newMetrics(o.Registerer, r)
	r.queue = newQueue(r.m)
	return r
}

func (r *Repairer) now() int64 { return r.o.Now().UnixMilli() }

// Run compares and copies until the context ends.
func (r *Repairer) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.runRounds(ctx) })
	g.Go(func() error { return r.runSteps(ctx) })
	return g.Wait()
}

// Notify tells the repairer that the view has changed. Call it before the node takes writes by the
// new view, so that the store drops nothing that the node gains. It waits only for the store's Own.
func (r *Repairer) Notify() {
	r.keep()
	signal(r.step)
	signal(r.round)
}

// Delete applies a delete to this node. Samples that were requested from peers before the delete
// are not stored after it. Options.Deletes must include the record when apply returns.
func (r *Repairer) Delete(apply func() error) error {
	r.deleting.Lock()
	defer r.deleting.Unlock()
	defer r.forget()
	return apply()
}

// Guard returns a function that makes a change, unless this node has applied a delete since now.
func (r *Repairer) Guard() func(change func() error) error {
	return (&walk{r: r, deletes: r.o.Deletes()}).guard
}

// runRounds compares with one peer after another, and with each peer every Interval.
func (r *Repairer) runRounds(ctx context.Context) error {
	for {
		r.drain(ctx)
		m, pause := r.nextPeer()
		if pause > 0 {
			if err := sleep(ctx, pause, r.round); err != nil {
				return err
			}
			continue
		}
		began := r.now()
		err := r.Round(ctx, m)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r.scheduleNext(m, err, r.now()-began)
	}
}

// nextPeer returns the peer to compare with now, or how long to wait for the next one.
func (r *Repairer) nextPeer() (_ shard.Member, pause time.Duration) {
	v, now := r.members.View(), r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	best, due := -1, now+r.o.Interval.Milliseconds()
	for i, m := range v.Members {
		if i == v.Self || v.Self < 0 {
			continue
		}
		s := r.state(m.ID)
		if !m.Up {
			s.away = true
			continue
		}
		if s.away {
			s.away, s.due, s.hot = false, now, hot{}
		}
		if s.due <= due {
			best, due = i, s.due
		}
	}
	if due = max(due, r.resting); best < 0 || due > now {
		return shard.Member{}, time.Duration(max(1, due-now)) * time.Millisecond
	}
	return v.Members[best], 0
}

// copyingPause is the factor by which rounds become rarer while this node copies partitions. A
// round and a copy read the same windows, and the copy should finish first.
const copyingPause = 6

// After a round, no round starts for restTimes as long as that round took. This never makes rounds
// rarer than Interval. The rest limits the load: while much is written to many partitions, sums
// always differ and take long to compare.
const restTimes = 20

// peersAnInterval limits the rounds in a large cluster, so that their cost does not grow with it.
const peersAnInterval = 12

// scheduleNext schedules the next round with a peer, after a round that took some ms. It logs an
// outcome that differs from the last one.
func (r *Repairer) scheduleNext(m shard.Member, err error, took int64) {
	now, text := r.now(), ""
	if err != nil {
		text = err.Error()
	}
	r.mu.Lock()
	s := r.state(m.ID)
	pause := r.o.Interval
	switch {
	case r.copies.Load() > 0:
		pause *= copyingPause
	case s.soon:
		pause /= 4
	}
	// Random, so that nodes that start together do not compare in step.
	s.due = now + int64(float64(pause.Milliseconds())*(0.8+0.4*rand.Float64()))
	r.resting = now + min(restTimes*took, r.o.Interval.Milliseconds()/int64(max(1, len(r.states))))
	if len(r.states) > peersAnInterval {
		r.resting = now + r.o.Interval.Milliseconds()/peersAnInterval
	}
	news := text != s.err
	s.err = text
	r.mu.Unlock()
	switch {
	case news && errors.Is(err, errDeletes):
		r.o.Logger.Info("comparing with a peer waits until both nodes have applied the same deletes", "peer", m.Name)
	case news && err != nil:
		r.o.Logger.Warn("cannot compare with a peer", "peer", m.Name, "err", err)
	case news:
		r.o.Logger.Info("comparing with a peer works again", "peer", m.Name)
	}
}

// runSteps works on the current change of the ring.
func (r *Repairer) runSteps(ctx context.Context) error {
	r.keep()
	last := ""
	for {
		err := r.Step(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		text := ""
		if err != nil {
			text = err.Error()
		}
		if text != last && err != nil {
			r.o.Logger.Warn("the change of the ring cannot go on yet", "err", err)
		}
		last = text
		if err := sleep(ctx, r.o.Interval/5, r.step); err != nil {
			return err
		}
	}
}

// state is what this node knows about a peer. Round owns cold, still and hot; mu guards the other
// fields.
type state struct {
	away   bool   // it was down at the last check
	due    int64  // when to compare next, ms
	soon   bool   // compare again sooner than usual
	err    string // of the last round; "" when it succeeded
	oldest int64  // from its last answer
	// cold is about the older windows. still is about the newest ones, when nothing was written.
	cold  memo
	still memo
	hot   hot
	last  Comparison
}

// state returns what is known about a peer. The caller holds mu.
func (r *Repairer) state(id string) *state {
	s := r.states[id]
	if s == nil {
		s = &state{oldest: minTime}
		r.states[id] = s
	}
	return s
}

// noteAnswer stores what each answer says about the peer.
func (r *Repairer) noteAnswer(id string, a *Answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state(id).oldest = a.Oldest
}

// memo remembers two sums that differ although this node has everything that the peer had. The
// difference stays until the peer has fetched its part.
type memo struct {
	ours, peers series.Digest
	at          int64 // ms
}

const memoMillis = 10 * 60 * 1000

func (m memo) holds(ours, peers series.Digest, now int64) bool {
	return m.at != 0 && m.ours == ours && m.peers == peers && now >= m.at && now-m.at < memoMillis
}
