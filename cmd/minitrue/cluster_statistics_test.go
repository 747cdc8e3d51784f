package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
)

// Old days exist only as statistics. They move to nodes that join, and outlive the node that made
// them.
func TestClusterMovesStatistics(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	first, seed := newMember(t, "n1", nil, "--replication-factor=1")
	first.start(t)
	var lines strings.Builder
	for i := range 50 * 240 {
		fmt.Fprintf(&lines, "rain{device_id=\"%d\"} 2 %d\n", i%50, time.Now().Add(-time.Duration(i/50)*time.Hour).UnixMilli())
	}
	importLines(t, first, lines.String())
	first.Stop(t)
	flags := []string{"--retention=2d", "--retention-5m=5d", "--retention-1h=0"}
	first.args = append(first.args, flags...)
	first.start(t)
	check := func(nodes ...*node) {
		t.Helper()
		untilActive(t, nodes, len(nodes))
		for _, task := range []string{"flush", "compact", "compact"} {
			for _, n := range nodes {
				requestAs(t, "POST", n.url+"/api/v1/admin/tsdb/"+task, "", "")
			}
			if got, err := scalar(nodes[0].url, "sum(sum_over_time(rain[20d]))"); got != 2*50*240 {
				t.Fatalf("%d nodes have %v of rain after a %s: %v", len(nodes), got, task, err)
			}
		}
	}
	check(first)
	second, _ := newMember(t, "n2", []string{seed}, flags...)
	second.start(t)
	check(first, second)
	if out, err := tool(t, "ring", "leave", "--url", second.url, "--wait", "n1"); err != nil {
		t.Fatal(out)
	}
	check(second)
}
