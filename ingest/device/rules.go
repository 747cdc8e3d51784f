package device

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/ingest/reading"
)

// Rules are the user's settings for devices. They change how the built-in rules read messages.
type Rules struct {
	Disable []string `yaml:"disable,omitempty"` // built-in rules to turn off
	// New name of a device → the name that its series keep.
	Rename map[string]string `yaml:"rename,omitempty"`
	// All rules that match a topic apply, in this order.
	Rules []Rule `yaml:"rules,omitempty"`
}

// Rule changes the readings of the topics that match its template:
//
//	topic: factory/{hall}/{device_id}/status
//
// A part in braces matches one level and becomes a label. {name...} matches all remaining levels,
// as # does.
type Rule struct {
	Topic  string `yaml:"topic"`            // a template, such as factory/{hall}/{device_id}
	Ignore bool   `yaml:"ignore,omitempty"` // store nothing from this topic
	// Read it like a topic that a built-in rule knows: zigbee2mqtt/{device_id}.
	ReadAs  string            `yaml:"read_as,omitempty"`
	Device  string            `yaml:"device_id,omitempty"` // the device, such as "{hall} press"
	Labels  map[string]string `yaml:"labels,omitempty"`    // a text with parts of the topic, or a JSON path: $.line
	Time    string            `yaml:"time,omitempty"`      // the JSON path of the time
	Zone    string            `yaml:"zone,omitempty"`      // zone for times without one: Europe/Berlin
	Drop    []string          `yaml:"drop,omitempty"`      // metrics, or JSON paths, with * as a wildcard
	Metrics map[string]Metric `yaml:"metrics,omitempty"`   // changes, by metric or JSON path

	template template
	location *time.Location
}

// Metric changes a metric. In YAML, a plain text is its new name.
type Metric struct {
	Name   string             `yaml:"name,omitempty"`   // the new name
	Scale  float64            `yaml:"scale,omitempty"`  // factor for the value; 0 means 1
	Offset float64            `yaml:"offset,omitempty"` // added after scaling
	Values map[string]float64 `yaml:"values,omitempty"` // numbers for texts: {open: 0, closed: 1}
	Labels map[string]string  `yaml:"labels,omitempty"` // labels to add
}

// UnmarshalYAML implements yaml.Unmarshaler.
func (m *Metric) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return n.Decode(&m.Name)
	}
	for i := 0; i+1 < len(n.Content); i += 2 { // Decode would ignore unknown fields
		if key := n.Content[i]; !slices.Contains([]string{"name", "scale", "offset", "values", "labels"}, key.Value) {
			return fmt.Errorf("line %d, column %d: a metric has no field %q; its fields are name, scale, offset, values and labels", key.Line, key.Column, key.Value)
		}
	}
	type plain Metric
	return n.Decode((*plain)(m))
}

// Check prepares the rules. It returns the index of the first wrong rule, and the error.
func (r *Rules) Check() (wrong int, err error) {
	for i := range r.Rules {
		if err := r.Rules[i].compile(); err != nil {
			return i, fmt.Errorf("the rule for topic %q: %w", r.Rules[i].Topic, err)
		}
	}
	return 0, nil
}

func (r *Rule) compile() (err error) {
	if r.template, err = newTemplate(r.Topic); err != nil {
		return err
	}
	for _, text := range append([]string{r.ReadAs, r.Device}, values(r.Labels)...) {
		if name := r.template.lacks(text); name != "" {
			return fmt.Errorf("%q uses {%s}, but the topic has no such part", text, name)
		}
	}
	for _, pattern := range r.Drop {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("drop: %q is not a valid pattern", pattern)
		}
	}
	if r.Zone != "" {
		if r.location, err = time.LoadLocation(r.Zone); err != nil {
			return fmt.Errorf("zone: %w", err)
		}
	}
	return nil
}

func values(m map[string]string) (out []string) {
	for _, v := range m {
		out = append(out, v)
	}
	return out
}

// template is a topic with named parts.
type template []string

var partName = regexp.MustCompile(`\{([^{}]*)\}`)

func newTemplate(topic string) (template, error) {
	if topic == "" {
		return nil, fmt.Errorf("topic: there is none")
	}
	t := template(strings.Split(topic, "/"))
	var seen []string
	for i, level := range t {
		name, named := part(level)
		switch {
		case (level == "#" || strings.HasSuffix(name, "...")) && i < len(t)-1:
			return nil, fmt.Errorf("topic: %s must come last", level)
		case !named && strings.ContainsAny(level, "{}"):
			return nil, fmt.Errorf("topic: %q must be a whole level, such as {device_id}", level)
		case named && (strings.TrimSuffix(name, "...") == "" || slices.Contains(seen, name)):
			return nil, fmt.Errorf("topic: %q has no name of its own", level)
		}
		seen = append(seen, name)
	}
	return t, nil
}

// part returns the name of a level in braces.
func part(level string) (name string, named bool) {
	if len(level) < 2 || level[0] != '{' || level[len(level)-1] != '}' {
		return "", false
	}
	return level[1 : len(level)-1], true
}

// match returns the named parts of a topic's levels, and whether the topic matches.
func (t template) match(levels []string) (parts []reading.Label, ok bool) {
	for i, level := range t {
		name, named := part(level)
		rest := level == "#" || strings.HasSuffix(name, "...")
		if i >= len(levels) {
			return parts, level == "#"
		}
		value := levels[i]
		if rest {
			value = strings.Join(levels[i:], "/")
		}
		switch {
		case named:
			parts = append(parts, reading.Label{Name: strings.TrimSuffix(name, "..."), Value: value})
		case !rest && level != "+" && level != value:
			return nil, false
		}
		if rest {
			return parts, true
		}
	}
	return parts, len(t) == len(levels)
}

// lacks returns the first name that a text uses and the template does not have.
func (t template) lacks(text string) string {
	for _, m := range partName.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(t, m[0]) && !slices.Contains(t, "{"+m[1]+"...}") {
			return m[1]
		}
	}
	return ""
}

// longest is the limit for a text with parts of the topic. Names of this length are refused anyway.
const longest = 4096

// fill replaces the named parts in a text by their values from the topic.
func fill(text string, parts []reading.Label) string {
	if !strings.Contains(text, "{") {
		return text
	}
	var out strings.Builder
	for text != "" && out.Len() < longest {
		at := strings.IndexByte(text, '{')
		if at < 0 {
			break
		}
		out.WriteString(text[:at])
		text = text[at:]
		name, rest, _ := strings.Cut(text[1:], "}")
		i := slices.IndexFunc(parts, func(p reading.Label) bool { return p.Name == name })
		if i < 0 { // no part of the topic
			out.WriteByte('{')
			text = text[1:]
			continue
		}
		out.WriteString(parts[i].Value)
		text = rest
	}
	out.WriteString(text)
	return out.String()
}
