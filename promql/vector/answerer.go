package vector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk/slot"
)

// AnswererOptions are the options of an answerer. The zero value is usable.
type AnswererOptions struct {
	MaxSamples  int           // limit for the points of an evaluation; 0 means 50,000,000
	MaxBytes    int           // approximate limit for an answer; 0 means 64 MiB
	Concurrency int           // evaluations at the same time; 0 means 20
	Timeout     time.Duration // for an evaluation, including its wait for a slot; 0 means 2m
	Logger      *slog.Logger  // nil: none
}

// Answerer evaluates aggregations over this node's data for other nodes. It has its own slots.
// Queries that hold an engine's slots wait for other nodes, so those nodes must not wait for the
// same slots.
type Answerer struct {
	evaluator
	o    AnswererOptions
	free *slot.Slots
}

// NewAnswerer returns an answerer over the data of this node. The context limits it to the
// partitions of shard.Only.
func NewAnswerer(local Source, o AnswererOptions) *Answerer {
	if o.MaxSamples == 0 {
		o.MaxSamples = 50_000_000
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = 64 << 20
	}
	if o.Concurrency == 0 {
		o.Concurrency = 20
	}
	if o.Timeout == 0 {
		o.Timeout = 2 * time.Minute
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Answerer{evaluator: evaluator{source: local, log: o.Logger}, o: o, free: slot.New(o.Concurrency)}
}

// Evaluate answers a request from another node's engine. An answer may also say that this node
// cannot give the same result as the engine.
func (a *Answerer) Evaluate(ctx context.Context, request []byte) (answer []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			a.log.Error("panic during the evaluation for another node", "err", p, "stack", string(debug.Stack()))
			err = fmt.Errorf("unexpected error: %v", p)
		}
	}()
	p, err := planFrom(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.o.Timeout)
	defer cancel()
	ticket, err := a.free.Take(ctx)
	if err != nil {
		return nil, fmt.Errorf("evaluate for another node: %w", err)
	}
	defer a.free.Free(ticket)
	var many prom.ErrTooManySamples
	s, names, err := a.some(ctx, p, &pointBudget{max: int64(a.o.MaxSamples)}, int64(a.o.MaxBytes/p.cellBytes()))
	switch {
	case errors.Is(err, errUnfit):
		return []byte{answerUnfit}, nil
	case errors.Is(err, errTogether):
		return []byte{answerTogether}, nil
	case errors.As(err, &many):
		return []byte{answerMany}, nil
	case err != nil:
		return nil, fmt.Errorf("evaluate for another node: %w", err)
	}
	return p.encode(s, names), nil
}
