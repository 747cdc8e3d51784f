package request

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
)

func TestOnlyRefusedBodiesUseTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q slot.Quota
		q.Join(t.Context(), "bob")
		ann, _ := q.Join(t.Context(), "ann")
		body := make([]byte, largeBody)
		post := func(n int) *http.Request {
			return httptest.NewRequestWithContext(ann, http.MethodPost, "/", bytes.NewReader(body[:n]))
		}
		for range 100 {
			if _, err := Read(post(largeBody), nil, largeBody, nil); err != nil || q.Exceeded() > 0 {
				t.Fatalf("a good body: %v, %d times over the quota", err, q.Exceeded())
			}
		}
		for range 10_000 {
			Refuse(httptest.NewRecorder(), post(largeBody), http.StatusBadRequest, "bad", time.Second, slog.New(slog.DiscardHandler))
		}
		if _, err := Read(post(largeBody), nil, largeBody, nil); Code(err) != http.StatusServiceUnavailable {
			t.Errorf("Read after bad bodies: %v", err)
		}
		if _, err := Plain(post(largeBody), nil, largeBody, nil); Code(err) != http.StatusServiceUnavailable {
			t.Errorf("Plain after bad bodies: %v", err)
		}
		if _, err := Read(post(1000), nil, largeBody, nil); err != nil {
			t.Errorf("a small body after bad ones: %v", err)
		}
	})
}
