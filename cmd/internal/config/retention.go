package config

import (
	"fmt"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"
)

// Retention sets how long the selected series are kept.
type Retention struct {
	Match  Selector `yaml:"match"`             // a selector, such as temperature{site="cellar"}
	Keep   Age      `yaml:"keep,omitempty"`    // how long samples are kept, such as 90d; 0 means for ever
	Keep5m Age      `yaml:"keep_5m,omitempty"` // the same for statistics of 5 minutes
	Keep1h Age      `yaml:"keep_1h,omitempty"` // the same for statistics of an hour
}

// Selector is a PromQL selector.
type Selector struct {
	Text     string
	Matchers []*labels.Matcher
}

// UnmarshalYAML implements [yaml.Unmarshaler].
func (s *Selector) UnmarshalYAML(n *yaml.Node) (err error) {
	s.Text = n.Value
	if s.Matchers, err = parser.NewParser(parser.Options{}).ParseMetricSelector(n.Value); err != nil {
		return fmt.Errorf("line %d, column %d: %q is not a selector of PromQL, such as temperature{site=\"cellar\"}: %w", n.Line, n.Column, n.Value, err)
	}
	return nil
}

// MarshalYAML implements [yaml.Marshaler].
func (s Selector) MarshalYAML() (any, error) { return s.Text, nil }

// Age is a retention time.
type Age struct {
	Given bool // false: the flags decide
	For   time.Duration
}

// UnmarshalYAML implements [yaml.Unmarshaler].
func (a *Age) UnmarshalYAML(n *yaml.Node) error {
	d, err := model.ParseDuration(n.Value)
	if err != nil {
		return fmt.Errorf("line %d, column %d: %q is not a time to keep something, such as 7d, 2y, or 0 for ever", n.Line, n.Column, n.Value)
	}
	*a = Age{true, time.Duration(d)}
	return nil
}

// MarshalYAML implements [yaml.Marshaler].
func (a Age) MarshalYAML() (any, error) { return model.Duration(a.For).String(), nil }

// IsZero reports whether no age was given.
func (a Age) IsZero() bool { return !a.Given }

const maxRetention = 1000

// checkRetention checks the rules for retention. Errors contain the place in the file.
func (c File) checkRetention(tree *yaml.Node) error {
	if len(c.Retention) == 0 {
		return nil
	}
	rules := child(tree, "retention")
	if len(c.Retention) > maxRetention {
		return fmt.Errorf("line %d, column %d: there are %d rules of retention, more than %d", rules.Line, rules.Column, len(c.Retention), maxRetention)
	}
	for i, r := range c.Retention {
		why := ""
		switch {
		case r.Match.Text == "":
			why = "the rule has no match: add a selector, such as match: temperature"
		case !r.Keep.Given && !r.Keep5m.Given && !r.Keep1h.Given:
			why = "the rule keeps nothing: add keep, such as keep: 30d"
		}
		if why != "" {
			at := child(rules, i)
			return fmt.Errorf("line %d, column %d: %s", at.Line, at.Column, why)
		}
	}
	return nil
}
