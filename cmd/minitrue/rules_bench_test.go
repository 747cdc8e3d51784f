package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/workload"
)

// manyRules writes a rule for each of 10,000 devices, and returns the file for --config. A rule
// reads all ten series of its device. Every other rule records its result.
func manyRules(b *testing.B) string {
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i := range 10_000 {
		if i%100 == 0 {
			fmt.Fprintf(&rules, "- name: g%d\n  interval: 30s\n  rules:\n", i)
		}
		series := fmt.Sprintf(`{device_id=%q}`, workload.Device(10*i))
		if i%2 == 0 {
			fmt.Fprintf(&rules, "  - alert: A%d\n    expr: '%s > 1e12'\n    for: 5m\n", i, series)
		} else {
			fmt.Fprintf(&rules, "  - record: recorded\n    expr: 'max(last_over_time(%s[5m]))'\n    labels: {rule: r%d}\n", series, i)
		}
	}
	dir := b.TempDir()
	for name, text := range map[string]string{"rules.yml": rules.String(), "minitrue.yml": "rule_files: [rules.yml]\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	return filepath.Join(dir, "minitrue.yml")
}

// BenchmarkRules measures the cores of a node that evaluates 10,000 rules over 100,000 series every
// 30 s.
func BenchmarkRules(b *testing.B) {
	n := startNode(b, "--config="+manyRules(b))
	shape := workload.Shape{Series: 100_000, Samples: 60, Interval: 10_000, Seed: 1, Values: workload.Walk, Start: time.Now().UnixMilli() - 600_000}
	if _, err := bench.Load(b.Context(), bench.LoadOptions{URL: n.url, Shape: shape}); err != nil {
		b.Fatal(err)
	}
	meter := bench.Meter{PID: n.PID()}
	if err := meter.Start(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		time.Sleep(time.Minute)
	}
	cost, err := meter.Stop(1)
	if err != nil {
		b.Fatal(err)
	}
	recorded, err := bench.Scalar(b.Context(), n.url, "sum(count_over_time(recorded[1m]))", time.Now().UnixMilli())
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(cost.CPU/b.Elapsed().Seconds(), "cores")
	b.ReportMetric(recorded, "recorded/min") // 10,000 are due
}
