package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/deadline"
	"github.com/minitrue/minitrue/promql/vector"
	"github.com/minitrue/minitrue/remote"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/archive"
	"github.com/minitrue/minitrue/shard/gossip"
	"github.com/minitrue/minitrue/shard/hint"
	"github.com/minitrue/minitrue/shard/peer"
	"github.com/minitrue/minitrue/shard/read"
	"github.com/minitrue/minitrue/shard/repair"
	"github.com/minitrue/minitrue/shard/replica"
	"github.com/minitrue/minitrue/shard/tombstone"
	"github.com/minitrue/minitrue/shard/write"
)

// Options configure a node's part in its cluster.
type Options struct {
	Gossip      gossip.Options // without Reach, Logger and Registerer
	Listen      string         // host:port for other nodes; "" if none can join
	TLS         *tls.Config    // for connections between nodes; nil means none
	HintBytes   int64          // limit for the hints on disk
	Memory      *budget.Memory // for samples in flight
	Limits      series.Limits
	DeviceLabel string
	Archive     *archive.Options       // nil means no bucket
	Downsamples bool                   // the store keeps statistics of old data
	Evaluate    vector.AnswererOptions // for evaluations that other nodes ask for; without Logger
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
}

// Node is a node's part in its cluster. The exported fields never change.
type Node struct {
	Gossip  *gossip.Membership
	Client  *peer.Client // for requests to other nodes
	Door    *peer.Server // handlers for other nodes; add all before Run
	Writer  *write.Writer
	Reader  *read.Reader
	Deleter *tombstone.Deleter

	o        Options
	log      *slog.Logger
	store    *store.Store
	listener net.Listener // nil if no other node can join
	server   *http.Server // serves the door on the listener
	hints    *hint.Store
	held     held
	repair   *repair.Repairer
	archiver *archive.Archiver // nil without a bucket
	restored restored
	ready    chan struct{} // see Ready
}

// New makes the parts and opens the port for other nodes.
func New(s *store.Store, o Options) (*Node, error) {
	n := &Node{o: o, log: o.Logger, store: s, ready: make(chan struct{})}
	o.Gossip.Reach = func(ctx context.Context, other shard.Member) error { return n.Client.Hello(ctx, other) }
	o.Gossip.Logger, o.Gossip.Registerer = o.Logger, o.Registerer
	var err error
	if n.Gossip, err = gossip.New(o.Gossip); err != nil {
		return nil, err
	}
	dir := o.Gossip.Dir
	if err := n.restored.read(dir, n.Gossip.ClusterID() == ""); err != nil {
		return nil, err
	}
	if err := n.openArchive(); err != nil {
		return nil, err
	}
	if n.hints, err = hint.Open(filepath.Join(dir, "hints"), hint.Options{MaxBytes: o.HintBytes, Logger: o.Logger, Registerer: o.Registerer}); err != nil {
		return nil, err
	}
	if o.Listen != "" {
		if n.listener, err = net.Listen("tcp", o.Listen); err != nil {
			return nil, errors.Join(fmt.Errorf("listen for other nodes: %w; choose another port with --peer-port", err), n.hints.Close())
		}
	}
	n.connect()
	return n, nil
}

