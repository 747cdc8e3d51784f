package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/chunk/wal"
	"github.com/minitrue/minitrue/cmd/internal/cluster"
	"github.com/minitrue/minitrue/cmd/internal/frontdoor"
	"github.com/minitrue/minitrue/cmd/internal/iceberg"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/ingest/inbox"
	"github.com/minitrue/minitrue/ingest/reading"
	"github.com/minitrue/minitrue/promql/vector"
	"github.com/minitrue/minitrue/remote/access"
	"github.com/minitrue/minitrue/shard/archive"
	"github.com/minitrue/minitrue/shard/gossip"
	"github.com/minitrue/minitrue/shard/replicate"
	"github.com/minitrue/minitrue/shard/write"
)

// openStore opens the store of this node, and converts the folder of an older release.
func openStore(f *flags, old *archive.Options, log *slog.Logger, reg prometheus.Registerer) (*store.Store, error) {
	plan, err := upgrade.Look(f.DataDir)
	if err != nil {
		return nil, err
	}
	for _, step := range plan.Steps {
		log.Info("converting the data folder of an older release", "change", step.What, "to_go_back", step.Back)
	}
	s, err := store.Open(f.DataDir, store.Options{
		WAL:           wal.Options{Interval: f.walInterval},
		MemtableBytes: f.memtableSize,
		MemtableMost:  f.memtableMost,
		Reserve:       f.memtableSize,
		Retention:     f.retention,
		RetentionSize: f.retentionSize,
		Downsample:    f.downsample,
		Rules:         f.keep,
		Packs:         cmp.Or(old, &archive.Options{}).Packs,
		MaxSeries:     f.MaxSeries,
		SeriesBytes:   f.seriesMemory,
		CacheBytes:    f.cacheMemory,
		TextBytes:     f.textMemory,
		DeviceLabel:   f.DeviceLabel,
		Node:          f.NodeID,
		Limits:        f.labelLimits(),
		Logger:        log,
		Registerer:    reg,
	})
	if err != nil {
		return nil, err
	}
	if err := plan.Apply(); err != nil { // a node must start with a full disk
		log.Warn("cannot update the format of the data folder; the next start tries again", "data", f.DataDir, "err", err)
	}
	return s, nil
}

// newCluster makes this node's part in its cluster. A node that once had others stays with them,
// whatever its flags are.
func newCluster(f *flags, s *store.Store, old *archive.Options, log *slog.Logger, reg prometheus.Registerer) (*cluster.Node, error) {
	o := cluster.Options{
		Gossip: gossip.Options{
			Dir: f.DataDir, Name: f.NodeID, Seeds: f.Seeds, Secret: f.gossipSecret(), Zone: f.Zone, Weight: f.Weight,
			Observer: f.Mode == "query", Replaces: f.Replaces, Replication: f.Replication, Consistency: f.Consistency,
			Peer: net.JoinHostPort(f.Advertise, strconv.Itoa(f.PeerPort)), HTTP: net.JoinHostPort(f.Advertise, strconv.Itoa(f.Port)),
		},
		Archive:     old,
		Downsamples: len(f.downsample) > 0, TLS: f.tls, HintBytes: f.hintSize, Memory: f.writeMemory, Limits: f.labelLimits(), DeviceLabel: f.DeviceLabel,
		Evaluate: vector.AnswererOptions{MaxSamples: f.QueryMaxSamples, Concurrency: f.QueryConcurrency, Timeout: f.QueryTimeout},
		Logger:   log, Registerer: reg,
	}
	if !f.joinable {
		before := o.Gossip
		before.Logger = log
		m, err := gossip.New(before)
		if err != nil {
			return nil, err
		}
		if f.joinable = len(m.View().Members) > 1; f.joinable {
			if err := f.keyed(); err != nil {
				return nil, fmt.Errorf("this node belongs to a cluster, and --listen %w", err)
			}
		}
	}
	if f.joinable {
		o.Gossip.Bind = net.JoinHostPort(f.Listen, strconv.Itoa(f.TCPPort))
		o.Gossip.Advertise = net.JoinHostPort(f.Advertise, "0")
		o.Listen = net.JoinHostPort(f.Listen, strconv.Itoa(f.PeerPort))
	}
	return cluster.New(s, o)
}

