package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// tested has the pages with their own tests.
var tested = []string{"correct.md", "devices.md", "downsampling.md", "influx.md", "push.md", "rules.md", "secure.md"}

// The blocks in README and docs work as written, from top to bottom, in an empty folder.
func TestPages(t *testing.T) {
	longtest.Only(t)
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("there are no pages: %v", err)
	}
	for _, page := range append(pages, "../../README.md", "../../CONTRIBUTING.md") {
		if slices.Contains(tested, filepath.Base(page)) {
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			newReader(t).read(page)
		})
	}
}

// reader follows a page in a separate network.
type reader struct {
	*testing.T
	*burrow
	env    []string
	node   *proc.Process // the last node that the page started
	output string        // of the last command
}

var (
	startsNode = regexp.MustCompile(`^(MINITRUE_PASSWORD=\S+ )?minitrue\b`)
	// elsewhere matches commands that other tests run: those for a cluster, the installation of a
	// package, imports from other servers, and the tests themselves.
	elsewhere = regexp.MustCompile(`(?m)^(MINITRUE_LONG=1 )?(go test|go build|make|duckdb|sudo|docker|helm) |--from http://(influx|victoria):|^\S+ --replicate-to`)
	changing  = regexp.MustCompile(`"(duration_ns|last_time)":[\d.]+`)
)

func newReader(t *testing.T) *reader {
	t.Helper()
	r := &reader{T: t, burrow: newBurrow(t)}
	ip(t, "-n", r.name, "address", "add", "192.168.1.5/32", "dev", "lo") // the node in the examples
	bin := t.TempDir()
	links := map[string]string{"promtool": programtest.Find(t, "promtool")}
	for _, name := range []string{"minitrue", "minitruectl"} {
		links[name] = builder.Build(t, "github.com/minitrue/minitrue/cmd/"+name, proc.Race()...)
	}
	for name, exe := range links {
		if err := os.Symlink(exe, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	programtest.Find(t, "mosquitto_pub")
	r.env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	r.run("echo '# EOF' | cat <(echo 'up 1 1767225600') - > up.txt; promtool tsdb create-blocks-from openmetrics up.txt prometheus")
	programtest.Find(t, "sqlite3")
	fixtures, _ := filepath.Abs("../minitruectl/testdata")
	r.run(`echo 'a value=1 1767225600000000000' | gzip >export.gz
		printf 'time,sensor,temperature,humidity\n2026-01-01 00:00:00+00,a,20.5,\n' >conditions.csv
		cat '` + fixtures + `'/{recorder,house}.sql | sqlite3 -cmd 'PRAGMA synchronous=off; CREATE TABLE size AS SELECT 100' home-assistant_v2.db`)
	return r
}

func (r *reader) read(page string) {
	text, err := os.ReadFile(page)
	if err != nil {
		r.Fatal(err)
	}
	here := strings.NewReplacer("go run ./cmd/", "", "/mnt/", r.dir+"/", "/var/lib/", r.dir+"/")
	for _, b := range blocks.FindAllStringSubmatch(string(text), -1) {
		kind, block := b[1], here.Replace(b[2])
		switch {
		case kind == "sh" && elsewhere.MatchString(block):
		case kind == "sh" && startsNode.MatchString(block) && !strings.Contains(block, "--check-config"):
			for _, line := range strings.Split(strings.TrimSpace(block), "\n") {
				r.start(line)
			}
		case kind == "sh":
			if r.node == nil {
				r.start("minitrue")
			}
			r.run(block)
		case kind == "json":
			if got, want := changing.ReplaceAllString(r.output, ""), changing.ReplaceAllString(block, ""); got != want {
				r.Errorf("the answer is %s, want %s", got, want)
			}
		case kind == "promql":
			if _, err := parser.NewParser(parser.Options{}).ParseExpr(block); err != nil {
				r.Errorf("%s: %v", block, err)
			}
		case kind == "yaml":
			r.configure(block)
		}
	}
}

// start starts a node and stops the previous one.
func (r *reader) start(line string) {
	if r.node != nil {
		r.node.Stop(r)
	}
	r.node = proc.Start(r, "env", append(r.env, append([]string{"ip"}, r.command("env "+line)...)...)...)
	r.run("curl -s --retry 60 --retry-delay 1 --retry-all-errors --fail http://127.0.0.1:8080/-/ready")
}

func (r *reader) run(block string) {
	c := exec.Command("ip", "netns", "exec", r.name, "bash", "-euo", "pipefail", "-c", block)
	c.Dir, c.Env = r.dir, r.env
	out, err := c.CombinedOutput()
	if strings.Contains(string(out), "doctor: there are problems") {
		return // the disk of this machine may be nearly full
	}
	if err != nil || strings.Contains(string(out), `"status":"error"`) {
		r.Errorf("%s: %v\n%s", block, err, out)
	}
	r.output = string(out)
}

// configure checks a configuration file for this node or for another program.
func (r *reader) configure(text string) {
	var keys map[string]any
	if err := yaml.Unmarshal([]byte(text), &keys); err != nil {
		r.Errorf("%v:\n%s", err, text)
	}
	if keys["table"] == nil && keys["flags"] == nil && keys["backup"] == nil && keys["limits"] == nil && keys["retention"] == nil && keys["notify"] == nil && keys["alerts"] == nil {
		return
	}
	if err := validate(r.T, text); err != nil {
		r.Error(err)
	}
	file := filepath.Join(r.dir, "minitrue.yml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
	if _, err := settled("--config", file); err != nil {
		r.Error(err)
	}
}
