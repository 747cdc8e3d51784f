package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// minio is MinIO behind a proxy that delays each request by 20 ms.
type minio struct {
	config string // the section archive
	dir    string // of the bucket
	away   atomic.Bool
}

func startMinIO(t testing.TB) *minio {
	root, server := t.TempDir(), &url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", ports.Next(t))}
	m := &minio{dir: root + "/old"}
	if err := os.Mkdir(m.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	proc.Start(t, "env", "MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CI_CD=on", programtest.Conda(t)+"/minio", "server", "--quiet",
		"--certs-dir", t.TempDir(), "--address", server.Host, root).UntilOK(t, server.String()+"/minio/health/cluster")
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.Transport, proxy.ErrorLog = &http.Transport{MaxIdleConnsPerHost: 100}, log.New(io.Discard, "", 0)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Sleep(20 * time.Millisecond); m.away.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	m.config = fmt.Sprintf(`archive: {every: 1s, bucket: {type: S3, config: {bucket: old, endpoint: "%s", insecure: true,
  region: us-east-1, access_key: minioadmin, secret_key: minioadmin}}}`, front.Listener.Addr())
	return m
}

// untilMoved waits until the nodes together have so many samples in the bucket. It calls meanwhile
// again and again.
func untilMoved(t *testing.T, nodes []*node, want float64, meanwhile func()) {
	t.Helper()
	proc.Until(t, "the samples are in the bucket", func() error {
		meanwhile()
		sum := 0.0
		for _, n := range nodes {
			requestAs(t, "POST", n.url+"/api/v1/admin/tsdb/flush", "", "")
			moved, _ := n.metric("minitrue_archive_samples")
			sum += moved
		}
		return check(sum == want, "%v of %v", sum, want)
	})
}

// oldAnswers returns the answers to questions that need statistics, samples, and the pace of a
// sensor that reports once an hour.
func oldAnswers(t *testing.T, n *node) (all []float64) {
	t.Helper()
	end := store.PeriodOf(fixture.Start).Max / 1000
	for _, query := range []string{"sum(sum_over_time(rain[30d] @ %d))", "sum(quantile_over_time(0.5, rain[2d] @ %d))", "sum(rain @ %d)"} {
		for _, at := range []int64{end + 600, end + 50_000} {
			v, err := scalar(n.url, fmt.Sprintf(query, at))
			if err != nil {
				t.Fatalf("%s: %v", query, err)
			}
			all = append(all, v)
		}
	}
	return all
}

// A cluster with a bucket answers like a node without one: while samples move, after a kill, a
// join, a delete and a correction, and after all disks are lost.
func TestClusterKeepsAnArchive(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const devices, hours = 40, 200
	s3, judge, start := startMinIO(t), startNode(t), store.PeriodOf(fixture.Start).Min+1800_000
	flags := []string{"--config", configFile(t, s3.config), "--bucket-after=7d"}
	nodes, seeds := startCluster(t, 3, flags...)
	both := func(path, body string) {
		for _, n := range []*node{judge, nodes[0]} {
			if code, text := requestAs(t, "POST", n.url+path, "", body); code >= 300 {
				t.Fatal(path, code, text)
			}
		}
	}
	same := func() {
		if got, want := oldAnswers(t, nodes[len(nodes)-1]), oldAnswers(t, judge); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	var lines strings.Builder
	for i := range int64(devices * hours) {
		fmt.Fprintf(&lines, "rain{device_id=\"%d\"} %d %d\n", i%devices, 1+i*i%97, start+i/devices*3600_000)
	}
	both("/api/v1/import/prometheus", lines.String())
	requestAs(t, "POST", nodes[1].url+"/api/v1/admin/tsdb/flush", "", "")
	proc.Until(t, "a pack is begun", func() error { _, err := os.Stat(s3.dir + "/packs"); return err })
	nodes[1].Kill(t)
	nodes[1].start(t)
	untilActive(t, nodes, 3)
	untilMoved(t, nodes, 3*devices*hours, same)

	fourth, _ := newMember(t, "n4", seeds, flags...)
	fourth.start(t)
	nodes = append(nodes, fourth)
	untilActive(t, nodes, 4)
	if copied, err := fourth.metric("minitrue_repair_samples_total"); err != nil || copied > 0 {
		t.Errorf("the new node has copied %v samples: %v", copied, err)
	}
	both("/correct", fmt.Sprintf(`{"metric_name":"rain","device_id":"2","start_time":%d,"end_time":%[1]d,"values":[[%[1]d,0]]}`, start/1000))
	both(`/api/v1/admin/tsdb/delete_series?match[]=rain{device_id=~"1.*"}`, "")
	untilMoved(t, nodes, 3*(devices-11)*hours, same)

	for _, n := range nodes {
		untilRenewed(t, n)
	}
	for _, n := range nodes {
		n.Kill(t)
	}
	nodes = []*node{startNode(t, flags...)}
	proc.Until(t, "the new node has read the bucket", func() error { _, err := ask(nodes[0].url, "3", "rain", "count"); return err })
	checkWithoutBucket(t, nodes[0], s3)
	proc.Until(t, "the bucket is back", func() error { _, err := scalar(nodes[0].url, "sum(changes(rain[50y]))"); return err })
	same()
}

// untilRenewed waits until the bucket knows which packs a node uses now.
func untilRenewed(t *testing.T, n *node) {
	var first int
	proc.Until(t, "a node has renewed its claim", func() error {
		var state struct{ Renewals int }
		text, _ := os.ReadFile(n.data + "/archive/state.json")
		err := json.Unmarshal(text, &state)
		first = cmp.Or(first, state.Renewals)
		return check(state.Renewals >= first+2, "not yet: %v", err)
	})
}

func checkWithoutBucket(t *testing.T, n *node, s3 *minio) {
	s3.away.Store(true)
	defer s3.away.Store(false)
	importLines(t, n, "wind 7")
	untilScalar(t, n.url, "sum_over_time(wind[5d])", func(v float64) bool { return v == 7 })
	code, text := requestAs(t, "GET", n.url+"/api/v1/query?query=changes(rain[50y])", "", "")
	if code != http.StatusServiceUnavailable || !strings.Contains(text, "are in the bucket") {
		t.Errorf("without the bucket: %d %s", code, text)
	}
}
