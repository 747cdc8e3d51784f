package journal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"
)

// says returns a message.
func says(topic, payload string, qos byte) *Post {
	return NewPost("sender", 4, &packets.Packet{FixedHeader: packets.FixedHeader{Qos: qos}, TopicName: topic, Payload: []byte(payload)})
}

// lost counts what sessions lose.
type lost map[string]int

func (l lost) journal(session, all int64) *Journal {
	return New(Options{
		SessionBytes: session, KeptBytes: all, Subscriptions: new(int64),
		Lost: func(client string, n int) { l[client] += n }, Left: func(string, []string) {},
	})
}

// arrive connects a client of MQTT 3.1.1, whose session is kept.
func arrive(j *Journal, s *Subscriber) *Reader {
	r := &Reader{Wake: func() {}, Cut: func() {}}
	j.Attach(s, r, Client{Version: 4, Durable: true}, func() bool { return false })
	return r
}

// away returns a session that subscribes to a filter, and whose client has gone.
func away(j *Journal, name, filter string) *Subscriber {
	s := j.NewSubscriber(name)
	r := arrive(j, s)
	j.Subscribe(s, packets.Subscription{Filter: filter, Qos: 1})
	j.Detach(r, 0)
	return s
}

// payloads returns the payloads of the next packets, and acknowledges them.
func payloads(t *testing.T, j *Journal, r *Reader) (all []string) {
	t.Helper()
	for out := j.Append(nil, r); len(out) > 0; {
		pk := packets.Packet{ProtocolVersion: 4}
		if err := pk.FixedHeader.Decode(out[0]); err != nil {
			t.Fatal(err)
		}
		n, w := binary.Uvarint(out[1:])
		end := 1 + w + int(n)
		if err := pk.PublishDecode(out[1+w : end]); err != nil {
			t.Fatal(err)
		}
		all, out = append(all, string(pk.Payload)), out[end:]
		j.Answered(r, packets.Puback, pk.PacketID, false)
	}
	return all
}

// A client gets in order what came while it was away, and nothing twice.
func TestAway(t *testing.T) {
	j := lost{}.journal(1<<20, 1<<20)
	s := away(j, "a", "x/#")
	j.Publish(says("x/1", "one", 1), says("y", "no", 1), says("x/2", "live", 0), says("x/2", "two", 2))
	r := arrive(j, s)
	if got := payloads(t, j, r); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("got %q", got)
	}
	j.Publish(says("x/3", "three", 0))
	if got := payloads(t, j, r); !slices.Equal(got, []string{"three"}) {
		t.Errorf("got %q", got)
	}
	j.Tidy()
	if j.bytes != 0 {
		t.Errorf("%d bytes are kept for nobody", j.bytes)
	}
}

// What waits for all sessions is bounded in bytes. A session that ends gives back what it took.
func TestBytesOfAllSessions(t *testing.T) {
	l := lost{}
	j := l.journal(1<<20, 100_000)
	all := []*Subscriber{away(j, "a", "x/#"), away(j, "b", "x/+"), away(j, "quiet", "quiet")}
	j.Publish(says("quiet", "old", 1))
	for i := range 400 {
		j.Publish(says("x/y", fmt.Sprint(i, strings.Repeat("x", 1000)), 1))
	}
	if j.bytes < 30_000 || j.bytes > 100_000 {
		t.Errorf("%d bytes are kept of 100,000", j.bytes)
	}
	if l["a"] < 300 || l["b"] < 300 || l["quiet"] > 0 {
		t.Errorf("the sessions lose %v messages", l)
	}
	for _, s := range all {
		j.End(s)
	}
	if j.bytes != 0 || *j.o.Subscriptions != 0 {
		t.Errorf("%d bytes are kept for nobody, and %d subscriptions", j.bytes, *j.o.Subscriptions)
	}
}

// One member of a group gets each message, one that is there if possible.
func TestSharedSubscription(t *testing.T) {
	j := lost{}.journal(1<<20, 1<<20)
	gone, here := away(j, "gone", "$share/g/x"), away(j, "here", "$share/g/x")
	r := arrive(j, here)
	j.Publish(says("x", "one", 1))
	if got := payloads(t, j, r); !slices.Equal(got, []string{"one"}) {
		t.Errorf("the member that is there gets %q", got)
	}
	if got := payloads(t, j, arrive(j, gone)); len(got) > 0 {
		t.Errorf("the other one gets %q", got)
	}
}

// FuzzDecode reads posts as another node may send them.
func FuzzDecode(f *testing.F) {
	f.Add(says("x", "m", 1).Encode(nil))
	f.Add(NewPost("b", 5, &packets.Packet{TopicName: "x", Properties: packets.Properties{ContentType: "text"}}).Encode(nil))
	f.Fuzz(func(t *testing.T, in []byte) {
		p, err := Decode(in)
		if err != nil {
			return
		}
		if again, err := Decode(p.Encode(nil)); err != nil || again.Topic != p.Topic || again.QoS != p.QoS {
			t.Errorf("%x: got %v, %v after a second time", in, again, err)
		}
	})
}