// newReplicator puts replication to other clusters in front of a writer.
func newReplicator(f *flags, w *write.Writer, log *slog.Logger, reg prometheus.Registerer) (*replicate.Replicator, error) {
	return replicate.New(filepath.Join(f.DataDir, "replicate"), w, replicate.Options{
		Targets: f.ReplicateTo, Node: f.NodeID, MaxBytes: f.replicateQueueSize, Interval: f.walInterval,
		Access: replicate.Access{
			TLS: f.replicateTLS, Username: f.ReplicateUsername, PasswordFile: f.ReplicatePassword, TokenFile: f.ReplicateToken,
		},
		Logger: log, Registerer: reg,
	})
}

// openInbox opens the inbox of this node, and the decoder that stores its facts there.
func openInbox(f *flags, log *slog.Logger, reg prometheus.Registerer) (*inbox.Inbox, *device.Decoder, error) {
	var d *device.Decoder
	o := f.inboxOptions()
	o.Logger, o.Registerer, o.Explain = log, reg, func(topic string, payload []byte, received int64) any {
		return d.Explain(device.Message{Topic: topic, Payload: payload, Received: received})
	}
	if f.ingests() {
		o.Path = filepath.Join(f.DataDir, "inbox.db")
	}
	in, err := inbox.New(o)
	if err != nil {
		return nil, nil, err
	}
	d = device.New(device.Options{Prefix: reading.Prefix(f.config.MQTT.Prefix), Label: f.DeviceLabel, Facts: in, MaxUnknown: f.config.Limits.UnknownSeries})
	if err := d.Apply(f.config.MQTT.Rules); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("--config: %w", err), in.Close())
	}
	return in, d, nil
}

// newFrontDoor returns the HTTP server with the paths for operators. They work from the start.
func newFrontDoor(l net.Listener, f *flags, log *slog.Logger, reg *prometheus.Registry) *frontdoor.Server {
	o := access.GuardOptions{Closed: f.closed, Anonymous: f.anonymous("http"), Hosts: f.hosts(), Proxy: f.proxy}
	if f.origin != nil {
		o.Origin = f.origin.Regexp
	}
	front := frontdoor.New(l, frontdoor.Options{
		WebFile: f.WebConfig, Listed: f.users(f.config), Guard: o, Role: newNeeds().role, Logger: log, Registerer: reg,
	})
	mux := front.Always
	mux.Handle("/metrics", promhttp.HandlerFor(reg, promhttp.HandlerOpts{Registry: reg}))
	mux.HandleFunc("/-/healthy", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("MiniTrue is alive.\n")) })
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", commandLine)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return front
}

// commandLine answers like [net/http/pprof.Cmdline], but without passwords.
func commandLine(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte(login.Hide(strings.Join(os.Args, "\x00"))))
}

// newMirror returns the writer of the Iceberg table, or nil if there is no table.
func newMirror(f *flags, s *store.Store, node *cluster.Node, log *slog.Logger, reg prometheus.Registerer) *iceberg.Mirror {
	if f.config.Table == nil {
		return nil
	}
	return iceberg.NewMirror(*f.config.Table, iceberg.Cluster{
		Queryable: node.Reader, ID: node.Gossip.ClusterID, Digest: node.Digest, Expiring: s.Expiring,
		Leads:       func() bool { return leads(node.Gossip.View()) },
		DeviceLabel: f.DeviceLabel, Scratch: filepath.Join(f.DataDir, "table.tmp"), Logger: log, Registerer: reg,
	})
}
