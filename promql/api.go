package promql

import (
	"log/slog"
	"net/http"
	"runtime"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/series"
)

// Metadata calls yield with the known metadata of metric families, in any order, until yield
// returns false. A family comes several times if its sources disagree.
type Metadata interface {
	Metadata(yield func(series.Metadata) bool)
}

// Rules answers for the rules of a cluster. The form of a request is parsed, and its type is valid.
type Rules interface {
	List(r *http.Request, match [][]*labels.Matcher) (any, error) // an error is one of the request
	Alerts(r *http.Request) any
}

// Options are the options of an API. Only Queryable is required.
type Options struct {
	Queryable storage.Queryable
	Exemplars storage.ExemplarQueryable // nil: there are no exemplars
	Metadata  Metadata                  // nil: there is no metadata

	// Engine, if set, evaluates queries instead of Prometheus's engine, and the limits below do not
	// apply. The caller must close it.
	Engine prom.QueryEngine

	// Accelerate, if set, wraps Prometheus's engine in another one. The limits below apply to
	// Prometheus's engine.
	Accelerate func(below *prom.Engine) prom.QueryEngine

	Timeout time.Duration // limit for a query, including its wait for a slot; 0 means 2m
	// Queries at the same time, and as many lookups of series and labels; 0 means 20.
	Concurrency  int
	Memory       *budget.Memory // shared by all requests; nil means no limit
	MaxSamples   int            // samples that a query may hold in memory; 0 means 50,000,000
	Lookback     time.Duration  // how long a sample counts as current; 0 means 5m
	Pace         bool           // readings stay current for longer where a series reports seldom; Queryable must know package pace
	SubqueryStep time.Duration  // default step of subqueries; 0 means 1m
	Experimental bool           // accept PromQL's experimental functions
	DelayedNames bool           // drop metric names at the end of a query, not in each function

	Origin *relabel.Regexp // browsers may read answers for pages of these origins; nil: none
	// Label for the sender of a series, for status/senders; "" means device_id.
	SenderLabel string

	Rules Rules // for rules and alerts; nil: there are none

	Flags     map[string]string // for status/flags
	Config    string            // YAML for status/config
	Build     BuildInfo         // for status/buildinfo
	Retention string            // for status/runtimeinfo
	Started   time.Time         // for status/runtimeinfo; zero means the time of NewAPI
	// Corruptions, if set, returns the number of damaged files found so far, for
	// status/runtimeinfo.
	Corruptions func() int64
	// TSDB, if set, answers status/tsdb with at most limit rows for each list.
	TSDB func(limit int) TSDBStatus
	// Blocks, if set, answers status/tsdb/blocks.
	Blocks func() []Block
	// Replay, if set, answers status/walreplay with the first and the last log segment that was
	// read at the start.
	Replay func() (first, last uint64)

	Logger     *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil means that the metrics are not exported
	Now        func() time.Time      // nil means time.Now
}

