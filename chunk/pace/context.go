package pace

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
)

type key int

const (
	follow key = iota
	older
	times
	marker
)

func with(ctx context.Context, k key) context.Context { return context.WithValue(ctx, k, true) }

func has(ctx context.Context, k key) bool { return ctx.Value(k) != nil }

// Follow returns a context in which selectors of PromQL follow the pace of each series.
func Follow(ctx context.Context) context.Context { return with(ctx, follow) }

// Follows reports whether selectors follow the pace of each series.
func Follows(ctx context.Context) bool { return has(ctx, follow) }

// WithOlder returns a context in which a scan also returns series that report seldom, with the
// earlier chunks that show their pace.
func WithOlder(ctx context.Context) context.Context { return with(ctx, older) }

// WantsOlder reports whether a scan also returns series that report seldom.
func WantsOlder(ctx context.Context) bool { return has(ctx, older) }

// WithTimes returns a context in which the value of a reading is its time, in seconds.
func WithTimes(ctx context.Context) context.Context { return with(ctx, times) }

// WantsTimes reports whether the value of a reading is its time.
func WantsTimes(ctx context.Context) bool { return has(ctx, times) }

// Mark returns a context in which selectors that end with this matcher are read [WithTimes]. The
// matcher is compared by its pointer, so no text of a query can name it.
func Mark(ctx context.Context, m *labels.Matcher) context.Context {
	return context.WithValue(ctx, marker, m)
}

// Marker returns the matcher of [Mark], or nil.
func Marker(ctx context.Context) *labels.Matcher {
	m, _ := ctx.Value(marker).(*labels.Matcher)
	return m
}
