package packaging

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
)

// The command in the README installs the .deb. A reading survives an upgrade and the removal of the
// package, but not a purge.
func TestDebianPackage(t *testing.T) {
	longtest.Only(t)
	if os.Getuid() != 0 {
		t.Skip("it installs packages in a copy of the machine's files, which only root can make")
	}
	for _, name := range []string{"apt", "curl", "ip", "setpriv", "unshare"} {
		programtest.Find(t, name)
	}
	programs, packages := t.TempDir(), t.TempDir()
	run(t, "go", "build", "-ldflags", "-s -w", "-o", programs, "./cmd/minitrue", "./cmd/minitruectl")
	t.Setenv("PACKAGERS", "deb")
	older := t.TempDir() // with the node of the last release, if there is one
	run(t, "cp", programs+"/minitruectl", older)
	run(t, "cp", cmp.Or(os.Getenv("MINITRUE_OLD"), programs+"/minitrue"), older+"/minitrue")
	for version, from := range map[string]string{"v1.0.0": older, "v1.0.1": programs} {
		run(t, "docker/packaging/pack.sh", from, runtime.GOARCH, version, packages, programs)
	}
	files, err := filepath.Glob(packages + "/*.deb")
	if err != nil || len(files) != 2 {
		t.Fatalf("want 2 packages, there are %q: %v", files, err)
	}
	t.Setenv("INSTALL", installCommand(t))
	out := run(t, "unshare", append([]string{"--mount", "--net", "--pid", "--fork", "--kill-child",
		"sh", "-eu", "docker/packaging/testdata/apart.sh", t.TempDir(), "docker/packaging/testdata/life.sh"}, files...)...)
	if !strings.HasSuffix(out, "\ndone\n") {
		t.Errorf("it ended early:\n%s", out)
	}
}

// installCommand returns the command in the README that installs the package, for root.
func installCommand(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?m)^sudo (apt .*)$").FindSubmatch(text)
	if found == nil {
		t.Fatal("the README does not say how to install the package")
	}
	return string(found[1])
}

// run runs a command in the folder of the project.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	c := exec.Command(name, args...)
	c.Dir = "../.."
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}
