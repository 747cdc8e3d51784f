package compare

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

// A new function of PromQL must get a row.
func TestEveryFunctionIsAsked(t *testing.T) {
	// These read no series, or the workload has no data for them.
	except := strings.Fields(`start range step min_of max_of info start_timestamp histogram_avg histogram_count
		histogram_sum histogram_stddev histogram_stdvar histogram_fraction histogram_quantiles`)
	all := strings.Join(expressions(), " ")
	for name := range parser.Functions {
		if regexp.MustCompile(`\b`+name+`\(`).MatchString(all) == slices.Contains(except, name) {
			t.Errorf("%s must be either asked or excepted", name)
		}
	}
}
