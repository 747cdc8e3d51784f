package influx

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/ingest/line"
	"github.com/minitrue/minitrue/ingest/reading"
	"github.com/minitrue/minitrue/remote/request"
)

// scratch is the reusable memory for the parts of a request.
type scratch struct {
	lines line.Reader
	set   reading.Set
	batch series.Batch
}

const (
	keptBytes = 1 << 20 // limit for the names that a scratch keeps for the next request
	partBytes = 4 << 20 // approximate memory for a part
)

// units maps the precisions of both versions to their units.
var units = map[string]time.Duration{
	"": 0, "n": time.Nanosecond, "ns": time.Nanosecond, "u": time.Microsecond, "us": time.Microsecond, "µ": time.Microsecond, "µs": time.Microsecond,
	"ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
}

// store stores the lines of a request. It returns the status and text of the answer.
func (h *Handler) store(r *http.Request, api api) (code int, text string) {
	if r.Method != http.MethodPost {
		return http.StatusMethodNotAllowed, "a write is a POST request"
	}
	query := r.URL.Query()
	unit, ok := units[query.Get("precision")]
	if !ok {
		return http.StatusBadRequest, fmt.Sprintf("the precision %.20q is unknown: use ns, us, ms, s, m or h", query.Get("precision"))
	}
	h.names.add(query.Get(api.database()))
	lease := h.budget.Lease()
	defer lease.Release()
	body, err := request.Plain(r, nil, h.o.MaxBody, &lease)
	if err == nil {
		err = lease.Take(min(partBytes, 32*int64(len(body))))
	}
	if err != nil {
		return api.code(err), err.Error()
	}
	q := h.scratch.Get().(*scratch)
	q.set.Label = h.o.DeviceLabel
	q.lines.Begin(body, unit, h.o.Now().UnixMilli())
	var bad refused
	for q.set.Reset(nil); q.lines.Part(&q.set); q.set.Reset(nil) {
		if err := h.append(r.Context(), q, &bad); err != nil {
			// The batch may still be in use, so do not reuse the scratch.
			return api.code(err), err.Error()
		}
	}
	if cap(q.set.Keys) <= keptBytes {
		h.scratch.Put(q)
	}
	if bad.n > 0 {
		request.Wasted(r)
		return http.StatusBadRequest, bad.text()
	}
	return http.StatusNoContent, ""
}

// append stores a part, and notes its rejected lines and values.
func (h *Handler) append(ctx context.Context, q *scratch, bad *refused) error {
	h.skipped.Add(float64(q.set.Skipped))
	for _, f := range q.set.Flaws {
		h.rejected.WithLabelValues(f.Reason).Inc()
		bad.add(1, f.Err)
	}
	if len(q.set.Items) == 0 {
		return nil
	}
	b := &q.batch
	b.Reset()
	start := 0
	for i, it := range q.set.Items {
		b.Series = append(b.Series, series.Entry{Key: q.set.Keys[start:it.End:it.End], First: i, Count: 1, State: it.State, Received: it.Received})
		b.Samples = append(b.Samples, series.Sample{T: it.T, V: it.V})
		start = it.End
	}
	if err := h.to.Append(ctx, b); err != nil {
		return err
	}
	bad.stored += len(q.set.Items) - b.Rejected.Samples
	if b.Rejected.Any() {
		for reason, n := range b.Rejected.Reasons {
			h.rejected.WithLabelValues(reason).Add(float64(n))
		}
		bad.add(b.Rejected.Samples, b.Rejected.Errs...)
	}
	return nil
}

// refused describes the lines and values of a request that were not stored.
type refused struct {
	stored int // values
	n      int // number of lines and values that were not stored
	errs   []error
}

const shownErrs = 5

func (b *refused) add(n int, errs ...error) {
	b.n += n
	b.errs = append(b.errs, errs[:min(len(errs), shownErrs-len(b.errs))]...)
}

// text describes the refused parts. It starts with words after which InfluxDB clients do not retry.
func (b *refused) text() string {
	var s strings.Builder
	s.WriteString("unable to parse: nothing was stored. ")
	if b.stored > 0 {
		s.Reset()
		fmt.Fprintf(&s, "partial write: %d values were stored. ", b.stored)
	}
	fmt.Fprintf(&s, "%d lines or values cannot be stored: ", b.n)
	s.WriteString(strings.ReplaceAll(errors.Join(b.errs...).Error(), "\n", "; "))
	if b.n > len(b.errs) {
		s.WriteString("; …")
	}
	return s.String()
}
