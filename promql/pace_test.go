package promql_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/promql"
	"github.com/minitrue/minitrue/promql/storagetest"
	"github.com/minitrue/minitrue/promql/vector"
)

// A rain gauge that reports once an hour is there between its reports, and timestamp knows when the
// last one was. A lookback that somebody sets rules.
func TestHourlyReadingsAreThere(t *testing.T) {
	s := stored(t)
	app := storagetest.New(s).Appender(t.Context())
	const hour = 3_600_000
	for i := range int64(5) {
		if _, err := app.Append(0, labels.FromStrings("__name__", "rain"), dataStart-6*hour+i*hour, float64(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := app.Commit(); err != nil {
		t.Fatal(err)
	}
	t.Run("Prometheus", func(t *testing.T) { askForRain(t, promql.Options{Queryable: s}) })
	t.Run("vector", func(t *testing.T) {
		askForRain(t, promql.Options{Queryable: s, Accelerate: func(e *prom.Engine) prom.QueryEngine { return vector.New(e, s, vector.Options{}) }})
	})
}

// askForRain asks as a client and as a rule.
func askForRain(t *testing.T, o promql.Options) {
	last := dataStart/1000 - 2*3600
	plain := serve(t, o).URL
	o.Pace = true
	follows, rules := serve(t, o).URL, promql.NewAPI(o)
	defer rules.Close()
	for _, row := range []struct {
		base, query string
		after       int64 // seconds since the last reading
		more, want  string
	}{
		{follows, "rain", 0, "", "4"},
		{follows, "rain", 3000, "", "4"},
		{follows, "rain", 8999, "", "4"},
		{follows, "rain", 9000, "", ""},
		{follows, "rain offset 1h", 3000, "", "3"},
		{follows, "count(rain)", 3000, "", "1"},
		{follows, "absent(rain)", 3000, "", ""},
		{follows, "absent(rain)", 9000, "", "1"},
		{follows, "rain or vector(7)", 3000, "", "4"},
		{follows, "timestamp(rain)", 3000, "", fmt.Sprint(last)},
		{follows, "time() - timestamp((rain))", 3000, "", "3000"},
		{follows, fmt.Sprintf("timestamp(rain @ %d)", last+60), 3000, "", fmt.Sprint(last)},
		{follows, "max(time() - timestamp(temperature))", 2*3600 + 307, "", "7"},
		{follows, "max(time() - timestamp(latency))", 2*3600 + 307, "", "7"},
		{follows, "timestamp(-rain)", 3000, "", fmt.Sprint(last + 3000)},
		{follows, "last_over_time(rain[5m])", 3000, "", ""},
		{follows, "max_over_time(rain[30m:10m])", 3000, "", "4"},
		{follows, "rain", 3000, "5m", ""},
		{follows, "rain", 3000, "1h", "4"},
		{plain, "rain", 299, "", "4"},
		{plain, "rain", 300, "", ""},
	} {
		f := []string{"query", row.query, "time", fmt.Sprint(last + row.after)}
		if row.more != "" {
			f = append(f, "lookback_delta", row.more)
		}
		result := data(t, row.base, "/api/v1/query", form(f...)).(map[string]any)["result"].([]any)
		got := ""
		for _, x := range result {
			got += fmt.Sprint(x.(map[string]any)["value"].([]any)[1])
		}
		if got != row.want {
			t.Errorf("%s, %d s after the last reading, lookback %q: %q, want %q", row.query, row.after, row.more, got, row.want)
		}
		if row.base != follows || row.more != "" {
			continue
		}
		v, err := rules.Evaluate(t.Context(), row.query, time.Unix(last+row.after, 0))
		if err != nil || len(v) != len(result) || len(v) > 0 && fmt.Sprintf("%.0f", v[0].F) != row.want {
			t.Errorf("the rule %s, %d s after the last reading: %v, %v, want %q", row.query, row.after, v, err, row.want)
		}
	}
}
