package main

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/cmd/internal/cluster"
	"github.com/minitrue/minitrue/cmd/internal/deviceinfo"
	"github.com/minitrue/minitrue/cmd/internal/doctor"
	"github.com/minitrue/minitrue/cmd/internal/frontdoor"
	"github.com/minitrue/minitrue/cmd/internal/iceberg"
	"github.com/minitrue/minitrue/cmd/internal/page"
	"github.com/minitrue/minitrue/cmd/internal/version"
	"github.com/minitrue/minitrue/ingest"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/ingest/inbox"
	"github.com/minitrue/minitrue/ingest/influx"
	"github.com/minitrue/minitrue/ingest/live"
	"github.com/minitrue/minitrue/ingest/mqtt"
	"github.com/minitrue/minitrue/ingest/mqtt/client"
	"github.com/minitrue/minitrue/ingest/state"
	"github.com/minitrue/minitrue/promql"
	"github.com/minitrue/minitrue/promql/admin"
	"github.com/minitrue/minitrue/promql/aggregate"
	"github.com/minitrue/minitrue/promql/edit"
	"github.com/minitrue/minitrue/promql/openapi"
	"github.com/minitrue/minitrue/promql/vector"
	"github.com/minitrue/minitrue/remote"
	"github.com/minitrue/minitrue/shard/read"
	"github.com/minitrue/minitrue/shard/relay"
	"github.com/minitrue/minitrue/shard/replicate"
	"github.com/minitrue/minitrue/shard/tombstone"
)

// graph connects all parts of a node after its store is open:
//
//	/api/v1/write ─▶ remote ─┐                          ┌─▶ other clusters
//	                         ├─▶ ingest.Pipeline ─▶ replicator ─▶ cluster ◀────┬─ remote  ◀── /api/v1/read
//	MQTT ──▶ ingest/mqtt ────┘         └─▶ tap ──▶ /ws                 │       ├─ promql  ◀── /api/v1/query …
//	             │  └─▶ inbox              ▲                           │       ├─ vector  ◀── of these, the common shapes
//	           relay     │                 ▼                           ▼       └─ aggregate ◀── /query, /delete
//	             │       │         other nodes' taps         store, other nodes
//	             ▼       └──▶ /api/v1/ingest/rejected, /api/v1/ingest/topics
//	   other nodes' brokers
type graph struct {
	store     *store.Store
	node      *cluster.Node
	others    *replicate.Replicator // stores in this cluster and sends to others
	api       *promql.API
	live      *live.Feed
	broker    *mqtt.Broker       // nil unless this node runs a broker
	relay     *relay.Relay       // to the brokers of other nodes; nil unless this node runs a broker
	client    *client.Client     // nil unless this node reads another broker
	inbox     *inbox.Inbox       // messages received over MQTT
	decoder   *device.Decoder    // reads messages
	describer *deviceinfo.Writer // nil unless this node accepts samples
	reloader  *reloader          // nil unless this node accepts samples
	influx    *influx.Handler    // nil unless this node accepts writes
	alerts    *alerts            // evaluates rule files and sends messages
	backups   *backup.Scheduler  // nil unless this node makes backups
	table     *iceberg.Mirror    // nil unless there is an Iceberg table
	front     *frontdoor.Server  // knows the users
	mux       *http.ServeMux
}

func wire(f *flags, s *store.Store, node *cluster.Node, others *replicate.Replicator, in *inbox.Inbox, decoder *device.Decoder, front *frontdoor.Server, log *slog.Logger, reg *prometheus.Registry, started time.Time) *graph {
	g := &graph{store: s, node: node, others: others, inbox: in, decoder: decoder, front: front, mux: http.NewServeMux()}
	page.Register(g.mux, f.DeviceLabel)
	node.Register(g.mux)
	g.live = live.New(live.Options{Members: node.Gossip, Peers: node.Client, Logger: log, Registerer: reg})
	g.live.Register(node.Door)
	doctor.Handler{Own: func() doctor.Facts { return g.facts(f, reg) }, View: node.Gossip.View, Peers: node.Client}.Register(g.mux, node.Door)
	g.mux.Handle("/ws", g.live)
	if f.ingests() {
		g.wireIngest(f, log, reg)
	} else {
		g.wireAlerts(nil, f, log, reg)
		for _, path := range []string{"/api/v1/write", "/api/v1/otlp/", "/api/v1/import", "/api/v1/import/", "/write", "/api/v2/write"} {
			g.mux.HandleFunc(path, node.RefuseWrite)
		}
	}
	if f.queries() {
		g.wireQueries(f, log, reg, started)
	}
	return g
}

