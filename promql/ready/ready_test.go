package ready

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/rulefmt"
	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/chunk/programtest"
)

// promtool runs a test file of Prometheus on the alerts.
func promtool(t *testing.T, changes []Change, test string) {
	t.Helper()
	exe, dir := programtest.Find(t, "promtool"), t.TempDir()
	rules, err := yaml.Marshal(rulefmt.RuleGroups{Groups: Groups(changes, "device_id")})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"ready.yml": string(rules), "test.yml": "rule_files: [ready.yml]\n" + test} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command(exe, "test", "rules", filepath.Join(dir, "test.yml")).CombinedOutput(); err != nil {
		t.Errorf("%v: %s\n%s", err, out, rules)
	}
}

func TestAlerts(t *testing.T) {
	promtool(t, nil, `
evaluation_interval: 1m
tests:
  - input_series:
      - {series: 'device_last_seen_seconds{device_id="freezer"}', values: '0+60x10 600x60'}
      - {series: 'device_pause_seconds{device_id="freezer"}', values: '300x70'}
      - {series: 'minitrue_node_last_up_seconds{node="n1"}', values: '0+60x70'}
      - {series: 'minitrue_node_last_up_seconds{node="n2"}', values: '0+60x10 600x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: DeviceSilent}
      - eval_time: 30m
        alertname: DeviceSilent
        exp_alerts: [{exp_labels: {device_id: freezer}, exp_annotations: {summary: freezer has been silent for 20m 0s}}]
      - {eval_time: 15m, alertname: NodeDown}
      - eval_time: 20m
        alertname: NodeDown
        exp_alerts: [{exp_labels: {node: n2}, exp_annotations: {summary: Node n2 has been down for 10m 0s}}]
  - input_series:
      - {series: 'minitrue_backup_due_seconds{node="n1"}', values: '86400x500'}
      - {series: 'minitrue_backup_due_seconds{node="n2"}', values: '3600x500'}
    alert_rule_test:
      - {eval_time: 7h, alertname: BackupLate}
      - eval_time: 8h
        alertname: BackupLate
        exp_alerts: [{exp_labels: {node: n2}, exp_annotations: {summary: 'A backup of node n2, or its trial restore, is 7h 0m 0s late'}}]
  - interval: 1h
    input_series:
      - {series: 'battery{device_id="new"}', values: '_x90 100-1x30'}
      - {series: 'battery{device_id="fine"}', values: '90-0.1x120'}
      - {series: 'battery{device_id="old"}', values: '60-0.25x120'}
      - {series: 'minitrue_disk_size_bytes{node="n1"}', values: '1000x120'}
      - {series: 'minitrue_disk_free_bytes{node="n1"}', values: '500-4x120'}
      - {series: 'minitrue_disk_size_bytes{node="n2"}', values: '1000x120'}
      - {series: 'minitrue_disk_free_bytes{node="n2"}', values: '40x120'}
      - {series: 'minitrue_disk_size_bytes{node="n3"}', values: '1000x120'}
      - {series: 'minitrue_disk_free_bytes{node="n3"}', values: '200x120'}
    alert_rule_test:
      - eval_time: 100h
        alertname: BatteryRunsOut
        exp_alerts: [{exp_labels: {device_id: old}, exp_annotations: {summary: 'The battery of old runs out soon: 35 % are left'}}]
      - eval_time: 100h
        alertname: DiskFills
        exp_alerts:
          - {exp_labels: {node: n1}, exp_annotations: {summary: 'The disk of node n1 is full soon: 10% are free'}}
          - {exp_labels: {node: n2}, exp_annotations: {summary: 'The disk of node n2 is full soon: 4% are free'}}
`)
}

// The first change that matches a device applies.
func TestChanges(t *testing.T) {
	promtool(t, []Change{
		{Alert: "DeviceSilent", Match: `{device_id="a"}`, Off: true},
		{Alert: "DeviceSilent", Match: `{device_id=~"a|b"}`, Limit: 10},
		{Alert: "NodeDown", Off: true},
	}, `
evaluation_interval: 1m
tests:
  - input_series:
      - {series: 'device_last_seen_seconds{device_id="a"}', values: '0x70'}
      - {series: 'device_last_seen_seconds{device_id="b"}', values: '0x70'}
      - {series: 'device_last_seen_seconds{device_id="c"}', values: '0x70'}
      - {series: 'device_pause_seconds{device_id="a"}', values: '60x70'}
      - {series: 'device_pause_seconds{device_id="b"}', values: '60x70'}
      - {series: 'device_pause_seconds{device_id="c"}', values: '60x70'}
      - {series: 'minitrue_node_last_up_seconds{node="n1"}', values: '0x70'}
    alert_rule_test:
      - eval_time: 5m
        alertname: DeviceSilent
        exp_alerts: [{exp_labels: {device_id: c}, exp_annotations: {summary: c has been silent for 5m 0s}}]
      - eval_time: 20m
        alertname: DeviceSilent
        exp_alerts:
          - {exp_labels: {device_id: b}, exp_annotations: {summary: b has been silent for 20m 0s}}
          - {exp_labels: {device_id: c}, exp_annotations: {summary: c has been silent for 20m 0s}}
      - {eval_time: 20m, alertname: NodeDown}
`)
	var off []Change
	for _, a := range alerts {
		off = append(off, Change{Alert: a.name, Off: true})
	}
	if groups := Groups(off, "device_id"); len(groups) != 0 {
		t.Errorf("%d groups are left when all are off", len(groups))
	}
}

func TestCheck(t *testing.T) {
	rows := []struct {
		change Change
		want   string // part of the error; "" means none
	}{
		{Change{Alert: "NodeDown", Off: true}, ""},
		{Change{Alert: "DeviceSilent", Match: `{site="a"}`, Limit: 2.5}, ""},
		{Change{Off: true}, "is not one of DeviceSilent, "},
		{Change{Alert: "Node"}, "is not one of"},
		{Change{Alert: "NodeDown"}, "changes nothing"},
		{Change{Alert: "NodeDown", Limit: -1}, "negative"},
		{Change{Alert: "NodeDown", Limit: 1, Match: "{"}, "not a selector"},
		{Change{Alert: "NodeDown", Limit: 1, Match: "up"}, "use labels alone"},
	}
	for _, row := range rows {
		if err := row.change.Check(); row.want == "" && err != nil || row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%+v: error %v, want %q", row.change, err, row.want)
		}
	}
}
