package aggregate

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/group"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/promql/jsonapi"
)

// Source returns the statistics of all samples of the matching series in [mint, maxt] (ms,
// inclusive). It combines series with chunk.Stats.AddSeries. No matching series is not an error.
type Source interface {
	Aggregate(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (chunk.Stats, error)
	// Groups returns the groups of these series that have samples, sorted by labels.
	Groups(ctx context.Context, g group.Question, ms ...*labels.Matcher) ([]group.Group, error)
	// Scan returns these series with their samples. The caller closes the selection.
	Scan(ctx context.Context, mint, maxt int64, ms ...*labels.Matcher) (selection.Selection, error)
}

// Options are the options of a handler. The zero value is usable.
type Options struct {
	DeviceLabel string        // label for device_id in requests; "" means device_id
	Timeout     time.Duration // limit for a request, including its wait; 0 means 2m
	Concurrency int           // requests to the source at the same time; 0 means 64

	Logger     *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil means that the metrics are not exported
	Now        func() time.Time      // nil means time.Now
}

func (o Options) withDefaults() Options {
	if o.DeviceLabel == "" {
		o.DeviceLabel = "device_id"
	}
	if o.Timeout == 0 {
		o.Timeout = 2 * time.Minute
	}
	if o.Concurrency == 0 {
		o.Concurrency = 64
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

const maxBody = 1 << 20 // bytes

// Handler serves POST /query. It is safe for concurrent use.
type Handler struct {
	o        Options
	source   Source
	slots    *slot.Slots // for requests to the source
	requests *prometheus.CounterVec
	duration prometheus.Histogram
}

// NewHandler returns a handler that asks source.
func NewHandler(source Source, o Options) *Handler {
	o = o.withDefaults()
	h := &Handler{
		o: o, source: source,
		slots: slot.New(o.Concurrency),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "minitrue_aggregate_requests_total",
			Help: "Requests to /query, by status code.",
		}, []string{"code"}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "minitrue_aggregate_duration_seconds",
			Help:    "Time to answer a request to /query that was well formed.",
			Buckets: []float64{.0001, .0005, .001, .005, .025, .1, .5, 2, 10},
		}),
	}
	if o.Registerer != nil {
		o.Registerer.MustRegister(h.requests, h.duration)
	}
	return h
}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := h.o.Now()
	w.Header().Set("Content-Type", "application/json")
	answer, err := h.serve(w, r, start)
	if err != nil {
		err.Write(w)
		h.requests.WithLabelValues(strconv.Itoa(err.Status)).Inc()
		return
	}
	_, _ = w.Write(answer) // on an error the client is gone
	h.requests.WithLabelValues("200").Inc()
}

func (h *Handler) serve(w http.ResponseWriter, r *http.Request, start time.Time) ([]byte, *jsonapi.Error) {
	q, e := h.read(w, r, start)
	if e != nil {
		return nil, e
	}
	ctx, cancel := context.WithTimeout(r.Context(), h.o.Timeout)
	defer cancel()
	a := answer{request: q, early: w}
	err := h.ask(ctx, &a)
	a.took = h.o.Now().Sub(start)
	h.duration.Observe(a.took.Seconds())
	if err != nil {
		return nil, h.failed(budget.Cause(ctx, err))
	}
	next, err := a.next()
	if err != nil {
		return nil, &jsonapi.Error{Status: http.StatusUnprocessableEntity, Field: "limit", Err: err}
	}
	if next != "" {
		w.Header().Set("Next-Time", next)
	}
	if q.file != "" {
		b, err := a.file(w.Header())
		if err != nil {
			return nil, h.failed(err)
		}
		return b, nil
	}
	return a.append(make([]byte, 0, 256+rowText*len(q.starts))), nil
}

// rowText is about the length of a row with one result.
const rowText = 140

var errBusy = errors.New("too many requests at once: no slot became free in time")

// ask waits for a free slot and asks the source.
func (h *Handler) ask(ctx context.Context, a *answer) (err error) {
	ticket, err := h.slots.Take(ctx)
	if errors.Is(err, context.Canceled) {
		return err
	} else if err != nil {
		return errBusy
	}
	defer h.slots.Free(ticket)
	q := a.request
	if q.Operations[0] == raw {
		sel, err := h.source.Scan(ctx, q.Mint, q.Maxt, q.Matchers...)
		if err != nil {
			return err
		}
		defer sel.Close()
		a.points, err = readPoints(ctx, sel, q.Mint, q.Maxt, q.pageSize())
		return err
	}
	if q.groupBy == nil && q.starts == nil && !slices.ContainsFunc(q.Operations, grouped) {
		a.total, err = h.source.Aggregate(ctx, q.Mint, q.Maxt, q.Matchers...)
		return err
	}
	a.groups, err = h.source.Groups(ctx, q.groups(), q.Matchers...)
	a.groups = q.dropLead(a.groups)
	return err
}

const statusClientClosed = 499 // the client disconnected first; nginx uses this number

// failed returns the answer for an error of the source.
func (h *Handler) failed(err error) *jsonapi.Error {
	var unavailable interface{ Unavailable() bool }
	switch {
	case errors.Is(err, errBusy), errors.As(err, &unavailable) && unavailable.Unavailable():
		return &jsonapi.Error{Status: http.StatusServiceUnavailable, Err: err}
	case budget.IsAlone(err):
		return &jsonapi.Error{Status: http.StatusUnprocessableEntity, Err: err}
	case errors.Is(err, context.DeadlineExceeded):
		return jsonapi.Errorf(http.StatusServiceUnavailable, "", "the query was not answered within %v", h.o.Timeout)
	case errors.Is(err, context.Canceled):
		return jsonapi.Errorf(statusClientClosed, "", "the client went away")
	}
	h.o.Logger.Error("aggregate query failed", "err", err)
	return &jsonapi.Error{Status: http.StatusInternalServerError, Err: err}
}
