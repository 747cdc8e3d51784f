package main

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
)

// lastRelease returns the program of the last release. .ci/run builds it.
func lastRelease(t *testing.T) string {
	t.Helper()
	old := os.Getenv("MINITRUE_OLD")
	if old == "" {
		t.Skip("MINITRUE_OLD names no older program")
	}
	return old
}

// fillFolder stores 300 readings of a device, and deletes 10 of them. The last 100 are only in the
// log.
func fillFolder(t *testing.T, n *node, device string) {
	t.Helper()
	const first = 1767225600
	c := sensor(t, n.mqtt, device)
	for i := range 300 {
		if err := send(c, "iot/sensors/level/"+device, fmt.Sprintf(`{"timestamp":%d,"value":%d.25}`, first+60*i, i)); err != nil {
			t.Fatal(err)
		}
		if i != 199 {
			continue
		}
		// A delete flushes the samples before it.
		form := url.Values{"match[]": {`{device_id="` + device + `"}`}, "end": {strconv.Itoa(first + 60*9)}}
		if code, text := requestAs(t, "POST", n.url+"/api/v1/admin/tsdb/delete_series?"+form.Encode(), "", ""); code/100 != 2 {
			t.Fatal(code, text)
		}
	}
}

// checkFolder looks for the readings of fillFolder.
func checkFolder(t *testing.T, n *node, devices ...string) {
	t.Helper()
	for _, device := range devices {
		if a, err := ask(n.url, device, "level", "sum"); err != nil || a.Count != 290 || *a.Result != 290*(10+299)/2+290*0.25 {
			t.Errorf("%s has %+v: %v", n.exe, a, err)
		}
	}
}

// A node opens the data folder of each release. With -update, the test first adds the folder of
// MINITRUE_OLD, under the name of that file.
func TestDataOfEachRelease(t *testing.T) {
	t.Parallel()
	tar := func(args ...string) {
		if out, err := exec.Command(programtest.Find(t, "tar"), args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if *update {
		n := newNode(t, "--node-id=node", "--tcp-port=0", "--memtable-size=1MB")
		n.exe = lastRelease(t)
		n.start(t)
		fillFolder(t, n, "old")
		n.Kill(t)
		tar("-czSf", "testdata/releases/"+filepath.Base(n.exe)+".tar.gz", "-C", filepath.Dir(n.data), "data")
	}
	all, _ := filepath.Glob("testdata/releases/*.tar.gz")
	if len(all) == 0 {
		t.Fatal("there are no releases")
	}
	for _, release := range all {
		n := newNode(t)
		tar("-xzf", release, "-C", filepath.Dir(n.data))
		before, err := checked("--data-dir", n.data)
		n.start(t)
		checkFolder(t, n, "old")
		after, again := checked("--data-dir", n.data)
		converts := strings.Contains(release, "2026-11-26")
		if err != nil || again != nil || after != "The configuration is good.\n" ||
			strings.Contains(before, "To go back") != converts || strings.Contains(n.Output(), "to_go_back") != converts {
			t.Errorf("%s: before the start %q, %v; after it %q, %v", release, before, err, after, again)
		}
	}
}

// The last release reads the blocks, the deletes and the log of this one.
func TestGoingBack(t *testing.T) {
	t.Parallel()
	old, n := lastRelease(t), newNode(t)
	var devices []string
	for i, exe := range []string{old, n.exe, old, n.exe} {
		n.exe = exe
		n.start(t)
		checkFolder(t, n, devices...)
		devices = append(devices, fmt.Sprint("d", i))
		fillFolder(t, n, devices[i])
		n.Kill(t)
	}
}

func TestNewerFormatIsLeftAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, upgrade.File), []byte(`{"format":99,"release":"v9.0.0"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, "--data-dir", dir)
	n.launch(t)
	code := n.Wait(t)
	if files, _ := os.ReadDir(dir); code == 0 || len(files) != 1 || !strings.Contains(n.Output(), "Run v9.0.0 again") {
		t.Errorf("it ends with %d, and leaves %v", code, files)
	}
}
