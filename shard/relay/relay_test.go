package relay

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/minitrue/minitrue/shard/relay/relaytest"
)

// A message goes to the nodes with a subscriber for it, and to no other.
func TestSend(t *testing.T) {
	net := relaytest.New("1", "2", "3")
	one, b1, _ := start(t, net, "1", Options{})
	two, b2, _ := start(t, net, "2", Options{})
	three, b3, _ := start(t, net, "3", Options{})
	met(t, one, two, three)
	send(one, Message{Topic: "x/1", Kept: true}, "nobody")
	two.Listen("a", []string{"x/+", "$SYS/#"})
	knows(t, one, true)
	knows(t, three, true)
	for i := range 3 {
		send(one, Message{Topic: "x/1"}, fmt.Sprint(i))
	}
	send(one, Message{Topic: "y"}, "nobody")
	b2.until(t, "x/1=0", "x/1=1", "x/1=2")
	two.Listen("b", []string{"x/+"})
	two.Leave("a", []string{"x/+"})
	send(one, Message{Topic: "x/1"}, "3")
	b2.until(t, "x/1=0", "x/1=1", "x/1=2", "x/1=3")
	two.Leave("b", []string{"x/+"})
	knows(t, one, false)
	before := net.Sent("2")
	send(one, Message{Topic: "x/1"}, "nobody")
	one.Drain(t.Context())
	if n := net.Sent("2") - before; n > 0 {
		t.Errorf("a node without subscribers got %d bytes", n)
	}
	b1.until(t)
	b3.until(t)
}

// When a subscription is acknowledged, every node knows it.
func TestListenWaits(t *testing.T) {
	net := relaytest.New("1", "2")
	one, _, _ := start(t, net, "1", Options{})
	two, b2, _ := start(t, net, "2", Options{})
	met(t, one, two)
	var want []string
	for i := range 100 {
		topic := fmt.Sprint("x/", i)
		two.Listen("a", []string{topic})
		send(one, Message{Topic: topic}, "")
		want = append(want, topic+"=")
	}
	b2.until(t, want...)
}

// One member of a shared subscription gets a message, on whatever nodes the others are.
func TestSharedSubscriptions(t *testing.T) {
	net := relaytest.New("1", "2", "3")
	one, _, _ := start(t, net, "1", Options{})
	two, b2, _ := start(t, net, "2", Options{})
	three, b3, _ := start(t, net, "3", Options{})
	met(t, one, two, three)
	const group = "$share/g/x"
	two.Listen("a", []string{group})
	three.Listen("b", []string{group, "x"})
	const n = 50
	for range n {
		send(one, Message{Topic: "x"}, "")
	}
	eventually(t, func() string {
		b2.mu.Lock()
		defer b2.mu.Unlock()
		b3.mu.Lock()
		defer b3.mu.Unlock()
		here, there := 0, 0
		for _, m := range b2.got {
			if m == "x= "+group {
				here++
			}
		}
		for _, m := range b3.got {
			if m == "x= "+group {
				there++
			}
		}
		if here+there != n || len(b3.got) != n || here == 0 || there == 0 {
			return fmt.Sprintf("of %d messages the group has %d on one node and %d on another, and a subscriber of its own %d", n, here, there, len(b3.got))
		}
		return ""
	})
	b3.set(func() { b3.got = nil })
	one.Listen("c", []string{group}) // it is nearer
	send(one, Message{Topic: "x"}, "near")
	b3.until(t, "x=near")
}