// connect creates the parts that need each other.
func (n *Node) connect() {
	s, o, log, reg := n.store, n.o, n.log, n.o.Registerer
	deletes := func() uint64 { return n.Deleter.Digest().Lo }
	n.Client = peer.NewClient(peer.ClientOptions{
		Self: n.Gossip.ID(), TLS: o.TLS, Epoch: n.epoch, Deletes: deletes, Registerer: reg,
	})
	n.Deleter = tombstone.New(s, deleteRecords{n.Gossip, s}, n.Client, tombstone.Options{
		Apply: func(do func() error) error { return n.repair.Delete(do) }, Count: n.count, DeviceLabel: o.DeviceLabel, Logger: log,
	})
	decoder := remote.NewDecoder(remote.WriteOptions{Memory: o.Memory, Logger: log})
	n.Writer = write.New(s, n.Gossip, n.Client, n.hints, write.Options{
		DeviceLabel: o.DeviceLabel, Limits: o.Limits, Decode: decoder.Decode, Deleted: n.Deleter.Deleted, Live: n.Deleter.Live, Newest: n.Deleter.Newest,
		Logger: log, Registerer: reg,
	})
	n.takeOver(n.Gossip.Consistency()) // before any write or query comes in
	n.Reader = read.New(s, n.Gossip, n.Client, read.Options{
		DeviceLabel: o.DeviceLabel, Acks: n.held.acks, Restored: n.restored.Load, Differ: func(parts *shard.Set, window int64) { n.repair.Repair(parts, window) },
		Logger: log, Registerer: reg,
	})
	n.repair = repair.New(s, n.Gossip, repair.NewClient(n.Client, reg), n.Reader, repair.Options{
		Sources:  n.held.sources,
		Deletes:  n.Deleter.Digest,
		Buckets:  n.copyBuckets,
		Blocks:   n.copyBlocks,
		Stubs:    n.takeStubs,
		Oldest:   s.Oldest,
		Gained:   n.Gossip.Copied,
		Restored: n.copying, Recovered: n.recovered,
		Raised: n.Gossip.Raised, Levelled: n.Gossip.Levelled,
		Logger: log, Registerer: reg,
	})

	n.Door = peer.NewServer(peer.ServerOptions{Self: n.Gossip.ID(), Epoch: n.epoch, Deletes: deletes, Logger: log, Registerer: reg})
	n.Door.Handle("/peer/v1/write", n.whenReady(write.NewHandler(s, decoder.Decode, n.Gossip, write.HandlerOptions{
		DeviceLabel: o.DeviceLabel, Limits: o.Limits, Deletes: n.Deleter, Logger: log, Registerer: reg,
	})))
	o.Evaluate.Logger = log
	answerer := vector.NewAnswerer(s, o.Evaluate)
	replica.NewHandlers(s, n.Gossip, replica.Options{DeviceLabel: o.DeviceLabel, Evaluate: answerer.Evaluate, Restored: n.restored.Load, Logger: log}).Register(n.Door)
	n.Door.Handle(pathBlocks, http.HandlerFunc(n.sendBlocks))
	n.Door.Handle(pathBuckets, aboutPartitions(n.sendBuckets))
	if n.archiver != nil {
		n.Door.HandleCurrent(pathStubs, aboutPartitions(n.sendStubs))
	}
	n.Deleter.Register(n.Door)
	n.repair.Register(n.Door)
	n.server = peerServer(n.Door, deadline.Default)
}

// count returns the number of series in the cluster with samples in [mint, maxt].
func (n *Node) count(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (found int, err error) {
	q, err := n.Reader.Querier(mint, maxt)
	if err != nil {
		return 0, err
	}
	defer q.Close()
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt, Func: "series"}, ms...)
	for set.Next() {
		found++
	}
	return found, set.Err()
}

// peerServer returns the HTTP server for the port for other nodes.
func peerServer(door *peer.Server, limit time.Duration) *http.Server {
	return &http.Server{
		Handler: deadline.Handler(door, limit), ReadTimeout: limit,
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute, ErrorLog: door.ErrorLog(),
	}
}

func (n *Node) epoch() uint64 { return n.Gossip.View().Ring.Epoch() }

// Run takes part in the cluster until ctx ends, or until this node must not take part any more.
func (n *Node) Run(of context.Context) error {
	g, ctx := errgroup.WithContext(of)
	var removed error // it says goodbye for some seconds, in which other tasks may fail as well
	g.Go(func() error {
		removed = n.Gossip.Run(ctx)
		return removed
	})
	g.Go(func() error { return n.follow(ctx) })
	g.Go(func() error { return n.hints.Run(ctx) })
	g.Go(func() error { return n.Writer.RunHints(ctx) })
	g.Go(func() error { return n.Deleter.Run(ctx) })
	g.Go(func() error { return n.repair.Run(ctx) })
	g.Go(func() error { return n.catchUp(ctx) })
	if n.archiver != nil {
		g.Go(func() error { return n.runArchive(ctx) })
	}
	if n.listener != nil {
		g.Go(n.serve)
		g.Go(func() error {
			<-ctx.Done()
			n.Door.Close()
			return n.server.Close() // nodes that wait for an answer ask another one
		})
	}
	err := g.Wait()
	if removed != nil {
		return removed
	}
	if of.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (n *Node) serve() error {
	l := deadline.Listener(n.listener, deadline.Default)
	if n.o.TLS != nil {
		l = tls.NewListener(l, n.o.TLS)
	}
	err := n.server.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve other nodes: %w", err)
}

// follow applies the decisions of the cluster, and confirms them.
func (n *Node) follow(ctx context.Context) error {
	for {
		changed := n.Gossip.Changed()
		n.repair.Notify()
		level := n.Gossip.Consistency()
		n.takeOver(level)
		if err := n.Gossip.Applied(level.Version); err != nil {
			n.log.Warn("cannot tell the other nodes that this node has applied the write consistency", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// Close releases the resources after Run has returned.
func (n *Node) Close() error {
	n.Client.Close()
	return n.hints.Close()
}
