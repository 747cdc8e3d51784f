package main

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/proc"
	"github.com/minitrue/minitrue/cmd/internal/promdata"
)

var (
	builder proc.Builder // builds the programs that the tests run
	ports   proc.Ports
)

// asCommand makes the test's own executable behave like minitruectl.
const asCommand = "MINITRUECTL_TEST_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
		return
	}
	code := m.Run()
	if err := builder.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// startNode starts a real node. It returns its URL and its data folder.
func startNode(t testing.TB) (p *proc.Process, url, data string) {
	t.Helper()
	exe := builder.Build(t, "github.com/minitrue/minitrue/cmd/minitrue", proc.Race()...)
	data = filepath.Join(t.TempDir(), "data")
	port := ports.Next(t)
	url = fmt.Sprintf("http://127.0.0.1:%d", port)
	p = proc.Start(t, exe, "--port", strconv.Itoa(port), "--mqtt-listen", fmt.Sprintf("127.0.0.1:%d", ports.Next(t)), "--data-dir", data)
	p.UntilOK(t, url+"/-/ready")
	return p, url, data
}

// must runs minitruectl and fails the test on an error.
func must(t testing.TB, args ...string) string {
	t.Helper()
	out, err := run(t, args...)
	if err != nil {
		t.Fatalf("minitruectl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// held returns all data of a server. Histograms have a form in which equal ones can be compared.
func held(t *testing.T, url string) (all []flow.Run) {
	t.Helper()
	s, err := serverOf(url, http.DefaultTransport)
	if err != nil {
		t.Fatal(err)
	}
	q := fetch.Query{MinTime: 0, MaxTime: 1 << 50, Matchers: []*labels.Matcher{labels.MustNewMatcher(labels.MatchNotEqual, "__name__", "")}}
	if err := s.Samples(t.Context(), q, collect(&all)); err != nil {
		t.Fatal(err)
	}
	return all
}

func collect(all *[]flow.Run) func(*flow.Run) error {
	return func(r *flow.Run) error {
		c := flow.Run{Labels: r.Labels, Floats: append([]series.Sample(nil), r.Floats...)}
		for _, h := range r.Histograms {
			if h.Int != nil && value.IsStaleNaN(h.Int.Sum) {
				// Chunks keep nothing else of a stale marker.
				h.Int = &histogram.Histogram{Sum: h.Int.Sum}
			}
			if h.Int != nil {
				h.Int = h.Int.Copy().Compact(0)
				h.Int.CounterResetHint = 0
			} else {
				h.Float = h.Float.Copy().Compact(0)
				h.Float.CounterResetHint = 0
			}
			c.Histograms = append(c.Histograms, h)
		}
		*all = append(*all, c)
		return nil
	}
}

// recent returns runs whose times are valid for a node and for Prometheus.
func recent(runs []flow.Run, rng *rand.Rand) []flow.Run {
	for i := range runs {
		at := int64(fixture.Start)
		for j := range runs[i].Floats {
			at += 1 + rng.Int64N(100_000)
			runs[i].Floats[j].T = at
		}
		for j := range runs[i].Histograms {
			at += 1 + rng.Int64N(100_000)
			runs[i].Histograms[j].T = at
		}
	}
	return runs
}

func writeFile(t *testing.T, name string, runs []flow.Run) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "samples."+name)
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	w, err := format.NewWriter(name, f)
	if err != nil {
		t.Fatal(err)
	}
	for i := range runs {
		if err := w.Write(&runs[i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// Data goes through a real node and every format, from the node and from its folder, and back into
// another node. All bits stay the same.
func TestExportAndImportAreTheIdentity(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(4, 2))
	want := recent(fixture.Runs(rng, 40, fixture.Shape{Histograms: true, Payloads: true, Names: true}), rng)
	node, url, data := startNode(t)
	must(t, "import", "jsonl", writeFile(t, "jsonl", want), "--url", url)
	var normal []flow.Run
	for i := range want {
		if err := collect(&normal)(&want[i]); err != nil {
			t.Fatal(err)
		}
	}
	if d := fixture.Diff(normal, held(t, url)); d != "" {
		t.Fatal(d)
	}
	files := map[string]string{}
	for _, name := range format.Formats {
		files[name] = filepath.Join(t.TempDir(), "all."+name)
		must(t, "export", "--url", url, "--format", name, "--output", files[name])
	}
	if out := must(t, "verify", "--data-dir", data); !strings.Contains(out, "every checksum") {
		t.Errorf("of a node that runs: %s", out)
	}
	if code := node.Stop(t); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	for _, name := range format.Formats {
		t.Run(name, func(t *testing.T) {
			offline := filepath.Join(t.TempDir(), "offline")
			must(t, "export", "--data-dir", data, "--format", name, "--output", offline)
			// Jsonl: the server decides where a run ends.
			if name != "parquet" && name != "jsonl" && read(t, offline) != read(t, files[name]) {
				t.Error("the folder and the node give different files")
			}
			_, other, _ := startNode(t)
			must(t, "import", name, files[name], "--url", other, "--state", filepath.Join(t.TempDir(), "state"))
			if d := fixture.Diff(carried(name, normal), held(t, other)); d != "" {
				t.Fatal(d)
			}
		})
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// carried returns the parts of the data that a format can hold.
func carried(name string, runs []flow.Run) (all []flow.Run) {
	for _, r := range runs {
		if name != "jsonl" {
			r.Histograms = nil
		}
		if name == "openmetrics" {
			var kept []series.Sample
			for _, s := range r.Floats {
				switch {
				case value.IsStaleNaN(s.V):
				case s.V != s.V:
					kept = append(kept, series.Sample{T: s.T, V: math.NaN()})
				default:
					kept = append(kept, s)
				}
			}
			r.Floats = kept
		}
		all = append(all, r)
	}
	return all
}

// promtool creates blocks from our OpenMetrics text. A Prometheus opens them and scrapes itself.
// Its data is then imported into a node, once from its folder and once by remote_read. Every sample
// is the same.
func TestPrometheus(t *testing.T) {
	t.Parallel()
	promtool := programtest.Find(t, "promtool")
	dir := filepath.Join(t.TempDir(), "prometheus")
	var old []flow.Run
	for i := range fixture.Series - 1 {
		r := flow.Run{Labels: fixture.Labels(i)}
		for n := range 300 {
			r.Floats = append(r.Floats, series.Sample{T: time.Now().Add(-24*time.Hour).UnixMilli()/1000*1000 + int64(n)*61_007, V: fixture.Value(i, n)})
		}
		old = append(old, r)
	}
	if out, err := exec.Command(promtool, "tsdb", "create-blocks-from", "openmetrics", writeFile(t, "openmetrics", old), dir).CombinedOutput(); err != nil {
		t.Fatalf("promtool: %v\n%s", err, out)
	}
	p, url := startPrometheus(t, dir, "global: {scrape_interval: 200ms, scrape_timeout: 200ms, scrape_native_histograms: true}\nstorage: {tsdb: {out_of_order_time_window: 1h}}\nscrape_configs:\n- {job_name: self, static_configs: [{targets: [SELF]}]}\n")
	scrapes(t, url)
	for _, some := range []struct {
		name string
		ago  time.Duration
	}{{"gone", 5 * time.Minute}, {"late", 5 * time.Minute}, {"late", 20 * time.Minute}} { // the last comes out of order
		r := flow.Run{Labels: labels.FromStrings("__name__", some.name)}
		for n := range int64(10) {
			at := time.Now().Add(-some.ago).Unix()*1000 + n*1000
			r.Floats = append(r.Floats, series.Sample{T: at, V: float64(at)})
		}
		must(t, "import", "openmetrics", writeFile(t, "openmetrics", []flow.Run{r}), "--url", url)
	}
	resp, err := http.Post(url+"/api/v1/admin/tsdb/delete_series?match[]=gone", "", nil)
	if err != nil || resp.StatusCode != http.StatusNoContent {
		t.Fatalf("delete a series: %v, %v", resp, err)
	}
	resp.Body.Close()
	if _, err := run(t, "import", "prometheus", "--dir", dir); err == nil || !strings.Contains(err.Error(), "stop it") {
		t.Errorf("the folder of a running server: %v", err)
	}
	p.Stop(t)
	var want []flow.Run
	src := promdata.Source{Dir: dir, MinTime: 0, MaxTime: 1 << 50, Matchers: []*labels.Matcher{labels.MustNewMatcher(labels.MatchNotEqual, "__name__", "")}}
	if err := src.Read(t.Context(), 0, collect(&want), func(int64) error { return nil }); err != nil {
		t.Fatal(err)
	}
	floats, histograms := count(want)
	t.Logf("%d samples, %d native histograms", floats, histograms)
	if floats <= len(old)*300 || histograms == 0 {
		t.Error("want some of both, of blocks and of the log")
	}
	deleted, _ := count(only(want, "gone"))
	if n, _ := count(only(want, "late")); deleted > 0 || n != 20 {
		t.Errorf("%d samples of a deleted series, and %d of 20 of one that got some out of order", deleted, n)
	}
	if d := fixture.Diff(old, only(want, "temperature")); d != "" {
		t.Errorf("promtool has made other samples of the text: %s", d)
	}

	_, node, _ := startNode(t)
	must(t, "import", "prometheus", "--dir", dir, "--url", node, "--state", filepath.Join(t.TempDir(), "state"), "--window", "2h")
	if d := fixture.Diff(want, held(t, node)); d != "" {
		t.Errorf("by the folder: %s", d)
	}
	_, url = startPrometheus(t, dir, "{}")
	_, other, _ := startNode(t)
	must(t, "import", "remote-read", "--from", url, "--url", other, "--start", time.Now().Add(-48*time.Hour).Format(time.RFC3339))
	if d := fixture.Diff(want, held(t, other)); d != "" {
		t.Errorf("by remote_read: %s", d)
	}
}

// startPrometheus starts a Prometheus server on a data folder. SELF in its configuration stands for
// its own address.
func startPrometheus(t *testing.T, dir, config string) (p *proc.Process, url string) {
	t.Helper()
	exe := programtest.Find(t, "prometheus")
	addr := fmt.Sprintf("127.0.0.1:%d", ports.Next(t))
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(config, "SELF", addr)), 0o644); err != nil {
		t.Fatal(err)
	}
	p = proc.Start(t, exe, "--config.file="+file, "--storage.tsdb.path="+dir, "--web.listen-address="+addr,
		"--web.enable-remote-write-receiver", "--web.enable-admin-api")
	p.UntilOK(t, "http://"+addr+"/-/ready")
	return p, "http://" + addr
}

// scrapes waits until the server has scraped itself several times.
func scrapes(t *testing.T, url string) {
	t.Helper()
	proc.Until(t, "it has scraped itself", func() error {
		resp, err := http.Get(url + "/api/v1/query?query=" + "count_over_time(up[1m])%3E5")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var b bytes.Buffer
		if _, err := b.ReadFrom(resp.Body); err != nil || !strings.Contains(b.String(), `"value"`) {
			return fmt.Errorf("%s: %w", b.String(), err)
		}
		return nil
	})
}

func count(runs []flow.Run) (floats, histograms int) {
	for _, r := range runs {
		floats, histograms = floats+len(r.Floats), histograms+len(r.Histograms)
	}
	return floats, histograms
}

func only(runs []flow.Run, name string) (some []flow.Run) {
	for _, r := range runs {
		if r.Labels.Get("__name__") == name {
			some = append(some, r)
		}
	}
	return some
}
