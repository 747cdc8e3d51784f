package promql

import (
	"context"
	"errors"
	"fmt"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk/slot"
)

// slots limits the number of queries at the same time. It is the engine's QueryTracker.
type slots struct{ *slot.Slots }

func newSlots(n int) slots { return slots{slot.New(n)} }

// busyError means that no slot became free in time.
type busyError struct{ max int }

func (e busyError) Error() string {
	return fmt.Sprintf("too many queries at once: %d are running and none ended within the timeout, try again later", e.max)
}

func (s slots) GetMaxConcurrent() int { return s.Size() }

// Insert takes a slot. It waits for one until ctx ends.
func (s slots) Insert(ctx context.Context, _ string) (int, error) {
	ticket, err := s.Take(ctx)
	switch {
	case errors.Is(err, context.Canceled):
		return 0, prom.ErrQueryCanceled("query queue")
	case err != nil:
		return 0, busyError{s.Size()}
	}
	return ticket, nil
}

// Delete frees a slot.
func (s slots) Delete(ticket int) { s.Free(ticket) }

func (s slots) Close() error { return nil }
