package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/cluster"
	"github.com/minitrue/minitrue/cmd/internal/frontdoor"
	"github.com/minitrue/minitrue/shard/relay"
	"github.com/minitrue/minitrue/shard/replicate"
)

const drain = 30 * time.Second // limit for sending the rest of the data for other nodes at shutdown

// run runs a node until ctx ends. Then it shuts down in order, so that a restart finds everything.
func run(ctx context.Context, f *flags, log *slog.Logger) error {
	started := time.Now()
	f.avoidTakenPort()
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	if len(f.open) > 0 {
		log.Warn("everybody who can reach this node may read, change and delete its data; see --allow-anonymous", "open", strings.Join(f.open, " and "))
	}

	f.limitHeap(log, reg)

	front, served, err := serveHTTP(f, log, reg)
	if err != nil {
		return err
	}
	closeFront := func() error { return errors.Join(front.Close(), <-served) }

	old := f.archive(log, reg)
	s, err := openStore(f, old, log, reg)
	if err != nil {
		return errors.Join(err, closeFront())
	}
	node, err := newCluster(f, s, old, log, reg)
	if err != nil {
		return errors.Join(err, closeFront(), s.Close())
	}
	others, err := newReplicator(f, node.Writer, log, reg)
	if err != nil {
		return errors.Join(err, closeFront(), node.Close(), s.Close())
	}
	in, decoder, err := openInbox(f, log, reg)
	if err != nil {
		return errors.Join(err, closeFront(), others.Close(), node.Close(), s.Close())
	}
	g := wire(f, s, node, others, in, decoder, front, log, reg, started)
	ground, settle := startGround(ctx, s, node, others, g.relay)
	select {
	case <-ctx.Done():
	case <-ground.Done():
	case <-node.Ready():
	}
	if ground.Err() == nil && ctx.Err() == nil {
		front.Open(g.mux)
		log.Info("ready", "http", f.httpAddr(), "data", f.DataDir, "duration", time.Since(started))
		err = g.runDoors(ctx, ground, f, log, served)
	}
	log.Info("draining")
	err = errors.Join(err, closeFront())
	g.drain()
	err = errors.Join(err, settle())
	if g.api != nil {
		err = errors.Join(err, g.api.Close())
	}
	err = errors.Join(err, in.Close(), others.Close(), node.Close(), s.Close())
	log.Info("closed", "err", err)
	return err
}

// serveHTTP starts the HTTP server. When the server ends, served has its error.
func serveHTTP(f *flags, log *slog.Logger, reg *prometheus.Registry) (front *frontdoor.Server, served chan error, err error) {
	l, err := net.Listen("tcp", f.httpAddr())
	if err != nil {
		return nil, nil, fmt.Errorf("listen for HTTP: %w; choose another with --port or --listen", err)
	}
	front, served = newFrontDoor(l, f, log, reg), make(chan error, 1)
	go func() { served <- front.Serve() }()
	return front, served, nil
}

// startGround runs the store, this node's part in its cluster, and the queues for other nodes and
// clusters. ctx ends when one of them ends. settle stops all of them and returns their error.
func startGround(of context.Context, s *store.Store, node *cluster.Node, others *replicate.Replicator, brokers *relay.Relay) (ctx context.Context, settle func() error) {
	ctx, stop := context.WithCancel(context.WithoutCancel(of))
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.Run(ctx) })
	g.Go(func() error { return node.Run(ctx) })
	g.Go(func() error { return others.Run(ctx) })
	g.Go(func() error { return brokers.Run(ctx) })
	return ctx, func() error {
		stop()
		return g.Wait()
	}
}

// drain sends the rest of the data for other nodes. Call it after the last write.
func (g *graph) drain() {
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	g.live.Drain(ctx)
	g.relay.Drain(ctx)
	g.node.Writer.Close(ctx)
}

var errGround = errors.New("the node cannot go on")

// runDoors runs everything that accepts samples until ctx ends, until a part fails, or until ground
// ends.
func (g *graph) runDoors(ctx, ground context.Context, f *flags, log *slog.Logger, served chan error) error {
	doors, ctx := errgroup.WithContext(ctx)
	defer context.AfterFunc(ctx, g.front.Users.Close)()
	doors.Go(func() error {
		select {
		case <-ctx.Done():
			return nil
		case <-ground.Done():
			return errGround
		case <-g.node.Gossip.Failed():
			return errGround
		}
	})
	doors.Go(func() error { return g.live.Run(ctx) })
	doors.Go(func() error { return g.inbox.Run(ctx) })
	if g.alerts != nil {
		doors.Go(func() error { return g.alerts.run(ctx) })
	}
	doors.Go(func() error {
		select {
		case <-ctx.Done():
			return nil
		case err := <-served:
			served <- nil // for closeFront
			return err
		}
	})
	if g.reloader != nil {
		doors.Go(func() error { return g.reloader.run(ctx) })
		doors.Go(func() error { return g.describer.Run(ctx) })
	}
	if g.backups != nil {
		doors.Go(func() error { return g.backups.Run(ctx) })
	}
	if g.table != nil {
		doors.Go(func() error { return g.table.Run(ctx) })
	}
	if g.client != nil {
		doors.Go(func() error { return g.client.Run(ctx) })
	}
	if g.broker != nil {
		doors.Go(func() error {
			return explainListen(g.broker.Run(ctx), f.MQTTListen, f.MQTTTLSListen)
		})
	}
	if f.Demo {
		doors.Go(func() error { return g.demo(ctx, f, log) })
	}
	return doors.Wait()
}
