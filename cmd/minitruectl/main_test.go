package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

// run runs minitruectl and returns what it printed.
func run(t testing.TB, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(&out)
	root.SetErr(io.Discard)
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

// wants fails the test if a part is missing in the text.
func wants(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("no %q in:\n%s", p, text)
		}
	}
}

func TestEveryCommandHasHelp(t *testing.T) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Short == "" {
			t.Errorf("%s has no short help", c.CommandPath())
		}
		switch top := strings.Fields(c.CommandPath() + " -")[1]; top {
		case "verify", "backup", "restore", "import", "export":
			if c.Runnable() && !strings.Contains(c.Example, c.CommandPath()) {
				t.Errorf("%s has no example", c.CommandPath())
			}
		}
		for _, child := range c.Commands() {
			walk(child)
		}
	}
	walk(newRoot())
}

func TestBadFlags(t *testing.T) {
	for _, args := range [][]string{
		{"simulate", "--qos", "3"},
		{"simulate", "--rate", "0"},
		{"simulate", "--rate", "1", "--interval", "1s"},
		{"simulate", "--password-file", filepath.Join(t.TempDir(), "none")},
		{"wal", "dump"},
		{"wal", "dump", filepath.Join(t.TempDir(), "none")},
		{"wal", "dump", t.TempDir()},
		{"block", "inspect", t.TempDir()},
		{"health", "--url", "http://"},
		{"verify", "--data-dir", t.TempDir()},
		{"backup", "--data-dir", t.TempDir(), "--to", t.TempDir()},
		{"backup", "--data-dir", t.TempDir()},
		{"backup", "--to", "s3://bucket"},
		{"backup", "list", "--from", t.TempDir(), "--config", filepath.Join(t.TempDir(), "none")},
		{"backup", "prune", "--from", t.TempDir()},
		{"backup", "verify", "--from", t.TempDir(), "--at", "noon"},
		{"restore", "--from", t.TempDir(), "--data-dir", filepath.Join(t.TempDir(), "x")},
		{"import", "prometheus"},
		{"import", "prometheus", "--dir", filepath.Join(t.TempDir(), "none")},
		{"import", "remote-read", "--from", "http://127.0.0.1:1"},
		{"import", "remote-read", "--from", "http://127.0.0.1:1", "--start", "0", "--window", "1s"},
		{"import", "csv", filepath.Join(t.TempDir(), "none")},
		{"import", "csv", "--delimiter", ",,", os.DevNull},
		{"import", "csv", "--label", "x", os.DevNull},
		{"import", "csv", "--state", "x", os.DevNull},
		{"import", "csv", "--time-zone", "Atlantis", os.DevNull},
		{"import", "jsonl", "--connections", "0", os.DevNull},
		{"import", "jsonl", "--protocol", "3.0", os.DevNull},
		{"import", "parquet", os.DevNull},
		{"import", "openmetrics", os.DevNull}, // without # EOF
		{"export", "--format", "xml"},
		{"export", "--match", "{"},
		{"export", "--start", "noon"},
		{"export", "--start", "5", "--end", "4"},
		{"export", "--data-dir", t.TempDir()},
		{"export", "--data-dir", t.TempDir(), "--url", "http://127.0.0.1:1"},
		{"export", "--url", "http://127.0.0.1:1"},
		{"nothing"},
	} {
		if out, err := run(t, args...); err == nil {
			t.Errorf("%q was accepted: %s", args, out)
		}
	}
}

func TestHealth(t *testing.T) {
	var asked atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/-/ready" || asked.Add(1) < 3 {
			http.Error(w, "replaying", http.StatusServiceUnavailable)
		}
	}))
	defer s.Close()
	if _, err := run(t, "health", "--url", s.URL); err == nil || !strings.Contains(err.Error(), "replaying") {
		t.Errorf("error %v", err)
	}
	if out, err := run(t, "health", "--url", s.URL, "--wait", "1m"); err != nil || out != "ready\n" {
		t.Errorf("%q, %v", out, err)
	}
}

func TestSimulateStops(t *testing.T) {
	root := newRoot()
	root.SetArgs([]string{"simulate", "--broker", "tcp://127.0.0.1:1", "--duration", "1ms"})
	var out bytes.Buffer
	root.SetOut(&out)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := root.ExecuteContext(ctx); err != nil || out.String() != "published 0 messages, dropped 0\n" {
		t.Fatalf("%q, %v", out.String(), err)
	}
}

// exists fails the test if there is no file at path.
func exists(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
}
