// Package programtest finds the programs of others that tests run, like Prometheus and Mosquitto. A
// test without its program is skipped. In CI it fails, because nothing may be left out there.
package programtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Find returns the path of a program, or skips the test.
func Find(t testing.TB, name string) string {
	t.Helper()
	exe, ok := Lookup(t, name)
	if !ok {
		t.Skipf("%s is not installed, and %s does not name it: .ci/run shows how to get it", name, variable(name))
	}
	return exe
}

// Lookup is Find, but lets the caller decide what to do without the program.
func Lookup(t testing.TB, name string) (exe string, ok bool) {
	t.Helper()
	candidates := []string{os.Getenv(variable(name))}
	if name != "prometheus" && name != "promtool" { // an installed one is often too old
		candidates = append(candidates, name, "/usr/sbin/"+name, "/usr/local/sbin/"+name)
	}
	for _, candidate := range candidates {
		if exe, err := exec.LookPath(candidate); err == nil {
			return exe, true
		}
	}
	missing(t, name)
	return "", false
}

// Modules returns the folder with the npm modules of a program, or skips the test. It needs
// Node.js, too.
func Modules(t testing.TB, name string) (folder string) {
	t.Helper()
	Find(t, "node")
	folder = os.Getenv(variable(name))
	if folder == "" {
		missing(t, name)
		t.Skipf("%s does not name a folder with the modules of %s: .ci/run installs them", variable(name), name)
	}
	return folder
}

// Conda returns the folder with Compose, Helm, Kubernetes and PyIceberg, or skips the test. Debian
// lacks them, so even CI may do without.
func Conda(t testing.TB) (folder string) {
	t.Helper()
	if folder = os.Getenv(variable("conda")); folder == "" {
		t.Skipf("%s names no folder with programs from conda-forge: .ci/run installs them", variable("conda"))
	}
	return folder
}

func missing(t testing.TB, name string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("%s is not installed, and CI leaves nothing out: install it, or name it by %s", name, variable(name))
	}
}

// variable is the environment variable that names the program, like MINITRUE_VICTORIAMETRICS.
func variable(name string) string {
	return "MINITRUE_" + strings.ToUpper(strings.NewReplacer("-", "", "_", "").Replace(name))
}
