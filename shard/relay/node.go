package relay

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/minitrue/minitrue/shard"
)

// node is another node. The relay's mutex guards it, but for what is said otherwise.
type node struct {
	member shard.Member
	cancel context.CancelFunc
	wake   chan struct{} // has one token when there is something to send
	alive  chan struct{} // has one token when the node has shown that it is there
	taking sync.Mutex    // held while a batch of the node is delivered; before the relay's mutex

	run    uint64 // names this memory of the node, to the node
	theirs uint64 // names the node's memory of this one; 0: they have not met
	up     bool   // it is there, as far as this node knows
	signs  int    // how often it has asked something of this node

	// What goes to the node.
	news    map[string]bool // filters that somebody here subscribes to, or nobody more
	all     bool            // it knows no filters of this node
	told    uint64          // the last change of filters that it knows
	queue   []Message
	clients []string        // that have connected here
	bytes   int             // of the queue and of the batch under way
	missed  map[string]bool // topics whose last message was retained, and not queued
	replay  bool            // it is to get all retained messages
	topics  []string        // of those that are still to be sent
	number  uint64          // of the last batch

	// What comes from the node.
	filters map[string]bool
	last    uint64 // the last batch that was delivered

	lost   int       // messages since the log told of them
	warned time.Time // when it did
}

const (
	batchBytes = 1 << 20
	replayed   = 64 << 10 // bytes of retained messages in a batch; the relay is locked meanwhile
	overhead   = 256      // bytes of a message beside its text, about
	maxClients = 10_000   // that a node is still to hear of
	retryLeast = 50 * time.Millisecond
)

func (m *Message) size() int { return len(m.Topic) + len(m.Body) + overhead }

// put queues a message for a node. The caller holds mu.
func (r *Relay) put(n *node, m Message) {
	size := m.size()
	full := n.bytes > 0 && n.bytes+size > r.o.QueueBytes
	if full {
		r.drop(n)
	}
	if full || !n.up && !m.Kept {
		if m.Stamp != 0 {
			n.missed[m.Topic] = true
		}
		return
	}
	delete(n.missed, m.Topic)
	n.queue = append(n.queue, m)
	n.bytes += size
	signal(n.wake)
}

// drop counts a message that has no room. The log tells of them once a minute.
func (r *Relay) drop(n *node) {
	r.m.dropped.Inc()
	n.lost++
	if now := r.o.Now(); now.Sub(n.warned) >= time.Minute {
		r.o.Logger.Warn("subscribers of another node miss MQTT messages, since too much waits for that node", "peer", n.member.Name, "messages", n.lost)
		n.warned, n.lost = now, 0
	}
}

// Run connects this node with the others until ctx ends.
func (r *Relay) Run(ctx context.Context) error {
	if r == nil {
		return nil
	}
	select {
	case <-r.broker.Ready():
	case <-ctx.Done():
		return nil
	}
	var work sync.WaitGroup
	defer work.Wait()
	for {
		changed := r.members.Changed()
		for _, n := range r.update(r.members.View()) {
			mine, cancel := context.WithCancel(ctx)
			r.mu.Lock()
			n.cancel = cancel
			r.mu.Unlock()
			work.Go(func() {
				defer cancel()
				r.serve(mine, n)
			})
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// update forgets nodes that are members no more, and returns those that are new.
func (r *Relay) update(v *shard.View) (fresh []*node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	members := map[string]bool{}
	for i, m := range v.Members {
		if i == v.Self || m.Observer { // an observer has no broker
			continue
		}
		members[m.ID] = true
		n := r.nodes[m.ID]
		if n == nil {
			n = &node{up: true, wake: make(chan struct{}, 1), alive: make(chan struct{}, 1), run: rand.Uint64() | 1, news: map[string]bool{}, missed: map[string]bool{}, filters: map[string]bool{}}
			r.nodes[m.ID] = n
			fresh = append(fresh, n)
			if len(v.Members) <= fewNodes {
				signal(n.wake)
			}
			r.greet(n)
		} else if m.Up && (!n.member.Up || m.Run != n.member.Run) || m.Peer != n.member.Peer {
			signal(n.alive)
			r.greet(n)
		}
		n.member = m
	}
	for id, n := range r.nodes {
		if !members[id] {
			n.cancel()
			r.hear(id, n, nil, true)
			delete(r.nodes, id)
		}
	}
	r.started = true
	r.tell()
	return fresh
}

// serve sends to a node what there is for it, until ctx ends.
func (r *Relay) serve(ctx context.Context, n *node) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-n.wake:
		}
		for b := r.next(n); b != nil && ctx.Err() == nil; b = r.next(n) {
			r.send(ctx, n, b)
		}
	}
}