func (o Options) withDefaults() Options {
	if o.Timeout == 0 {
		o.Timeout = 2 * time.Minute
	}
	if o.Concurrency == 0 {
		o.Concurrency = 20
	}
	if o.MaxSamples == 0 {
		o.MaxSamples = 50_000_000
	}
	if o.Lookback == 0 {
		o.Lookback = 5 * time.Minute
	}
	if o.SubqueryStep == 0 {
		o.SubqueryStep = time.Minute
	}
	if o.SenderLabel == "" {
		o.SenderLabel = "device_id"
	}
	if o.Flags == nil {
		o.Flags = map[string]string{}
	}
	if o.Build.GoVersion == "" {
		o.Build.GoVersion = runtime.Version()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Started.IsZero() {
		o.Started = o.Now()
	}
	return o
}

// API serves /api/v1. It is safe for concurrent use.
type API struct {
	o       Options
	engine  prom.QueryEngine
	own     *prom.Engine // the engine that NewAPI created, or nil
	parser  parser.Parser
	lookups slots
	zip     func(http.Handler) http.HandlerFunc // compresses answers
	metrics *metrics

	encoders encoders
}

// NewAPI returns an API. Close releases its engine.
func NewAPI(o Options) *API {
	o = o.withDefaults()
	a := &API{
		o:       o,
		engine:  o.Engine,
		parser:  parser.NewParser(parser.Options{EnableExperimentalFunctions: o.Experimental}),
		lookups: newSlots(o.Concurrency),
		metrics: newMetrics(o.Registerer),
	}
	// Fails only for unknown levels.
	a.zip, _ = gzhttp.NewWrapper(gzhttp.CompressionLevel(gzip.BestSpeed))
	if a.engine == nil {
		a.own = newEngine(o, a.parser)
		a.engine = a.own
		if o.Accelerate != nil {
			a.engine = o.Accelerate(a.own)
		}
	}
	return a
}

func newEngine(o Options, p parser.Parser) *prom.Engine {
	step := o.SubqueryStep.Milliseconds()
	return prom.NewEngine(prom.EngineOpts{
		Logger:                   o.Logger,
		Reg:                      o.Registerer,
		MaxSamples:               o.MaxSamples,
		Timeout:                  o.Timeout,
		ActiveQueryTracker:       newSlots(o.Concurrency),
		LookbackDelta:            o.Lookback,
		NoStepSubqueryIntervalFn: func(int64) int64 { return step },
		EnableAtModifier:         true,
		EnableNegativeOffset:     true,
		EnablePerStepStats:       true,
		EnableDelayedNameRemoval: o.DelayedNames,
		Parser:                   p,
	})
}

// Close closes the engine that NewAPI created. No request may be running.
func (a *API) Close() error { return a.own.Close() }

// Handler serves /api/v1 and /federate, and nothing else.
func (a *API) Handler() http.Handler {
	mux := http.NewServeMux()
	a.Register(mux)
	return mux
}

// Register adds the API's paths to a mux. More specific paths below /api/v1/ take precedence.
// Unknown paths there get a 404 in JSON.
func (a *API) Register(mux *http.ServeMux) {
	get, both := []string{http.MethodGet}, []string{http.MethodGet, http.MethodPost}
	for _, r := range []struct {
		path    string
		methods []string
		serve   handler
	}{
		{"query", both, a.query},
		{"query_range", both, a.queryRange},
		{"query_exemplars", both, a.queryExemplars},
		{"format_query", both, a.formatQuery},
		{"parse_query", both, a.parseQuery},
		{"series", both, a.series},
		{"labels", both, a.labelNames},
		{"label/{name}/values", get, a.labelValues},
		{"metadata", get, a.metadata},
		{"status/buildinfo", get, a.buildInfo},
		{"status/runtimeinfo", get, a.runtimeInfo},
		{"status/flags", get, a.flags},
		{"status/config", get, a.config},
		{"status/tsdb", get, a.tsdb},
		{"status/tsdb/blocks", get, a.blocks},
		{"status/walreplay", get, a.walReplay},
		{"status/senders", get, a.senders},
		{"rules", get, a.rules},
		{"alerts", get, a.alerts},
		{"targets", get, a.targets},
		{"targets/metadata", get, a.targetMetadata},
		{"scrape_pools", get, a.scrapePools},
		{"alertmanagers", get, a.alertmanagers},
	} {
		mux.Handle("/api/v1/"+r.path, a.zip(a.wrap(r.path, r.methods, r.serve)))
		mux.HandleFunc("/api/v1/"+r.path+"/{$}", a.withoutSlash)
	}
	mux.Handle("/api/v1/", a.wrap("unknown", nil, a.unknown))
	mux.Handle("GET /federate", a.o.Memory.Serve(a.zip(http.HandlerFunc(a.federate))))
	mux.HandleFunc("GET /federate/{$}", a.withoutSlash)
}
