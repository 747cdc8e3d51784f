package main

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

var manyNodes = flag.Int("nodes", 15, "of TestManyNodes")

// isolated runs a test again with a network and processes of its own. There it returns a temporary
// folder with a short path. In the first run it returns "" when the second one has passed.
func isolated(t *testing.T, env ...string) (dir string) {
	const inside = "MINITRUE_TEST_ISOLATED"
	if dir = os.Getenv(inside); dir != "" {
		return dir
	}
	if programtest.Find(t, "ip"); exec.Command("unshare", "--net", "true").Run() != nil {
		t.Skip("network namespaces cannot be made here: that takes root")
	}
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	c := exec.Command("unshare", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
		`mount -t tmpfs tmpfs /run && ip link set lo up && "$0" "$@"; exit`, os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", fmt.Sprint("-nodes=", *manyNodes))
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // no process outlives the test
	c.Env = slices.Concat(os.Environ(), env, []string{inside + "=" + dir})
	out, err := c.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
	return ""
}

// campus returns nodes in rooms 10.0.0.0/16, 10.1.0.0/16 and so on. Each has a network namespace.
// That of the test routes between them.
func campus(t *testing.T, exe string, size, rooms int) (nodes []*node) {
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
	key := configFile(t, strings.Repeat("k", 32))
	for i := range size {
		name, subnet := fmt.Sprint("n", i), fmt.Sprintf("10.%d.%d", i%rooms, i)
		for _, command := range []string{"netns add N", "link add N up type veth peer eth netns N", "address add S.1/24 dev N",
			"-n N address add S.2/24 dev eth", "-n N link set eth up", "-n N link set lo up", "-n N route add default via S.1"} {
			ip(t, strings.Fields(strings.NewReplacer("N", name, "S", subnet).Replace(command))...)
		}
		n := &node{exe: "ip", url: "http://" + subnet + ".2:8080", args: []string{"netns", "exec", name, exe, "--node-id", name,
			"--listen", subnet + ".2:8080", "--zone", fmt.Sprint(i % rooms), "--cluster-key-file", key, "--allow-anonymous",
			"--data-dir", t.TempDir(), "--memtable-size=1MB", "--log-level=error"}}
		if i > 0 {
			n.args = append(n.args, "--seeds=10.0.0.2:9000")
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Many nodes start at once. One dies, a room dies, a room is cut off, and all restart.
// Then more nodes join, and a dead one is removed. The cluster takes a write in each state, and
// loses none. With -v, the test tells how long each step took.
func TestManyNodes(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	exe := os.Getenv("MINITRUE_TEST_NODE")
	if exe == "" {
		isolated(t, "MINITRUE_TEST_NODE="+newNode(t).exe)
		return
	}
	rooms := max(5, *manyNodes/10)
	all := campus(t, exe, *manyNodes+max(1, *manyNodes/10), rooms)
	nodes, writes := all[:*manyNodes], 0
	var room []*node
	for i := 1; i < len(nodes); i += rooms {
		room = append(room, nodes[i])
	}
	step := func(what string, down int, change func()) {
		began := time.Now()
		change()
		untilUp(t, nodes, len(nodes)-down)
		t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
		writes++
		writeAndCount(t, nodes[0], nodes[2], writes)
	}
	each := func(nodes []*node, actions ...func(*node, testing.TB)) func() {
		return func() {
			for _, action := range actions {
				for _, n := range nodes {
					action(n, t)
				}
			}
		}
	}
	rule := func(verb string) func() {
		return func() {
			for _, r := range []string{"1 iif lo table main", "2 from R to R table main", "3 from R blackhole", "4 to R blackhole"} {
				ip(t, strings.Fields("rule "+verb+" priority "+strings.ReplaceAll(r, "R", "10.1.0.0/16"))...)
			}
		}
	}
	step("forming", 0, each(nodes, (*node).launch))
	step("one node dies", 1, each(room[:1], (*node).Kill))
	step("its room dies", len(room), each(room[1:], (*node).Kill))
	step("the room starts", 0, each(room, (*node).launch))
	step("the room is cut off", len(room), rule("add"))
	step("the room is back", 0, rule("delete"))
	step("all restart", 0, each(nodes, (*node).Kill, (*node).launch))
	nodes = all
	step("a tenth more join", 0, each(all[*manyNodes:], (*node).launch))
	step("one dies for ever", 1, each(room[:1], (*node).Kill))
	step("it is removed", 1, func() { untilRemoved(t, nodes[0], "n1", len(nodes)-1) })
}

// untilRemoved removes a dead node, and waits until the others have its data.
func untilRemoved(t *testing.T, by *node, name string, left int) {
	postCluster(t, by, "forget", name)
	proc.Until(t, name+" is gone", func() error {
		time.Sleep(500 * time.Millisecond)
		ring, err := by.cluster("")
		return errors.Join(err, check(len(ring.Nodes) == left, "there are %d nodes", len(ring.Nodes)))
	})
}

// untilUp waits until the first node has so many active nodes that are up. It asks seldom, because
// the nodes need the processors.
func untilUp(t *testing.T, nodes []*node, want int) {
	t.Helper()
	proc.Until(t, fmt.Sprint(want, " nodes are up"), func() error {
		time.Sleep(500 * time.Millisecond)
		ring, err := nodes[0].cluster("")
		up := 0
		for _, m := range ring.Nodes {
			if m.Up && m.State == "active" {
				up++
			}
		}
		return errors.Join(err, check(up == want, "%d are", up))
	})
}

// writeAndCount writes the nth sample of 1,000 devices. The first answer must have all samples.
func writeAndCount(t *testing.T, to, from *node, n int) {
	t.Helper()
	var lines strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&lines, "a{device_id=\"%d\"} 1 %d\n", i, time.Now().UnixMilli())
	}
	proc.Until(t, "the cluster takes a write", func() error {
		code, text := importLines(t, to, lines.String())
		return check(code == http.StatusNoContent, "%d: %s", code, text)
	})
	untilScalar(t, from.url, "sum(count_over_time(a[1h]))", func(v float64) bool {
		if v != float64(1000*n) {
			t.Fatalf("there are %v samples after %d writes", v, n)
		}
		return true
	})
}
