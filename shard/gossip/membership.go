package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/merkle"
)

// Membership is what one node knows of its cluster, and its voice in it. Its methods are safe for
// concurrent use. Methods that change something return when the change is on the disk of this
// node. The other nodes learn of it within a moment.
type Membership struct {
	o       Options
	log     *slog.Logger
	metrics *metrics
	run     runID

	ml         atomic.Pointer[memberlist.Memberlist] // nil until Run has begun
	at         atomic.Pointer[string]                // host:port with an IP, at which other nodes reach this one
	view       atomic.Pointer[shard.View]
	root       atomic.Pointer[series.Digest]
	cluster    atomic.Pointer[string] // UUID; "" before there is one
	members    members
	queue      *memberlist.TransmitLimitedQueue
	inbox      chan []byte
	joining    atomic.Int32  // attempts to join under way
	asked      atomic.Bool   // all known addresses were tried
	synced     atomic.Bool   // another node had the same records, or there is no other node
	caughtUp   chan struct{} // see Agreed
	registered atomic.Bool   // the cluster knows this node, and no duplicate was found
	health     chan struct{} // has a token when a member came or went
	failure    chan error    // why Run must end
	failed     chan struct{} // see Over
	failOnce   sync.Once     // closes over

	mu        sync.Mutex // guards the fields below; not held while waiting for the disk or for memberlist
	identity  identity
	set       *merkle.Set
	decoded   state                // cache of the decoded records
	waiting   []merkle.Record      // received, and not merged yet
	mergedAt  time.Time            // when merge last changed a record
	up        map[string]bool      // other nodes, by ID
	runs      map[string]uint32    // of the same nodes; see shard.Member
	changed   chan struct{}        // closed when the view changes
	warned    map[string]bool      // logged warnings that still apply
	offeredAt map[string]time.Time // by member: when it was last offered records
	syncedAt  map[string]time.Time // by node: when it last had the same records

	saveMu        sync.Mutex // guards the fields below; locked before mu
	savedRoot     series.Digest
	savedIdentity identity
}

// Errors of Run.
var (
	ErrRemoved   = errors.New("this node was taken out of its cluster; to join again start it with an empty data folder")
	ErrDuplicate = errors.New("this node runs elsewhere already: a data folder belongs to one node, and another one starts with an empty folder")
)

// New reads the records from the data folder, or starts anew. A node without seeds then founds a
// cluster. A node with seeds is in no view until Run has reached another node.
func New(o Options) (*Membership, error) {
	o = o.withDefaults()
	if err := o.check(); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	id, err := readIdentity(o)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	set, err := readRecords(o, id.ID)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	c := &Membership{
		o: o, identity: id, savedIdentity: id, set: merkle.NewSet(id.ID), metrics: newMetrics(o.Registerer),
		up: map[string]bool{}, changed: make(chan struct{}), caughtUp: make(chan struct{}), warned: map[string]bool{}, offeredAt: map[string]time.Time{}, syncedAt: map[string]time.Time{},
		inbox: make(chan []byte, 256), health: make(chan struct{}, 1), failure: make(chan error, 1), failed: make(chan struct{}),
	}
	c.log = o.Logger
	c.queue = &memberlist.TransmitLimitedQueue{RetransmitMult: 4, NumNodes: c.members.count}
	if c.run, err = newRun(o.Now()); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	if set != nil && id.Cluster != "" {
		c.set, c.savedRoot = set, set.Root()
	}
	if err := c.begin(set != nil); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return c, nil
}

