package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/browsertest"
)

// attacker is a page that attacks a node from another site, and lists the attacks that succeed.
const attacker = `<script>
const node = "%s", lines = []
const attempt = (name, done) => done.then(() => lines.push(name + " works"), () => lines.push(name + " fails"))
const socket = path => new Promise((yes, no) => {
  const s = new WebSocket(node.replace("http", "ws") + path, path === "/mqtt" ? ["mqtt"] : [])
  s.onopen = yes; s.onerror = no
})
Promise.all([
  fetch(node + "/write", {method: "POST", mode: "no-cors", body: "power,from=page value=1"}),
  fetch(node + "/api/v1/admin/tsdb/delete_series?match[]=power", {method: "POST", mode: "no-cors"}),
  attempt("read", fetch(node + "/api/v1/query?query=power")),
  attempt("ws", socket("/ws")), attempt("mqtt", socket("/mqtt")),
]).then(() => fetch("/result", {method: "POST", body: lines.sort().join(", ")}))
</script>`

// A real browser runs the attack of a page on a local node, and the attack changes nothing.
func TestChromiumCannotUseANode(t *testing.T) {
	programtest.Find(t, "chromium") // TestPagesCannotUseANode sends the same headers without it
	t.Parallel()
	n := startNode(t)
	if code, text := requestAs(t, "POST", n.url+"/write", "", "power,from=owner value=1"); code != 204 {
		t.Fatal(code, text)
	}
	result := make(chan string, 1)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/result" {
			text, _ := io.ReadAll(r.Body)
			result <- string(text)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, attacker, n.url)
	}))
	defer site.Close()
	browser := func(args ...string) *exec.Cmd {
		return browsertest.Command(t, append(args, "--host-resolver-rules=MAP evil.example 127.0.0.1")...)
	}
	port := func(address string) string {
		u, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		return u.Port()
	}
	// Stays open.
	visit := browser("--remote-debugging-port=0", "http://"+net.JoinHostPort("evil.example", port(site.URL)))
	if err := visit.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = visit.Process.Kill(), visit.Wait() }()
	select {
	case got := <-result:
		if got != "mqtt fails, read fails, ws fails" {
			t.Errorf("the page says: %s", got)
		}
	case <-time.After(2 * time.Minute):
		t.Fatal("the page does not end")
	}
	if got, err := scalar(n.url, "count(power)"); err != nil || got != 1 {
		t.Errorf("%v series after the page has written and deleted, %v", got, err)
	}
	rebound := "http://" + net.JoinHostPort("evil.example", port(n.url)) + "/api/v1/query?query=power"
	dump, got := browser("--dump-dom", rebound), &strings.Builder{}
	dump.Stdout = got
	if err := dump.Run(); err != nil || !strings.Contains(got.String(), "does not have the name") || strings.Contains(got.String(), "owner") {
		t.Errorf("by DNS rebinding the page reads %s, %v", got, err)
	}
}