// A node that is away gets what somebody relies on when it is back, as far as there is room, and
// the sender does not wait.
func TestNodeThatIsAway(t *testing.T) {
	net := relaytest.New("1", "2")
	reg := prometheus.NewRegistry()
	var log strings.Builder
	one, _, _ := start(t, net, "1", Options{QueueBytes: 2000, Registerer: reg, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	two, b2, stop := start(t, net, "2", Options{})
	met(t, one, two)
	two.Listen("a", []string{"#"})
	send(one, Message{Topic: "x"}, "before")
	b2.until(t, "x=before")

	net.Cut("2", true)
	stop()
	send(one, Message{Topic: "x", Kept: true}, "0")
	one.Drain(t.Context()) // now the sender knows that it is away
	send(one, Message{Topic: "x"}, "not kept")
	for i := range 20 {
		send(one, Message{Topic: "x", Kept: true}, fmt.Sprint(i+1))
	}
	_, b2, _ = start(t, net, "2", Options{})
	net.Cut("2", false)
	b2.until(t, "x=0", "x=1", "x=2", "x=3", "x=4", "x=5", "x=6")
	if n := testutil.ToFloat64(collected(t, reg, "minitrue_relay_dropped_messages_total")); n != 14 {
		t.Errorf("%v messages were dropped, want 14", n)
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 {
		t.Errorf("the log has %d lines in a minute: %s", n, log.String())
	}
}

// collected is one metric of a registry.
func collected(t *testing.T, reg *prometheus.Registry, name string) prometheus.Collector {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: "found"})
	for _, f := range families {
		if f.GetName() == name {
			g.Set(f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	return g
}

// Batches that a node refuses, or whose answer is lost, come again, and each message is delivered
// once.
func TestRefusedBatch(t *testing.T) {
	net := relaytest.New("1", "2")
	one, _, _ := start(t, net, "1", Options{})
	two, b2, _ := start(t, net, "2", Options{})
	met(t, one, two)
	two.Listen("a", []string{"#"})
	b2.set(func() { b2.refuses = true })
	send(one, Message{Topic: "x", Kept: true}, "1")
	send(one, Message{Topic: "x", Kept: true}, "2")
	b2.set(func() { b2.refuses = false })
	b2.until(t, "x=1", "x=2")
}

// Every node gets retained messages, also one that starts later.
func TestRetained(t *testing.T) {
	net := relaytest.New("1", "2")
	one, b1, _ := start(t, net, "1", Options{})
	b1.set(func() { b1.retained = map[string]Message{"x": {Topic: "x", Body: []byte("old"), Stamp: 1}} })
	_, b2, stop := start(t, net, "2", Options{})
	b2.until(t, "x=old again")
	send(one, Message{Topic: "x", Stamp: 2}, "new")
	b2.until(t, "x=old again", "x=new")
	stop()
	b1.set(func() { b1.retained["x"] = Message{Topic: "x", Body: []byte("new"), Stamp: 2} })
	_, b2, _ = start(t, net, "2", Options{})
	b2.until(t, "x=new again")
}

// Of the retained messages that were not queued for a node, it gets the last one of each topic, after
// those that were queued.
func TestRetainedWithoutRoom(t *testing.T) {
	net := relaytest.New("1", "2")
	one, b1, _ := start(t, net, "1", Options{QueueBytes: 1000})
	two, b2, _ := start(t, net, "2", Options{})
	met(t, one, two)
	two.Listen("a", []string{"#"})
	net.Cut("2", true)
	send(one, Message{Topic: "end", Kept: true}, "0")
	one.Drain(t.Context()) // now the sender knows that it is away
	retain := func(topic, body string, stamp int64, kept bool) {
		m := Message{Topic: topic, Body: []byte(body), Stamp: stamp, Kept: kept}
		b1.set(func() {
			if b1.retained == nil {
				b1.retained = map[string]Message{}
			}
			b1.retained[topic] = m
		})
		one.Send(m, nil)
	}
	retain("x", "1", 1, false)
	retain("x", "2", 2, true)
	retain("y", "3", 3, false)
	retain("y", "4", 4, false)
	send(one, Message{Topic: "z", Kept: true}, "5")
	net.Cut("2", false)
	b2.until(t, "end=0", "x=2", "z=5", "y=4")
}

// In a large cluster, nodes without subscribers do not greet each other. A node that restarts still
// learns the filters of the others.
func TestLargeCluster(t *testing.T) {
	net := relaytest.New(strings.Split("abcdefghijklmn", "")...)
	a, _, stop := start(t, net, "a", Options{})
	b, heard, _ := start(t, net, "b", Options{})
	b.Listen("client", []string{"x"})
	knows(t, a, true)
	stop()
	a, _, _ = start(t, net, "a", Options{})
	knows(t, a, true)
	send(a, Message{Topic: "x"}, "1")
	heard.until(t, "x=1")
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.nodes["c"].up {
		t.Error("a has tried to greet c")
	}
}
