package fetch

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/login"
)

// Victoria reads from VictoriaMetrics. That server has no remote_read.
type Victoria struct {
	Export string            // complete URL of /api/v1/export
	None   *format.NoNumbers // counts stale markers; may be nil
}

func (v Victoria) String() string { return "victoriametrics " + login.Hide(v.Export) }

// Samples calls emit with runs of the matching series.
func (v Victoria) Samples(ctx context.Context, q Query, emit func(*flow.Run) error) error {
	// The server rounds times, so ask for a little more.
	form := url.Values{
		"match[]": {q.selector()}, "max_rows_per_line": {"10000"},
		"start": {fmt.Sprint(max(0, q.MinTime/1000))}, "end": {fmt.Sprint(q.MaxTime/1000 + 1)},
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, v.Export+"?"+form.Encode(), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return refused(resp, login.Hide(v.Export))
	}
	return format.ReadJSON(resp.Body, 0, func(r *flow.Run) error {
		r.Floats = slices.DeleteFunc(r.Floats, func(s series.Sample) bool { return s.T < q.MinTime || s.T > q.MaxTime })
		return emit(r)
	}, func(int64) error { return nil }, v.None)
}
