package remote

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/remote/request"
)

// A Source holds the data for remote_read: samples for SAMPLES, chunks for STREAMED_XOR_CHUNKS. Its
// errors may wrap [series.ErrUnavailable] (503) or [series.ErrOverload] (429). Other errors are a
// 500.
type Source interface {
	storage.Queryable
	storage.ChunkQueryable
}

// ReadOptions are the limits of a read handler. The zero value is usable.
type ReadOptions struct {
	MaxBody int64 // limit for a body, compressed and decompressed; 0 means 1 MiB
	// Limit for samples and histograms in a SAMPLES answer; 0 means 50,000,000.
	MaxSamples int
	// Limit for a SAMPLES answer before compression, in bytes; 0 means 1 GiB.
	MaxBytes      int
	MaxFrame      int           // size of labels and chunks at which a frame is sent; 0 means 1 MiB
	MaxConcurrent int           // requests served at the same time; others wait; 0 means 10
	RetryAfter    time.Duration // how long a client should wait before it tries again; 0 means 5s

	Logger   *slog.Logger          // nil discards
	Registry prometheus.Registerer // nil means that the metrics are not exported
	Now      func() time.Time      // nil means time.Now
}

func (o ReadOptions) withDefaults() ReadOptions {
	o.MaxBody = cmp.Or(o.MaxBody, 1<<20)
	o.MaxSamples = cmp.Or(o.MaxSamples, 50_000_000)
	o.MaxBytes = cmp.Or(o.MaxBytes, 1<<30)
	o.MaxFrame = cmp.Or(o.MaxFrame, 1<<20)
	o.MaxConcurrent = cmp.Or(o.MaxConcurrent, 10)
	o.RetryAfter = cmp.Or(o.RetryAfter, 5*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

type readHandler struct {
	from    Source
	o       ReadOptions
	slots   *slot.Slots // for the requests that are being served
	metrics *readMetrics
}

// NewReadHandler returns the handler for POST /api/v1/read. It uses the first supported format in
// the request's accepted_response_types, or SAMPLES if there are none.
//
// If a streamed answer fails after its first frame, the handler panics with [http.ErrAbortHandler].
// This breaks the connection, so the client does not take a part for the whole answer.
func NewReadHandler(s Source, o ReadOptions) http.Handler {
	o = o.withDefaults()
	slots := slot.New(o.MaxConcurrent)
	return &readHandler{from: s, o: o, slots: slots, metrics: newReadMetrics(o.Registry, slots)}
}

// codeAborted is the status in metrics for an answer that was cut off.
const codeAborted = "aborted"

func (h *readHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := h.o.Now()
	form, out := "none", &readWriter{ResponseWriter: w}
	ticket, err := h.admit(r)
	if err == nil {
		defer h.slots.Free(ticket)
		form, err = h.serve(out, r)
	}
	took := h.o.Now().Sub(start)
	switch {
	case err == nil:
		h.metrics.observe(form, strconv.Itoa(http.StatusOK), out, took)
	case out.started:
		h.metrics.observe(form, codeAborted, out, took)
		h.o.Logger.Warn("broke off a remote_read answer", "from", r.RemoteAddr, "err", err)
		panic(http.ErrAbortHandler)
	default:
		answer := outcomeOf(err)
		h.metrics.observe(form, strconv.Itoa(answer.code), out, took)
		request.Refuse(w, r, answer.code, answer.text, h.o.RetryAfter, h.o.Logger)
	}
}

// A readWriter counts the answer, and knows whether it has started.
type readWriter struct {
	http.ResponseWriter
	started         bool
	bytes           int
	samples, chunks int
}

func (w *readWriter) Write(b []byte) (int, error) {
	w.started = true // the headers may be sent even if no byte of b was
	n, err := w.ResponseWriter.Write(b)
	w.bytes += n
	return n, err
}

// admit checks the headers of a request and waits for its turn.
func (h *readHandler) admit(r *http.Request) (ticket int, err error) {
	if r.Method != http.MethodPost {
		return 0, request.Errorf(http.StatusMethodNotAllowed, "remote_read is a POST request")
	}
	if err := checkReadType(r.Header.Get("Content-Type")); err != nil {
		return 0, err
	}
	if err := checkEncoding(r.Header.Get("Content-Encoding")); err != nil {
		return 0, err
	}
	if ticket, err = h.slots.Take(r.Context()); err != nil {
		return 0, request.Errorf(http.StatusServiceUnavailable,
			"no turn was free: the server works on %d remote_read requests already", h.o.MaxConcurrent)
	}
	return ticket, nil
}

// serve answers an admitted request. It returns the format of the answer.
func (h *readHandler) serve(w *readWriter, r *http.Request) (form string, err error) {
	req, err := h.decode(r)
	if err != nil {
		return "none", err
	}
	qs, err := parseQueries(req.Queries)
	if err != nil {
		return "none", err
	}
	ctx := series.AllowResolution(r.Context(), series.AnyResolution)
	switch accepted(req.AcceptedResponseTypes) {
	case prompb.ReadRequest_STREAMED_XOR_CHUNKS:
		return "chunks", h.stream(ctx, w, qs)
	case prompb.ReadRequest_SAMPLES:
		return "samples", h.samples(ctx, w, qs)
	}
	return "none", request.Bad("none of the accepted response types %v is known: ask for SAMPLES or STREAMED_XOR_CHUNKS", req.AcceptedResponseTypes)
}

// accepted returns the first supported format, or -1.
func accepted(types []prompb.ReadRequest_ResponseType) prompb.ReadRequest_ResponseType {
	if len(types) == 0 {
		return prompb.ReadRequest_SAMPLES
	}
	for _, t := range types {
		if t == prompb.ReadRequest_SAMPLES || t == prompb.ReadRequest_STREAMED_XOR_CHUNKS {
			return t
		}
	}
	return -1
}

// decode reads a request. The size is limited, so its memory needs no budget.
func (h *readHandler) decode(r *http.Request) (*prompb.ReadRequest, error) {
	l := budget.Writes(1 << 40).Lease()
	body, err := request.Read(r, nil, h.o.MaxBody, &l)
	if err != nil {
		return nil, err
	}
	plain, err := request.Snappy(nil, body, h.o.MaxBody, &l)
	if err != nil {
		return nil, err
	}
	req := &prompb.ReadRequest{}
	if err := req.Unmarshal(plain); err != nil {
		return nil, request.Bad("malformed protobuf: the body is not a prometheus.ReadRequest: %v", err)
	}
	return req, nil
}

// warn logs the warnings of a source.
func (h *readHandler) warn(ctx context.Context, warnings []error) {
	if len(warnings) > 0 {
		h.o.Logger.WarnContext(ctx, "warnings of a remote_read query", "err", errors.Join(warnings...))
	}
}
