package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// The doctor asks one node, and finds the faults of another.
func TestDoctor(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	nodes, seeds := startCluster(t, 1)
	finds := func(parts ...string) {
		t.Helper()
		proc.Until(t, "the doctor finds it", func() error {
			out, err := tool(t, "doctor", "--url", nodes[0].url)
			lacks := slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(out, p) })
			return check(!lacks && (err != nil) == strings.Contains(out, "PROBLEM"), "%v: %s", err, out)
		})
	}
	finds("Only its own machine", "no backups")

	file := configFile(t, "backup: {to: /dev/null/backups}")
	sick, _ := newMember(t, "sick", seeds, "--config", file, "--broker=tcp://127.0.0.1:9")
	sick.exe, sick.args = "/bin/sh", append([]string{"-c", `ulimit -n 1000 && exec "$0" "$@"`, sick.exe}, sick.args...)
	sick.start(t)
	untilActive(t, append(nodes, sick), 2)
	lines := `ALERTS{alertname="DeviceSilent",alertstate="firing",device_id="freezer"} 1` + "\n"
	for i := range 1500 {
		lines += fmt.Sprintf("a{request=\"%d\"} 1\n", i)
	}
	importLines(t, sick, lines)
	if err := os.WriteFile(file, []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}
	requestAs(t, "POST", sick.url+"/-/reload", "", "")
	finds("sick: It may open only 1000 files", "sick: Its backup is", "not a directory", "sick: It is not connected to the broker",
		"sick: Its configuration has a mistake", `"request" has 1500 values`, "silent: freezer")
	sick.Kill(t)
	finds("sick: It is down")
}