// next returns what a node gets next, or nil when it has everything.
func (r *Relay) next(n *node) *batch {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &batch{Run: n.run, to: n.theirs, changes: r.changes}
	if n.theirs == 0 {
		return b // the answer tells whom they meet
	}
	if n.all {
		b.All, b.Filters = true, make(map[string]bool, len(r.own))
		for f := range r.own {
			b.Filters[f] = true
		}
	} else if len(n.news) > 0 {
		b.Filters = n.news
	}
	n.all, n.news = false, map[string]bool{}
	b.Clients, n.clients = n.clients, nil
	for len(n.queue) > 0 && b.bytes < batchBytes {
		b.add(n.queue[0])
		n.queue[0] = Message{}
		n.queue = n.queue[1:]
	}
	if len(n.queue) == 0 {
		n.queue = nil
		r.retained(n, b)
	}
	if !b.All && b.Filters == nil && b.Clients == nil && b.Messages == nil {
		return nil
	}
	n.number++
	b.Number = n.number
	return b
}

// retained adds retained messages that the node has not got. They come after all that was queued
// before: else a subscriber would get the older of two messages last. The caller holds mu.
func (r *Relay) retained(n *node, b *batch) {
	most := b.bytes + replayed
	add := func(topic string, replay bool) {
		if m, ok := r.broker.Retain(topic); ok {
			m.Replay = replay
			n.bytes += m.size()
			b.add(m)
		}
	}
	for topic := range n.missed {
		if b.bytes >= most {
			return
		}
		delete(n.missed, topic)
		add(topic, false)
	}
	if n.replay {
		n.replay, n.topics = false, r.broker.Retained()
	}
	for len(n.topics) > 0 && b.bytes < most {
		add(n.topics[0], true)
		n.topics = n.topics[1:]
	}
}

// send sends a batch until the node has answered, or ctx ends.
func (r *Relay) send(ctx context.Context, n *node, b *batch) {
	body := b.encode()
	for wait := retryLeast; ; wait = min(2*wait, r.o.RetryMost) {
		r.mu.Lock()
		to, signs := n.member, n.signs
		r.mu.Unlock()
		done := r.turn(ctx, b, to)
		asking, cancel := context.WithTimeout(ctx, r.o.Timeout)
		answer, err := r.peers.Write(asking, to, path, body, nil)
		cancel()
		done()
		if err == nil {
			err = r.answered(n, b, answer)
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		r.failed(n, signs, err)
		timer := time.NewTimer(wait/2 + rand.N(wait/2))
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-n.alive:
		}
		timer.Stop()
	}
}

// answered notes that a node has got a batch.
func (r *Relay) answered(n *node, b *batch, answer []byte) error {
	run, err := readAnswer(answer)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	n.up = true
	n.bytes -= b.bytes
	n.meet(run)
	if n.theirs == b.to {
		n.told = b.changes
	}
	r.m.sent.Add(float64(len(b.Messages)))
	r.tell()
	return nil
}

// failed notes that a node is away, unless it has given a sign of life during the request.
func (r *Relay) failed(n *node, signs int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n.signs != signs {
		return
	}
	if n.up {
		r.o.Logger.Debug("another node gets no MQTT messages for its subscribers", "peer", n.member.Name, "err", err)
	}
	n.up = false
	r.tell()
}

// tell wakes up who waits in await. The caller holds mu.
func (r *Relay) tell() {
	close(r.news)
	r.news = make(chan struct{})
}
