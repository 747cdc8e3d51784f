package vector

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk/longtest"
)

// Random trees of all operators and functions get the answers of Prometheus's engine.
func TestExpressionsAsPrometheus(t *testing.T) {
	below, questions := newProm(50_000_000), 1000
	if longtest.Short() {
		questions = 150
	}
	for k := range *seeds {
		r := rand.New(rand.NewPCG(*seed+uint64(k), 11))
		s := randomStore(t, r)
		fast := New(below, s, Options{})
		for i := range questions {
			q := randomQuestion(r)
			if q.text = randomData(r).Expression(r.IntN(4)); i%20 == 0 {
				q.text = fmt.Sprintf("count_values %s (site) (%q, %s)", []string{"by", "without"}[r.IntN(2)], []string{"v", "site", "device_id"}[r.IntN(3)], q.text)
			}
			if err := differ(q, settled(q, q.ask(t, fast, s)), settled(q, q.ask(t, below, s))); err != nil {
				t.Errorf("seed %d, %s from %d to %d step %v lookback %v: %v", *seed+uint64(k), q.text, q.start.UnixMilli(), q.end.UnixMilli(), q.step, q.lookback, err)
			}
		}
	}
}

// settled removes what the engine takes from the order of a map: the order of series after a
// subquery or count_values, and the duplicate that an error names.
func settled(q question, r *prom.Result) *prom.Result {
	if v, ok := r.Value.(prom.Vector); ok && (strings.Contains(q.text, ":") || strings.Contains(q.text, "count_values")) {
		slices.SortFunc(v, func(a, b prom.Sample) int { return labels.Compare(a.Metric, b.Metric) })
	}
	if r.Err != nil {
		kind, _, _ := strings.Cut(r.Err.Error(), "{")
		r.Err = errors.New(kind)
	}
	return r
}
