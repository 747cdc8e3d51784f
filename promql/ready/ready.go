package ready

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
)

// Change is an entry under alerts: in the file of --config.
type Change struct {
	Alert string  `yaml:"alert"`           // the name, such as DeviceSilent
	Match string  `yaml:"match,omitempty"` // selector without a metric; default: all series
	Limit float64 `yaml:"limit,omitempty"` // replaces the usual limit
	Off   bool    `yaml:"off,omitempty"`   // switches the alert off
}

// alert is an alert that needs no file. In its queries, a selector replaces {}, and the limit
// replaces LIMIT.
type alert struct {
	name    string
	limit   float64
	every   time.Duration // between two evaluations
	query   string
	all     string // has all series that the alert may have, with the same labels
	summary string // NAME is the value of the label
	label   string // "" means that of devices
}

var alerts = []alert{
	{
		name: "DeviceSilent", limit: 3, every: time.Minute, // pauses
		query:   `time() - device_last_seen_seconds{} > LIMIT * device_pause_seconds{}`,
		all:     `device_last_seen_seconds{}`,
		summary: `NAME has been silent for {{ humanizeDuration $value }}`,
	},
	{
		// A line through the last week reaches 0. A battery that is newer than three days has no
		// line yet.
		name: "BatteryRunsOut", limit: 14, every: 10 * time.Minute, // days
		query:   `last_over_time(battery{}[1d]) and predict_linear(battery{}[7d], LIMIT * 86400) < 0 and last_over_time(battery{}[1d] offset 3d)`,
		all:     `last_over_time(battery{}[1d])`,
		summary: `The battery of NAME runs out soon: {{ $value }} % are left`,
	},
	{
		name: "DiskFills", limit: 3, every: time.Minute, // days
		query: `minitrue_disk_free_bytes{} / minitrue_disk_size_bytes{} < 0.05 or ` +
			`minitrue_disk_free_bytes{} / minitrue_disk_size_bytes{} < 0.25 and predict_linear(minitrue_disk_free_bytes{}[1d], LIMIT * 86400) < 0`,
		all:     `minitrue_disk_free_bytes{}`,
		summary: `The disk of node NAME is full soon: {{ humanizePercentage $value }} are free`, label: "node",
	},
	{
		name: "NodeDown", limit: 5, every: time.Minute, // minutes
		query:   `time() - minitrue_node_last_up_seconds{} > LIMIT * 60`,
		all:     `minitrue_node_last_up_seconds{}`,
		summary: `Node NAME has been down for {{ humanizeDuration $value }}`, label: "node",
	},
	{
		name: "BackupLate", limit: 6, every: time.Minute, // hours
		query:   `time() - minitrue_backup_due_seconds{} > LIMIT * 3600`,
		all:     `minitrue_backup_due_seconds{}`,
		summary: `A backup of node NAME, or its trial restore, is {{ humanizeDuration $value }} late`, label: "node",
	},
}

// Check returns an error that says what is wrong.
func (c Change) Check() error {
	var names []string
	for _, a := range alerts {
		names = append(names, a.name)
	}
	if !strings.Contains(" "+strings.Join(names, " ")+" ", " "+c.Alert+" ") || c.Alert == "" {
		return fmt.Errorf("alert: %q is not one of %s", c.Alert, strings.Join(names, ", "))
	}
	if c.Limit < 0 {
		return fmt.Errorf("limit: %v is negative", c.Limit)
	}
	if !c.Off && c.Limit == 0 {
		return fmt.Errorf("the entry for %s changes nothing: add a limit, or off: true", c.Alert)
	}
	_, err := c.selector()
	return err
}

// selector returns the selector without a metric, such as {site="garden"}.
func (c Change) selector() (string, error) {
	if c.Match == "" {
		return "{}", nil
	}
	ms, err := parser.NewParser(parser.Options{}).ParseMetricSelector(c.Match)
	if err != nil {
		return "", fmt.Errorf(`match: %q is not a selector, such as {device_id="freezer"}: %w`, c.Match, err)
	}
	list := make([]string, len(ms))
	for i, m := range ms {
		if m.Name == model.MetricNameLabel {
			return "", fmt.Errorf("match: %q names a metric, and the alert has its own: use labels alone", c.Match)
		}
		list[i] = m.String()
	}
	return "{" + strings.Join(list, ",") + "}", nil
}

// Groups returns the alerts that are on. device is the label for devices. All changes are checked.
func Groups(changes []Change, device string) (out []rulefmt.RuleGroup) {
	for _, a := range alerts {
		query := a.expr(changes)
		if query == "" {
			continue
		}
		label := a.label
		if label == "" {
			label = device
		}
		summary := strings.ReplaceAll(a.summary, "NAME", fmt.Sprintf("{{ index $labels %q }}", label))
		out = append(out, rulefmt.RuleGroup{Name: a.name, Interval: model.Duration(a.every), Rules: []rulefmt.Rule{{
			Alert: a.name, Expr: query, Annotations: map[string]string{"summary": summary},
		}}})
	}
	return out
}

// expr joins the query for each change, without the series of those before. "" means that the alert
// is off.
func (a alert) expr(changes []Change) string {
	var parts []string
	before := ""
	for _, c := range append(changes[:len(changes):len(changes)], Change{Alert: a.name}) {
		if c.Alert != a.name {
			continue
		}
		selector, err := c.selector()
		if err != nil {
			continue // Check has refused it
		}
		limit := c.Limit
		if limit == 0 {
			limit = a.limit
		}
		if !c.Off {
			query := strings.NewReplacer("{}", selector, "LIMIT", strconv.FormatFloat(limit, 'f', -1, 64)).Replace(a.query)
			parts = append(parts, "("+query+")"+before)
		}
		if c.Match == "" {
			break
		}
		before += " unless " + strings.ReplaceAll(a.all, "{}", selector)
	}
	return strings.Join(parts, " or ")
}
