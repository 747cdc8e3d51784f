package relay

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/shard"
)

// Message is a message on its way to other nodes.
type Message struct {
	Topic  string
	Body   []byte   // what the brokers say to each other
	Kept   bool     // it waits for a node that is away
	Stamp  int64    // its place among the retained messages of the topic; 0: it is not retained
	Replay bool     // it is retained, and subscribers hear it from the node that it was published at
	Groups []string // shared subscriptions that have their turn at the node that gets the message
}

// Broker is the broker of this node.
type Broker interface {
	Ready() <-chan struct{}              // closed when it can deliver
	Deliver(ms []Message) error          // to subscribers here; after an error all come again
	Retained() []string                  // topics whose message is retained or was cleared
	Retain(topic string) (Message, bool) // the retained message of a topic
	Moved(clients []string)              // they are connected to another node now
}

// Members says which nodes there are.
type Members interface {
	View() *shard.View        // never nil
	Changed() <-chan struct{} // closed when View may have changed
}

// Writer sends a request to a node and returns its answer.
type Writer interface {
	Write(ctx context.Context, m shard.Member, path string, body []byte, header http.Header) ([]byte, error)
}

// Options of a relay. The zero value is usable.
type Options struct {
	QueueBytes int                   // that may wait for each node; 0 means 16 MiB
	Timeout    time.Duration         // of a request; 0 means 10s
	Patience   time.Duration         // of a new subscription with other nodes; 0 means 1s
	RetryMost  time.Duration         // between two tries to reach a node that is away; 0 means 10s
	Now        func() time.Time      // nil means time.Now
	Logger     *slog.Logger          // nil discards
	Registerer prometheus.Registerer // nil: the metrics count unseen
}

func (o Options) withDefaults() Options {
	o.QueueBytes = cmp.Or(o.QueueBytes, 16<<20)
	o.Timeout = cmp.Or(o.Timeout, 10*time.Second)
	o.Patience = cmp.Or(o.Patience, time.Second)
	o.RetryMost = cmp.Or(o.RetryMost, 10*time.Second)
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Relay connects the broker of this node with those of the others. The nil relay has no others.
type Relay struct {
	broker  Broker
	members Members
	peers   Writer
	o       Options
	m       *metrics
	wanted  atomic.Bool        // another node has subscribers
	index   *mochi.TopicsIndex // filters by node; this one is "" and has its shared ones

	greeting chan struct{} // has a token for each greeting under way

	mu      sync.Mutex                 // guards what follows and all nodes; before locks of the broker
	nodes   map[string]*node           // by id
	own     map[string]map[string]bool // the clients here, by filter
	changes uint64                     // of own, so far
	started bool                       // nodes has the members
	news    chan struct{}              // closed when a node has answered or failed, or when started
}

// New returns a relay for a broker.
func New(b Broker, members Members, peers Writer, o Options) *Relay {
	r := &Relay{
		broker: b, members: members, peers: peers, o: o.withDefaults(), index: mochi.NewTopicsIndex(),
		nodes: map[string]*node{}, own: map[string]map[string]bool{}, news: make(chan struct{}), greeting: make(chan struct{}, greetings),
	}
	r.m = newMetrics(o.Registerer, r.waiting)
	return r
}

// Wanted reports whether another node has subscribers.
func (r *Relay) Wanted() bool { return r != nil && r.wanted.Load() }

// Send queues a message for the nodes that want it. It calls body when there are some. It does not
// wait.
func (r *Relay) Send(m Message, body func() []byte) {
	if r == nil || m.Stamp == 0 && !r.wanted.Load() {
		return
	}
	subs := r.index.Subscribers(m.Topic)
	r.mu.Lock()
	defer r.mu.Unlock()
	turns := r.turns(subs.Shared)
	for id, n := range r.nodes {
		_, wants := subs.Subscriptions[id]
		wants = wants || len(turns[id]) > 0
		if !wants && m.Stamp == 0 {
			continue
		}
		if m.Body == nil {
			m.Body = body()
		}
		one := m
		one.Groups, one.Kept = turns[id], m.Kept && wants
		r.put(n, one)
	}
}

// turns chooses a node for each shared subscription that has no member here. It prefers nodes that
// are there.
func (r *Relay) turns(shared map[string]map[string]packets.Subscription) map[string][]string {
	var out map[string][]string
	for filter, ids := range shared {
		if _, here := ids[""]; here {
			continue
		}
		chosen := ""
		for id := range ids { // in random order
			if n := r.nodes[id]; n != nil && (chosen == "" || n.up) {
				chosen = id
			}
		}
		if chosen != "" {
			if out == nil {
				out = map[string][]string{}
			}
			out[chosen] = append(out[chosen], filter)
		}
	}
	return out
}

// Drain returns when the nodes that are there have got everything, or when ctx ends.
func (r *Relay) Drain(ctx context.Context) {
	if r == nil {
		return
	}
	patience := r.o.Timeout
	if end, ok := ctx.Deadline(); ok {
		patience = time.Until(end)
	}
	r.await(patience, func() bool { return r.all(func(n *node) bool { return n.bytes == 0 }) })
}

// all reports whether something is so for all nodes that are there. The caller holds mu.
func (r *Relay) all(is func(n *node) bool) bool {
	for _, n := range r.nodes {
		if n.up && !is(n) {
			return false
		}
	}
	return true
}

// await returns when something is so, or after a while.
func (r *Relay) await(patience time.Duration, is func() bool) {
	var timeout <-chan time.Time
	for {
		r.mu.Lock()
		done, news := is(), r.news
		r.mu.Unlock()
		if done {
			return
		}
		if timeout == nil {
			timeout = time.After(patience)
		}
		select {
		case <-news:
		case <-timeout:
			return
		}
	}
}

// waiting is how many bytes wait for other nodes.
func (r *Relay) waiting() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range r.nodes {
		n += node.bytes
	}
	return n
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
