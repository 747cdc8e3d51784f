package write

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/remote/request"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/peer"
)

// HandlerOptions configure the handler. The zero value is usable.
type HandlerOptions struct {
	DeviceLabel string                // the label that makes a shard key; "" means device_id
	Limits      series.Limits         // of labels, as those of Local
	Deletes     Deletes               // nil means that nothing is ever deleted
	RetryAfter  time.Duration         // when the sender may try again after a 503; 0 means 1s
	Logger      *slog.Logger          // nil discards
	Registerer  prometheus.Registerer // nil: the metrics count unseen
}

func (o HandlerOptions) withDefaults() HandlerOptions {
	o.DeviceLabel = cmp.Or(o.DeviceLabel, "device_id")
	o.RetryAfter = cmp.Or(o.RetryAfter, time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Deletes knows the deletes that this node has applied.
type Deletes interface {
	// Await waits until this node has applied the deletes that the sender of a write had applied.
	// theirs is the digest in [peer.Deletes].
	Await(ctx context.Context, theirs uint64) error
	// Live calls store for a write of a time (Unix ms). It returns done false, without calling
	// store, if a later delete was applied.
	Live(ctx context.Context, written int64, store func() error) (done bool, err error)
	// Deleted has the contract of the type [Deleted].
	Deleted(ctx context.Context, b *series.Batch, written int64, store func() error) error
}

type handler struct {
	o            HandlerOptions
	local        Local
	decode       Decode
	members      Membership
	requests     *prometheus.CounterVec
	samples      prometheus.Counter
	idBlockBytes atomic.Int64 // memory of the ID blocks that are being read
}

// NewHandler returns the handler of POST /peer/v1/write. It stores what other nodes send, and
// answers
//
//	200  everything is durable except for the series in the answer
//	409  the sender knows another ring, and this node leaves or is no owner ([peer.ErrStale])
//	412  this node does not know the id of a series, or one of several writes is older than a delete
//	503  this node cannot store now, or does not know of a delete that the sender has applied
//
// and the status of the error of Decode if the body is malformed.
func NewHandler(local Local, decode Decode, members Membership, o HandlerOptions) http.Handler {
	f := promauto.With(o.Registerer)
	return &handler{
		o: o.withDefaults(), local: local, decode: decode, members: members,
		requests: f.NewCounterVec(prometheus.CounterOpts{
			Name: "minitrue_cluster_accept_requests_total",
			Help: "Writes that came from other nodes, by the code of the answer.",
		}, []string{"code"}),
		samples: f.NewCounter(prometheus.CounterOpts{
			Name: "minitrue_cluster_accept_samples_total",
			Help: "Samples and histograms that were stored for other nodes.",
		}),
	}
}

// ServeHTTP implements [http.Handler].
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer, err := h.handle(r)
	if err == nil {
		h.requests.WithLabelValues("200").Inc()
		w.Header().Set("Content-Type", "application/json")
		raw, _ := json.Marshal(answer) // cannot fail
		_, _ = w.Write(raw)
		return
	}
	code := statusOf(err)
	h.requests.WithLabelValues(strconv.Itoa(code)).Inc()
	if code >= http.StatusInternalServerError {
		h.o.Logger.Warn("refused a write of another node", "peer", peer.Sender(r), "code", code, "err", err)
	}
	if code == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", strconv.Itoa(max(1, int(h.o.RetryAfter.Seconds()))))
	}
	if code == http.StatusConflict {
		peer.RefuseStale(w, err.Error())
		return
	}
	http.Error(w, err.Error(), code)
}

// handle stores the batch of a request.
func (h *handler) handle(r *http.Request) (answer writeAnswer, err error) {
	if r.Method != http.MethodPost {
		return answer, request.Errorf(http.StatusMethodNotAllowed, "a write is a POST request")
	}
	answer.IDBlocks = true
	if h.o.Deletes != nil {
		if err := h.o.Deletes.Await(r.Context(), peer.Deletes(r)); err != nil { // before the body takes memory
			return answer, err
		}
	}
	b, release, err := h.read(r)
	if err != nil {
		return answer, err
	}
	defer release()
	if err := h.checkOwners(r, b); err != nil {
		return answer, err
	}
	answer.Series = len(b.Series) // without those of the ID block, which come last and cannot be rejected
	for len(b.IDs) > 0 && answer.Series > 0 && b.Series[answer.Series-1].Key == nil {
		answer.Series--
	}
	before := b.Rejected
	b.Rejected = series.Rejected{} // series that the decoder left out are not in the batch
	if before.Any() {
		h.o.Logger.Warn("another node sent what cannot be decoded", "peer", peer.Sender(r), "err", errors.Join(before.Errs...))
	}
	if err := h.store(r, b); err != nil {
		return answer, err
	}
	answer.Rejected = rejectedIn(b, h.o.Limits)
	h.samples.Add(float64(len(b.Samples) + len(b.Histograms) - b.Rejected.Samples - b.Rejected.Histograms))
	return answer, nil
}

// store stores a batch without the samples that were deleted since it was written. If the request
// joins several writes, some may be younger than the delete. Then store refuses the request, and
// the sender sends each write alone.
func (h *handler) store(r *http.Request, b *series.Batch) error {
	store := func() error { return h.local.Append(r.Context(), b) }
	written, one := r.Header.Get(headerWritten), true
	if written == "" {
		written, one = r.Header.Get(headerOldest), false
	}
	if written == "" || h.o.Deletes == nil {
		return store()
	}
	at, err := strconv.ParseInt(written, 10, 64)
	if err != nil {
		return request.Bad("the time of the write, %.40q, is no number", written)
	}
	switch done, err := h.o.Deletes.Live(r.Context(), at, store); {
	case done || err != nil:
		return err
	case !one || len(b.IDs) > 0:
		return request.Errorf(http.StatusPreconditionFailed, "something was deleted since the oldest of the writes: send each whole and alone")
	}
	return h.o.Deletes.Deleted(r.Context(), b, at, store)
}

// checkOwners refuses series that this node does not own. Their sender knows another ring, or
// wrote them under an earlier one.
func (h *handler) checkOwners(r *http.Request, b *series.Batch) error {
	v := h.members.View()
	theirs, ok := peer.Epoch(r)
	if ok && theirs == v.Ring.Epoch() && v.Self >= 0 && r.Header.Get(headerWritten) == "" {
		return nil
	}
	if len(b.IDs) > 0 {
		return fmt.Errorf("the request is for the ring %016x, this node knows %016x: %w", theirs, v.Ring.Epoch(), series.ErrUnknownSeries)
	}
	for i := range b.Series {
		p := shard.PartitionOfKey(b.Series[i].Key, h.o.DeviceLabel)
		if !v.Accepts(theirs, p) {
			return request.Errorf(http.StatusConflict, "partition %d is not for this node: it knows the ring %016x, and the request is for %016x", p, v.Ring.Epoch(), theirs)
		}
	}
	return nil
}

// codeOf returns the HTTP status of a decoder's error.
func codeOf(err error) int {
	var coded interface{ StatusCode() int }
	if errors.As(err, &coded) {
		return coded.StatusCode()
	}
	return http.StatusBadRequest
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	var se *request.Error
	switch {
	case errors.As(err, &se):
		return se.Code
	case errors.Is(err, series.ErrUnknownSeries):
		return http.StatusPreconditionFailed
	case errors.Is(err, series.ErrUnavailable), errors.Is(err, series.ErrOverload), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
