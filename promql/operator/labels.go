package operator

import (
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"
)

// grouping numbers the groups of series that agree in some labels. The first group gets 0.
type grouping struct {
	names []string // sorted
	by    bool     // they agree in these labels, and not in all others
	known map[string]int
	key   []byte
}

func newGrouping(names []string, by bool) *grouping {
	if names = slices.Clone(names); !by {
		names = append(names, model.MetricNameLabel, model.MetricTypeLabel, model.MetricUnitLabel)
	}
	slices.Sort(names)
	return &grouping{names: names, by: by, known: map[string]int{}}
}

// of returns the group of a series.
func (g *grouping) of(ls labels.Labels) int {
	if g.by {
		g.key = ls.BytesWithLabels(g.key, g.names...)
	} else {
		g.key = ls.BytesWithoutLabels(g.key, g.names...)
	}
	n, ok := g.known[string(g.key)]
	if !ok {
		n = len(g.known)
		g.known[string(g.key)] = n
	}
	return n
}

// split returns the series of each group.
func (g *grouping) split(m prom.Matrix) []prom.Matrix {
	groups := make([]prom.Matrix, len(g.known))
	for i, s := range m {
		if n := g.of(s.Metric); n < len(groups) {
			groups[n] = append(groups[n], s)
		} else {
			groups = append(groups, m[i:i+1:i+1])
		}
	}
	return groups
}

// labels returns the labels that the series of a group share.
func (g *grouping) labels(group prom.Matrix) labels.Labels {
	return group[0].Metric.MatchLabels(g.by, g.names...)
}

// fixedLabels returns the labels of the result of absent. A label needs exactly one matcher with =,
// and no matcher after that one.
func fixedLabels(vs *parser.VectorSelector) labels.Labels {
	values, equalities := map[string]string{}, map[string]int{}
	for _, m := range vs.LabelMatchers {
		if delete(values, m.Name); m.Type != labels.MatchEqual {
			continue
		}
		if equalities[m.Name]++; equalities[m.Name] == 1 && m.Value != "" && !schema.IsMetadataLabel(m.Name) {
			values[m.Name] = m.Value
		}
	}
	return labels.FromMap(values)
}

// texts returns the arguments of a function after the first one.
func texts(c *parser.Call) (all []string) {
	for _, arg := range c.Args[1:] {
		all = append(all, arg.(*parser.StringLiteral).Val)
	}
	return all
}

func invalid(name string) bool { return !model.UTF8Validation.IsValidLabelName(name) }

func labelReplace(c *parser.Call) Func {
	args := texts(c)
	name, template, source := args[0], args[1], args[2]
	re, err := regexp.Compile("^(?s:" + args[3] + ")$")
	if err != nil {
		return nil
	}
	matches := map[string][]int{} // many series have the same source
	return setLabel(name, func(ls labels.Labels) string {
		from := ls.Get(source)
		match, known := matches[from]
		if !known {
			if match = re.FindStringSubmatchIndex(from); len(matches) < 64 {
				matches[from] = match
			}
		}
		if match == nil {
			return ls.Get(name)
		}
		return string(re.ExpandString(nil, template, from, match))
	})
}

func labelJoin(c *parser.Call) Func {
	args := texts(c)
	name, separator, sources := args[0], args[1], args[2:]
	if slices.ContainsFunc(sources, invalid) {
		return nil
	}
	parts := make([]string, len(sources))
	return setLabel(name, func(ls labels.Labels) string {
		for i, source := range sources {
			parts[i] = ls.Get(source)
		}
		return strings.Join(parts, separator)
	})
}

func setLabel(name string, value func(labels.Labels) string) Func {
	if invalid(name) {
		return nil
	}
	return func(e *Eval, in []prom.Matrix) (prom.Matrix, error) {
		b := labels.NewBuilder(labels.EmptyLabels())
		return e.relabel(in[0], func(_ int, ls labels.Labels) labels.Labels {
			b.Reset(ls)
			return b.Set(name, value(ls)).Labels()
		})
	}
}