func (g *graph) wireIngest(f *flags, log *slog.Logger, reg prometheus.Registerer) {
	pipeline := ingest.NewPipeline(g.others, ingest.Options{
		MaxFuture: f.MaxFuture, Keeper: g.store, Feed: g.live, Logger: log, Registerer: reg,
		States: state.New(state.Options{Recall: g.node.States, Fresh: g.node.Alone}),
	})
	g.wirePush(pipeline, f, log, reg)
	g.mux.Handle("/api/v1/write", replicate.Accept(remote.NewWriteHandler(pipeline.Door("remote_write"), remote.WriteOptions{
		MaxBody: f.config.Limits.RequestBytes, Memory: f.writeMemory, Logger: log, Registry: reg,
	})))
	g.inbox.Register(g.mux)
	g.wireBackups(f, log, reg)
	g.table = newMirror(f, g.store, g.node, log, reg)
	g.wireAlerts(pipeline.Door("rules"), f, log, reg)
	g.wireMQTT(f, pipeline.Door("mqtt"), log, reg)
}

func (g *graph) wireQueries(f *flags, log *slog.Logger, reg prometheus.Registerer, started time.Time) {
	g.api = promql.NewAPI(promql.Options{
		Queryable: g.node.Reader, Exemplars: g.node.Reader, Metadata: g.node.Reader,
		Timeout: f.QueryTimeout, Concurrency: f.QueryConcurrency, Memory: f.queryMemory, MaxSamples: f.QueryMaxSamples,
		Lookback: f.Lookback, Pace: f.Lookback == 0,
		Rules: g.alerts, Flags: f.given, Config: f.config.String(), Retention: f.Retention, Started: started,
		Build: promql.BuildInfo{Application: "MiniTrue " + version.Number(), Version: promqlVersion()},
		TSDB:  g.tsdbStatus, Blocks: g.blocks, Replay: g.store.Replayed, SenderLabel: f.DeviceLabel,
		Origin: f.origin, DelayedNames: f.enabled(delayedNames), Experimental: f.enabled(experimental),
		Accelerate: func(below *prom.Engine) prom.QueryEngine {
			return vector.New(below, g.node.Reader, vector.Options{
				MaxSamples: f.QueryMaxSamples, Timeout: f.QueryTimeout, Scatter: g.node.Reader, Logger: log, Registerer: reg,
			})
		},
		Logger: log, Registerer: reg,
	})
	g.api.Register(g.mux)
	g.mux.Handle("/api/v1/read", f.queryMemory.Serve(remote.NewReadHandler(g.node.Reader, remote.ReadOptions{Logger: log, Registry: reg})))
	admin.NewHandler(administered{g.store, g.node.Deleter}, admin.Options{Logger: log}).Register(g.mux)
	g.mux.Handle("/delete", edit.NewDeleteHandler(g.node.Deleter, edit.Options{DeviceLabel: f.DeviceLabel, Timeout: f.QueryTimeout, Logger: log}))
	var query http.Handler = aggregate.NewHandler(g.node.Reader, aggregate.Options{
		DeviceLabel: f.DeviceLabel, Timeout: f.QueryTimeout, Logger: log, Registerer: reg,
	})
	if g.influx != nil { // clients of InfluxDB use this path too
		query = g.influx.Query(query)
	}
	g.mux.Handle("/correct", edit.NewCorrectHandler(corrector{g.node.Deleter, g.node.Reader}, edit.Options{DeviceLabel: f.DeviceLabel, Timeout: f.QueryTimeout, Logger: log}))
	g.mux.Handle("/query", f.queryMemory.Serve(gzhttp.GzipHandler(query)))
	g.mux.Handle("/api/v1/openapi.json", openapi.Handler())
}

// corrector finds a series in the cluster and corrects its samples.
type corrector struct {
	*tombstone.Deleter
	reader *read.Reader
}

func (c corrector) Querier(mint, maxt int64) (storage.Querier, error) {
	return c.reader.Querier(mint, maxt)
}

// administered is the store for operators. They delete in the whole cluster.
type administered struct {
	*store.Store
	cluster *tombstone.Deleter
}

func (a administered) Delete(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (int, error) {
	return a.cluster.Delete(ctx, mint, maxt, ms...)
}
