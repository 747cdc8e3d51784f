package fetch

import (
	"context"
	"fmt"
	"time"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/flow"
)

// Reader is a server with samples.
type Reader interface {
	Samples(ctx context.Context, q Query, emit func(*flow.Run) error) error
	fmt.Stringer // its kind and address
}

// Source reads a time range from a server in windows. It repeats a window that fails; this is
// harmless, because samples may be sent twice. Its positions are times.
type Source struct {
	Server Reader
	Query  Query
	Window time.Duration
	Tries  int                         // attempts for each window
	Log    func(string)                // called with errors after which a window is repeated
	About  map[string]*series.Metadata // metadata by metric family
	Sleep  func(context.Context, time.Duration) error
}

// Name does not depend on the end of the range. So a later import with a later end reads only what
// is new.
func (s Source) Name() string {
	return fmt.Sprintf("%s %s from %d", s.Server, s.Query.Matchers, s.Query.MinTime)
}

// Read reads the windows from a position on, oldest first.
func (s Source) Read(ctx context.Context, from int64, emit func(*flow.Run) error, mark func(int64) error) error {
	if from == 0 {
		from = s.Query.MinTime
	}
	return flow.Windows(from, s.Query.MaxTime, s.Window.Milliseconds(), func(mint, maxt int64) error {
		if err := s.window(ctx, Query{mint, maxt, s.Query.Matchers}, emit); err != nil {
			return err
		}
		return mark(maxt + 1)
	})
}

func (s Source) window(ctx context.Context, q Query, emit func(*flow.Run) error) error {
	var sink error // an error of emit, which is not the server's fault
	for try := 1; ; try++ {
		err := s.Server.Samples(ctx, q, func(r *flow.Run) error {
			r.About = Describe(s.About, r.Labels.Get("__name__"))
			sink = emit(r)
			return sink
		})
		if err == nil || sink != nil || ctx.Err() != nil || try >= s.Tries {
			return err
		}
		s.Log(err.Error())
		if err := s.Sleep(ctx, time.Duration(try)*time.Second); err != nil {
			return err
		}
	}
}

// Describe returns the metadata for a metric. It looks for the metric's own name, and then for the
// family that it belongs to.
func Describe(about map[string]*series.Metadata, name string) *series.Metadata {
	if m := about[name]; m != nil {
		return m
	}
	for _, suffix := range []string{"_total", "_bucket", "_count", "_sum"} {
		if n := len(name) - len(suffix); n > 0 && name[n:] == suffix {
			return about[name[:n]]
		}
	}
	return nil
}
