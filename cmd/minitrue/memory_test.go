package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

const smallMemory = 256 << 20

// checkMemory fails when a node has ever held more than --memory=256MB.
func checkMemory(t *testing.T, n *node, when string) {
	t.Helper()
	m, err := bench.Process{PID: n.PID()}.Memory()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: %d MiB of memory at its highest", when, m.Peak>>20)
	if len(proc.Race()) == 0 && m.Peak > smallMemory {
		t.Errorf("%s: %d MiB of memory at its highest, and --memory is %d MiB", when, m.Peak>>20, smallMemory>>20)
	}
}

// importLines sends lines in Prometheus's text format, and returns the answer.
func importLines(t testing.TB, n *node, lines string) (code int, answer string) {
	t.Helper()
	resp, err := http.Post(n.url+"/api/v1/import/prometheus", "text/plain", strings.NewReader(lines))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// Queries that want more memory than there is are refused or ended. Others are answered meanwhile.
func TestMemoryOfQueries(t *testing.T) {
	t.Parallel()
	n := startNode(t, "--memory=256MB", "--query-timeout=15m") // with the race detector, the queue takes minutes
	now := time.Now().Unix()
	var lines strings.Builder
	for i := range 300 {
		for k := range int64(20) {
			fmt.Fprintf(&lines, "a{i=\"%d\"} %d %d\n", i, int64(i)*1000+k, (now-k*60)*1000)
		}
	}
	if code, answer := importLines(t, n, lines.String()); code != http.StatusNoContent {
		t.Fatal(code, answer)
	}
	nested := "a"
	for range 20 {
		nested = `label_replace(` + nested + `,"i","$1$1","i","(.*)")`
	}
	over := func(query string, steps int64) url.Values {
		return url.Values{"query": {query}, "start": {strconv.FormatInt(now-steps, 10)}, "end": {strconv.FormatInt(now, 10)}, "step": {"1"}}
	}
	for _, a := range []struct {
		name, path string
		form       url.Values
		must       int // the answer to each; 0: 200, 422 or 503
	}{
		{"a subquery", "query", url.Values{"query": {"max_over_time(vector(1)[50d:1s])"}}, 422},
		{"subqueries that fit one by one", "query", url.Values{"query": {"max_over_time(vector(1)[20d:1s])"}}, 0},
		{"nested label_replace", "query", url.Values{"query": {nested}}, 422},
		{"count_values", "query_range", over(`count_values("v", a + time())`, 1000), 0},
		{"points", "query_range", over("stddev_over_time(a[1h]) + stdvar_over_time(a[1h])", 10_000), 0},
	} {
		var clients sync.WaitGroup
		for range 24 {
			clients.Go(func() {
				resp, err := http.PostForm(n.url+"/api/v1/"+a.path, a.form)
				if err != nil {
					t.Errorf("%s: %v", a.name, err)
					return
				}
				defer resp.Body.Close()
				b, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
				if c := resp.StatusCode; a.must != 0 && c != a.must || c != 200 && c != 422 && c != 503 {
					t.Errorf("%s: %s %s", a.name, resp.Status, b)
				}
			})
		}
		for range 20 {
			if got, err := instant(n.url, "count(a)", time.Unix(now, 0)); err != nil || len(got) != 1 {
				t.Errorf("%s: another client gets %v, %v", a.name, got, err)
			}
		}
		clients.Wait()
		checkMemory(t, n, a.name)
	}
	// The clients have left in the middle of their answers. The node notices that a moment later.
	proc.Until(t, "the queries have given their memory back", func() error {
		text, err := fetch(n.url + "/metrics")
		return check(strings.Contains(string(text), `minitrue_memory_used_bytes{part="queries"} 0`), "they have not: %v", err)
	})
	text, err := fetch(n.url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`minitrue_memory_budget_bytes{part="all"} 2.68435456e+08`, `minitrue_memory_used_bytes{part="queries"} 0`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("metrics lack %s", want)
		}
	}
}

// Long labels cannot take the memory, neither when they come nor at the next start: new series are
// refused with the reason, and those that exist go on.
func TestMemoryOfLabels(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := startNode(t, "--memory=256MB")
	now := time.Now().UnixMilli()
	lines := func(from, to int) string {
		var b strings.Builder
		for i := from; i < to; i++ {
			fmt.Fprintf(&b, "a{x=\"%s%d\"} 1 %d\n", strings.Repeat("x", 16_000), i, now)
		}
		return b.String()
	}
	refused := 0
	for i := range 30 {
		code, answer := importLines(t, n, lines(i*1000, i*1000+1000))
		if code == http.StatusNoContent {
			continue
		}
		if refused++; code != http.StatusBadRequest || !strings.Contains(answer, "use fewer or shorter labels, or raise --memory") {
			t.Fatalf("%d %.200s … %.200s", code, answer, answer[max(0, len(answer)-200):])
		}
	}
	if refused == 0 {
		t.Error("480 MB of labels were taken")
	}
	checkMemory(t, n, "long labels")
	for range 2 {
		now++
		if code, answer := importLines(t, n, lines(0, 10)); code != http.StatusNoContent {
			t.Errorf("series that exist: %d %.200s", code, answer)
		}
		n.Kill(t)
		n.start(t)
		checkMemory(t, n, "a start with long labels")
	}
}
