package live

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk/series"
)

// startFeed serves a feed until the test ends.
func startFeed(t *testing.T, o Options) (feed *Feed, address string, stop func()) {
	t.Helper()
	feed = New(o)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { _ = feed.Run(ctx); close(ended) }()
	srv := httptest.NewServer(feed)
	stop = func() {
		cancel()
		select {
		case <-ended:
		case <-time.After(patience):
			t.Error("the feed does not end")
		}
	}
	t.Cleanup(func() { stop(); srv.Close() })
	return feed, srv.URL, stop
}

func listen(t *testing.T, feed *Feed, address, query string) *websocket.Conn {
	t.Helper()
	before := len(feed.current())
	c, _, err := websocket.Dial(context.Background(), address+"/ws?"+query, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.CloseNow() })
	poll(t, func() bool { return len(feed.current()) > before })
	return c
}

func hear(t *testing.T, c *websocket.Conn) (m map[string]any) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, text, err := c.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &m); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return m
}

func TestFeedStreams(t *testing.T) {
	feed, address, _ := startFeed(t, Options{})
	all := listen(t, feed, address, "")
	some := listen(t, feed, address, url.Values{"match[]": {`{device_id=~"d[23]"}`, `other`}}.Encode())
	two := listen(t, feed, address, url.Values{"selector": {`temp{device_id="d2",site=""}`}}.Encode())

	var b series.Batch
	for i, v := range []float64{21.5, math.NaN(), math.Inf(1), math.Inf(-1), math.Float64frombits(value.StaleNaN)} {
		add(&b, key("__name__", "temp", "device_id", "d"+string(rune('1'+i))), clock+int64(i))
		b.Samples[i].V = v
	}
	add(&b, key("__name__", "odd", "ü\"", "\n<"), clock)
	add(&b, key("__name__", "bad"), clock)
	b.Reject(6, "x", context.Canceled)
	feed.Offer(&b)
	clear(b.Series[0].Key) // the batch is the caller's again

	msg := func(device string, off float64, v any) map[string]any {
		return map[string]any{"metric_name": "temp", "device_id": device, "timestamp": float64(clock) + off, "value": v,
			"labels": map[string]any{"__name__": "temp", "device_id": device}}
	}
	stale := msg("d5", 4, "NaN")
	stale["stale"] = true
	odd := map[string]any{"metric_name": "odd", "timestamp": float64(clock), "value": float64(clock), "labels": map[string]any{"__name__": "odd", "ü\"": "\n<"}}
	want := []map[string]any{msg("d1", 0, 21.5), msg("d2", 1, "NaN"), msg("d3", 2, "+Inf"), msg("d4", 3, "-Inf"), stale, odd}
	for _, r := range []struct {
		c    *websocket.Conn
		want []map[string]any
	}{{all, want}, {some, want[1:3]}, {two, want[1:2]}} {
		for _, w := range r.want {
			if got := hear(t, r.c); !reflect.DeepEqual(got, w) {
				t.Errorf("got  %v\nwant %v", got, w)
			}
		}
	}
}

// A reader that asks for it gets many samples in one message, and each once.
func TestFeedGathersSamples(t *testing.T) {
	feed, address, _ := startFeed(t, Options{})
	c := listen(t, feed, address, "every=10ms")
	var b series.Batch
	times := make([]int64, 2000) // more than one array takes
	for i := range times {
		times[i] = clock + int64(i)
	}
	add(&b, key("__name__", "m", "device_id", "d"), times...)
	feed.Offer(&b)
	next, messages := clock, 0
	for ; next < clock+int64(len(times)); messages++ {
		_, text, err := c.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var all []struct{ Timestamp int64 }
		if err := json.Unmarshal(text, &all); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		for _, s := range all {
			if s.Timestamp != next {
				t.Fatalf("the sample of %d came, want that of %d", s.Timestamp, next)
			}
			next++
		}
	}
	if messages < 2 || messages > 1000 {
		t.Errorf("%d messages", messages)
	}
	// The feed counts samples after it has sent them.
	poll(t, func() bool { return testutil.ToFloat64(feed.sent) == 2000 })
}

// A slow reader loses samples and is told how many. Writes never wait for it.
func TestFeedDropsForSlowReaders(t *testing.T) {
	feed, address, _ := startFeed(t, Options{Queue: 4})
	c := listen(t, feed, address, "")
	var b series.Batch
	add(&b, key("__name__", "m", "pad", strings.Repeat("x", 5000)), make([]int64, 20_000)...)
	feed.Offer(&b)
	got, lost := 0, 0.0
	for float64(got)+lost < 20_000 {
		m := hear(t, c)
		if n, ok := m["dropped"]; ok {
			lost += n.(float64)
			continue
		}
		got++
	}
	if lost == 0 || testutil.ToFloat64(feed.dropped) != lost {
		t.Errorf("%v lost, %v counted", lost, testutil.ToFloat64(feed.dropped))
	}
}

func TestFeedRefuses(t *testing.T) {
	feed, address, stop := startFeed(t, Options{MaxReaders: 1})
	get := func(query string) int {
		t.Helper()
		res, err := http.Get(address + "/ws?" + query)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		return res.StatusCode
	}
	for _, bad := range []string{`{`, `{a=~"` + strings.Repeat("(a|b)?", 20_000) + `"}`} {
		if code := get(url.Values{"match[]": {bad}}.Encode()); code != 400 {
			t.Errorf("a bad selector: %d", code)
		}
	}
	for _, bad := range []string{"5", "-1s", "1h", "often"} {
		if code := get("every=" + bad); code != 400 {
			t.Errorf("every=%s: %d", bad, code)
		}
	}
	if code := get(""); code != 426 {
		t.Errorf("no upgrade: %d", code)
	}
	c := listen(t, feed, address, "")
	if code := get(""); code != 503 {
		t.Errorf("too many readers: %d", code)
	}
	req, _ := http.NewRequest("GET", address, nil)
	req.Header.Set("Origin", "http://elsewhere.example")
	_ = c.CloseNow()
	poll(t, func() bool { return len(feed.current()) == 0 })
	_, res, err := websocket.Dial(context.Background(), address, &websocket.DialOptions{HTTPHeader: req.Header})
	if err == nil || res.StatusCode != 403 {
		t.Errorf("another origin: %v", err)
	}
	c = listen(t, feed, address, "")
	go stop()
	if _, _, err := c.Read(context.Background()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("at shutdown: %v", err)
	}
	poll(t, func() bool { return get("") == 503 })
}

// A reader that disconnects, or sends too much, is removed.
func TestFeedLetsReadersGo(t *testing.T) {
	feed, address, _ := startFeed(t, Options{PingEvery: time.Millisecond})
	c := listen(t, feed, address, "")
	ctx := c.CloseRead(context.Background()) // answers pings
	for _, n := range []int{5, 5000} {
		err := c.Write(context.Background(), websocket.MessageText, make([]byte, n))
		if err != nil && n == 5 { // the feed may hang up before it has the long one
			t.Fatal(err)
		}
	}
	<-ctx.Done()
	poll(t, func() bool { return len(feed.current()) == 0 })
	c = listen(t, feed, address, "")
	_ = c.CloseNow()
	poll(t, func() bool { return len(feed.current()) == 0 })
}