// begin decides what this node is when it starts.
func (c *Membership) begin(records bool) error {
	cluster := c.identity.Cluster
	c.cluster.Store(&cluster)
	self, known := c.set.Record(nodePrefix + c.identity.ID)
	switch {
	case c.identity.Cluster == "" && len(c.o.Seeds) == 0:
		return c.create()
	case known && self.Value == nil:
		return ErrRemoved
	case c.identity.Cluster != "" && !records && len(c.o.Seeds) == 0:
		return fmt.Errorf("%s is missing: start with --seeds, so that it is fetched from another node", recordsFile)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.publish()
}

// create founds a cluster with this node.
func (c *Membership) create() error {
	cluster, err := newUUID()
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.identity.Cluster = cluster
	c.cluster.Store(&cluster)
	n := c.newNode(shard.Active)
	_, err = c.put(nodePrefix+n.ID, n)
	if err == nil {
		_, err = c.put(addrPrefix+n.ID, c.address())
	}
	for name, value := range map[string]string{settingReplication: fmt.Sprint(c.o.Replication), settingConsistency: c.o.Consistency} {
		if err == nil {
			_, err = c.set.Put(c.now(), settingPrefix+name, []byte(value))
		}
	}
	if err == nil {
		_, err = c.setHeld(c.o.Consistency, "")
	}
	if err == nil {
		err = c.publish()
	}
	c.mu.Unlock()
	c.registered.Store(true)
	if err != nil {
		return err
	}
	c.log.Info("a new cluster begins", "cluster", cluster)
	return c.save()
}

func (c *Membership) now() int64 { return c.o.Now().UnixMilli() }

// put writes a record as JSON. The caller holds mu.
func (c *Membership) put(key string, v any) (merkle.Record, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return merkle.Record{}, err
	}
	return c.set.Put(c.now(), key, b)
}

// ID returns the UUID of this node.
func (c *Membership) ID() string { return c.identity.ID }

// ClusterID returns the UUID of the cluster, or "" if this node has reached none.
func (c *Membership) ClusterID() string { return *c.cluster.Load() }

// update changes records. f writes records and returns them. When update returns, they are on the
// disk of this node and on their way to the others.
func (c *Membership) update(what string, f func() ([]merkle.Record, error)) error {
	c.mu.Lock()
	records, err := f()
	if len(records) > 0 {
		err = errors.Join(err, c.publish())
	}
	c.mu.Unlock()
	c.broadcast(records)
	if len(records) > 0 {
		c.metrics.changes.Add(float64(len(records)))
		err = errors.Join(err, c.save())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// merge adds the records of a peer. Each change costs a new ring and a write to the disk. So in a
// large cluster, records that follow a change wait for the next interval, and are merged together.
func (c *Membership) merge(records []merkle.Record, peer string) {
	large := c.members.count() > fewNodes
	err := c.update("take in records", func() (changed []merkle.Record, err error) {
		c.waiting = append(c.waiting, records...)
		if large && time.Since(c.mergedAt) < c.o.Interval && len(c.waiting) < maxWaiting {
			return nil, nil
		}
		changed, err = c.set.Merge(c.now(), c.unswept(c.waiting))
		if c.waiting = nil; len(changed) > 0 {
			c.mergedAt = time.Now()
		}
		return changed, err
	})
	if err != nil {
		c.log.Error("records of the cluster", "peer", peer, "err", err)
	}
}

const maxWaiting = 10_000 // records

// Run takes part in the cluster until ctx ends, and then says goodbye. It returns earlier with
// [ErrRemoved], [ErrDuplicate] or [ErrSecondCluster], or if it cannot listen.
func (c *Membership) Run(ctx context.Context) error {
	if c.o.standalone() {
		return c.runAlone(ctx)
	}
	config, err := c.config()
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	ml, err := memberlist.Create(config)
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	at := ml.LocalNode().Address()
	c.at.Store(&at)
	c.ml.Store(ml)
	c.log.Info("listening for gossip", "address", at, "id", c.identity.ID, "encrypted", len(c.o.Secret) > 0)
	if err := c.runTasks(ctx, ml); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	return nil
}

// runTasks runs the tasks of a member.
func (c *Membership) runTasks(ctx context.Context, ml *memberlist.Memberlist) error {
	ctx, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	for _, f := range []func(context.Context){c.receive, c.watchHealth, c.registerLoop, c.catchUp, c.syncLoop, c.rejoin, c.claim} {
		work.Go(func() { f(ctx) })
	}
	var err error
	select {
	case <-ctx.Done():
	case err = <-c.failure:
	}
	stop()
	work.Wait()
	if errors.Is(err, ErrRemoved) {
		c.farewell()
	}
	if err := ml.Leave(c.o.Probe); err != nil { // so that the others need not find out
		c.log.Debug("nobody heard the goodbye", "err", err)
	}
	return errors.Join(err, ml.Shutdown())
}

// runAlone is Run for a node that can have no others.
func (c *Membership) runAlone(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-c.failure:
		return fmt.Errorf("cluster: %w", err)
	}
}
