package vector

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/minitrue/minitrue/promql/cost"
)

// request is a plan for another node, as JSON. Functions and operators have their PromQL names, so
// nodes of different releases understand them in the same way.
type request struct {
	Start, Step, Back int64 // of the grid, ms
	Steps             int
	Resolution        int64  // ms
	Function          string // "": only the selector
	Window            float64
	Matchers          []matcher
	Aggregation       string
	K                 int // for topk and bottomk
	By                []string
	Without           bool
	Current           bool      `json:",omitempty"` // older nodes refuse it, and their samples are read
	Behind, Ahead     int64     `json:",omitempty"` // of the grid, ms; older nodes refuse them too
	Args              []float64 `json:",omitempty"` // of the function
	Offset            int64     `json:",omitempty"` // ms
}

type matcher struct {
	Type        labels.MatchType
	Name, Value string
}

const (
	mostSteps  = 1 << 16 // in a request
	mostTime   = 1 << 50 // ms, before and after 1970
	mostLabels = 1 << 10 // limit for matchers, and for labels of groups
)

// aggregations maps the names of operators to those that a plan may have.
var aggregations = map[string]parser.ItemType{
	"sum": parser.SUM, "count": parser.COUNT, "avg": parser.AVG, "min": parser.MIN, "max": parser.MAX, "group": parser.GROUP,
	"topk": parser.TOPK, "bottomk": parser.BOTTOMK,
}

// sendable reports whether another node would accept the plan. The plan must aggregate series of
// one metric, so that no two of them become equal without their names. Its times must be far from
// overflowing.
func (p *plan) sendable() bool {
	within := func(t int64) bool { return -mostTime <= t && t <= mostTime }
	g := &p.grid
	ranks := p.agg == parser.TOPK || p.agg == parser.BOTTOMK
	return p.agg != 0 && ranks == (p.k > 0) && p.k <= mostK && p.newNames().fixed != "" &&
		(!p.current || p.fn == fnSelect) && p.k >= 0 && 0 < g.n && g.n <= mostSteps && 0 < g.step && g.step <= mostTime/int64(g.n) && 0 < g.back && within(g.back) && within(g.start) &&
		0 <= g.ahead && g.ahead <= g.behind && within(g.behind) && (g.behind == 0 || p.fn.ends()) &&
		within(p.offset) && magnitude(p.args) <= huge &&
		within(p.coarsest) && p.coarsest >= 0 && !math.IsNaN(p.window) && !math.IsInf(p.window, 0) &&
		len(p.matchers) <= mostLabels && len(p.by) <= mostLabels && slices.IsSorted(p.by) &&
		// JSON would change them.
		!slices.ContainsFunc(p.matchers, func(m *labels.Matcher) bool { return !utf8.ValidString(m.Name) || !utf8.ValidString(m.Value) })
}

// request encodes the plan for another node.
func (p *plan) request() ([]byte, error) {
	g := p.grid
	q := request{Start: g.start, Step: g.step, Back: g.back, Steps: g.n, Resolution: p.resolution(), Window: p.window, K: p.k, By: p.by, Without: p.without, Current: p.current}
	q.Behind, q.Ahead = g.behind, g.ahead
	q.Function, q.Args, q.Offset = p.name, p.args, p.offset
	for name, op := range aggregations {
		if op == p.agg {
			q.Aggregation = name
		}
	}
	for _, m := range p.matchers {
		q.Matchers = append(q.Matchers, matcher{m.Type, m.Name, m.Value})
	}
	return json.Marshal(q)
}

var errPlan = errors.New("the plan from another node is malformed")

// planFrom decodes and checks a request, which may come from an untrusted sender. Anything that
// this release does not know is an error.
func planFrom(b []byte) (*plan, error) {
	var q request
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&q); err != nil {
		return nil, fmt.Errorf("%w: %w", errPlan, err)
	}
	p := &plan{grid: grid{q.Start, q.Step, q.Steps, q.Back, q.Behind, q.Ahead}, window: q.Window, agg: aggregations[q.Aggregation], k: q.K, by: q.By, without: q.Without, coarsest: q.Resolution, current: q.Current}
	if p.offset = q.Offset; q.Function != "" && !p.call(q.Function, q.Args) {
		return nil, fmt.Errorf("%w: it has the function %.50q", errPlan, q.Function)
	}
	if len(q.Matchers) > mostLabels {
		return nil, fmt.Errorf("%w: it has %d matchers", errPlan, len(q.Matchers))
	}
	for _, m := range q.Matchers {
		made, err := labels.NewMatcher(m.Type, m.Name, m.Value)
		if m.Type > labels.MatchNotRegexp || m.Type < 0 || err != nil {
			return nil, fmt.Errorf("%w: its matcher for label %.50q is not valid", errPlan, m.Name)
		}
		p.matchers = append(p.matchers, made)
	}
	if !p.sendable() {
		return nil, fmt.Errorf("%w: %.200s", errPlan, b)
	}
	return p, cost.Matchers(p.matchers...)
}

// until returns the plan for the steps whose windows end before a time (ms), or nil when there are
// none.
func (p *plan) until(before int64) *plan { return p.part(0, p.grid.first(before)) }

func (p *plan) part(from, to int) *plan {
	if from == to {
		return nil
	}
	c := *p
	c.coarsest = p.resolution()
	c.grid.start, c.grid.n = p.grid.at(from), to-from
	return &c
}

// first returns the first window that reads up to a time (ms) or further, or n.
func (g *grid) first(t int64) int {
	if t <= g.start+g.ahead {
		return 0
	}
	if t -= g.ahead; t > g.at(g.n-1) {
		return g.n
	}
	return int((t - g.start + g.step - 1) / g.step)
}
