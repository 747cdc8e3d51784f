package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/cmd/internal/bucket"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// tool runs minitruectl.
func tool(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.Command(builder.Build(t, "github.com/minitrue/minitrue/cmd/minitruectl"), args...).CombinedOutput()
	return string(out), err
}

// Four nodes back up by themselves, and then lose all disks. The backup brings back the same four
// nodes. It also fills a cluster of two, even without the part of one node.
func TestClusterComesBackFromItsBackup(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	nodes, _ := startCluster(t, 4, "--config", configFile(t, "backup: {every: 3s, keep: {last: 1000}, to: "+dir+"}"))
	var lines strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&lines, "count{device_id=\"%d\"} %d\n", i, i)
	}
	if code, text := importLines(t, nodes[0], lines.String()); code != http.StatusNoContent {
		t.Fatal(code, text)
	}
	fillFolder(t, nodes[1], "tank")
	round := untilRound(t, dir, len(nodes))
	restore := func(args ...string) {
		if out, err := tool(t, append([]string{"restore", "--from", dir, "--at", round[0].ID.String()}, args...)...); err != nil {
			t.Fatal(out)
		}
	}
	check := func(nodes []*node) {
		for _, n := range nodes {
			untilScalar(t, n.url, `sum(last_over_time({__name__="count"}[1h]))`, func(v float64) bool { return v == 999*1000/2 })
			checkFolder(t, n, "tank")
		}
	}
	for i, n := range nodes {
		n.Kill(t)
		if err := os.RemoveAll(n.data); err != nil {
			t.Fatal(err)
		}
		restore("--node", fmt.Sprint("n", i+1), "--data-dir", n.data)
	}
	for _, n := range nodes {
		n.launch(t)
	}
	untilActive(t, nodes, len(nodes))
	check(nodes)

	if err := os.Remove(filepath.Join(dir, "backups", round[1].ID.String()+".json")); err != nil {
		t.Fatal(err)
	}
	two, _ := startCluster(t, 2)
	restore("--url", two[0].url, "--scratch", t.TempDir())
	check(two)
}

// untilRound waits for a new round with so many parts.
func untilRound(t *testing.T, dir string, parts int) (round backup.Round) {
	t.Helper()
	folder, err := bucket.Open(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	proc.Until(t, "all nodes have made a backup", func() (err error) {
		if round, err = backup.New(folder, backup.Options{}).Find(t.Context(), backup.Latest); err != nil {
			return err
		}
		return check(len(round) == parts && round[0].Part.Round.After(now), "the last round has %d parts", len(round))
	})
	return round
}
