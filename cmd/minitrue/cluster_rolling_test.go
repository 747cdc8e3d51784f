package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
)

// balancer forwards requests to one node. It works like a load balancer that takes a node out
// before its restart.
type balancer struct {
	mu    sync.RWMutex // guards to; read-locked from choosing a node until the node has the request
	to    *url.URL
	proxy httputil.ReverseProxy
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.RLock()
	arrived := sync.OnceFunc(b.mu.RUnlock)
	defer arrived()
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { arrived() }}
	b.proxy.ServeHTTP(w, r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
}

// newBalancer returns a balancer and its address.
func newBalancer(t *testing.T) (b *balancer, address string) {
	b = &balancer{}
	b.proxy.Rewrite = func(r *httputil.ProxyRequest) { r.SetURL(b.to) }
	s := httptest.NewServer(b)
	t.Cleanup(s.Close)
	return b, s.URL
}

// send forwards all further requests to the given node. Earlier requests have arrived at the old
// node: one on an idle connection would be lost when that node ends.
func (b *balancer) send(t *testing.T, n *node) {
	t.Helper()
	to, err := url.Parse(n.url)
	if err != nil {
		t.Fatal(err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.to = to
}

// askAll sends queries until ctx ends. None of them may fail.
func askAll(ctx context.Context, t *testing.T, address, device string) {
	answers := 0
	for ctx.Err() == nil {
		for _, q := range []string{
			"/api/v1/query?query=" + url.QueryEscape(`sum(count_over_time(sequence[2h]))`),
			"/api/v1/query?query=" + url.QueryEscape(`count_over_time(sequence{device_id="`+device+`"}[2h])`),
			"/api/v1/labels",
			"/api/v1/label/device_id/values",
		} {
			if _, err := fetch(address + q); err != nil {
				t.Errorf("a query failed: %v", err)
			}
			answers++
		}
		// The device may be new.
		if _, err := ask(address, device, "sequence", "avg"); err != nil && answers > 100 {
			t.Errorf("POST /query failed: %v", err)
		}
		time.Sleep(20 * time.Millisecond) // leave CPU time for the writers
	}
	if answers == 0 {
		t.Error("nobody asked")
	}
}

// All three nodes are restarted one after the other, three times, under load. No query or write
// fails, and no acknowledged sample is missing.
func TestClusterRollingRestart(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	nodes, _ := startCluster(t, 3)
	b, address := newBalancer(t)
	b.send(t, nodes[0])
	tr := startTraffic(t, nodes, 5_000, 20*time.Millisecond, address)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	tr.wg.Go(func() { askAll(ctx, t, address, tr.writers[0].device) })
	for i := range 3 * len(nodes) {
		n := nodes[i%len(nodes)]
		b.send(t, nodes[(i+1)%len(nodes)])
		if code := n.Stop(t); code != 0 {
			t.Errorf("%s ended with %d", n.url, code)
		}
		n.start(t)
		untilActive(t, nodes, 3)
	}
	stop()
	tr.check(t, nodes)
	if n := tr.load.report.Retries; n != 0 {
		t.Errorf("%d writes were refused", n)
	}
	untilEqual(t, nodes)
}

// Three nodes of the last release are upgraded one after the other under load. The releases work
// together: no query or write fails, and no acknowledged sample is missing.
func TestClusterRollingUpgrade(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	old := lastRelease(t)
	var nodes []*node
	var seeds []string
	for i := range 3 {
		n, gossip := newMember(t, fmt.Sprintf("n%d", i+1), seeds)
		exe := n.exe
		n.exe = old
		n.start(t)
		n.exe = exe
		nodes, seeds = append(nodes, n), append(seeds, gossip)
	}
	untilActive(t, nodes, 3)
	b, address := newBalancer(t)
	b.send(t, nodes[0])
	tr := startTraffic(t, nodes, 2_000, 50*time.Millisecond, address)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	tr.wg.Go(func() { askAll(ctx, t, address, tr.writers[0].device) })
	for i, n := range nodes {
		b.send(t, nodes[(i+1)%len(nodes)])
		if code := n.Stop(t); code != 0 {
			t.Errorf("%s ended with %d", n.url, code)
		}
		n.start(t)
		untilActive(t, nodes, 3)
	}
	stop()
	tr.check(t, nodes)
	if n := tr.load.report.Retries; n != 0 {
		t.Errorf("%d writes were refused", n)
	}
	untilEqual(t, nodes)
}
