package request

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minitrue/minitrue/chunk/series"
)

// An Error is the answer to a request from which nothing is stored.
type Error struct {
	Code int // the HTTP status
	Text string
}

func (e *Error) Error() string { return e.Text }

// StatusCode returns the HTTP status.
func (e *Error) StatusCode() int { return e.Code }

// Errorf returns an [*Error] with the HTTP status code.
func Errorf(code int, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

// Bad returns an [*Error] with the status 400.
func Bad(format string, args ...any) error { return Errorf(http.StatusBadRequest, format, args...) }

// Code returns the HTTP status for an error of this package, of a memory budget or of Append.
func Code(err error) int {
	var coded interface{ StatusCode() int }
	switch {
	case errors.As(err, &coded):
		return coded.StatusCode()
	case errors.Is(err, series.ErrOverload):
		return http.StatusTooManyRequests
	case errors.Is(err, series.ErrUnavailable), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// Refuse sends an error answer and logs it. It adds Retry-After to 429 and 503, and Allow to 405,
// because all these paths accept only POST.
func Refuse(w http.ResponseWriter, r *http.Request, code int, text string, retryAfter time.Duration, log *slog.Logger) {
	if code == http.StatusBadRequest {
		Wasted(r)
	}
	level := slog.LevelDebug // senders repeat their mistakes, so most errors are logged at debug level
	if code >= http.StatusInternalServerError {
		level = slog.LevelWarn
	}
	log.Log(r.Context(), level, "refused a request", "path", r.URL.Path, "from", r.RemoteAddr, "code", code, "err", text)
	switch code {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", strconv.Itoa(max(1, int(retryAfter.Seconds()))))
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", http.MethodPost)
	}
	http.Error(w, text, code)
}

// PartialText says how much of a request was refused, and why.
func PartialText(sent series.Counts, rej *series.Rejected) string {
	var s strings.Builder
	fmt.Fprintf(&s, "refused %d of %d samples, %d of %d histograms and %d of %d exemplars; the rest was stored. Do not send the refused ones again. The first reasons:",
		rej.Samples, sent.Samples, rej.Histograms, sent.Histograms, rej.Exemplars, sent.Exemplars)
	for _, err := range rej.Errs {
		s.WriteString("\n- ")
		s.WriteString(err.Error())
	}
	return s.String()
}
