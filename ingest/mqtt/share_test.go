package mqtt

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/ingest/mqtt/mqtttest"
	"github.com/minitrue/minitrue/remote/access"
)

// A user over its quota gets no deliveries. Its readings and pings are still answered.
func TestQuotaDelaysOnlyDeliveries(t *testing.T) {
	t.Parallel()
	var q slot.Quota
	b := startBroker(t, &mqtttest.Memory{}, BrokerOptions{Quota: &q})
	p := connect(t, b.Addr().String(), "c", 4, 2)
	p.send(packet(0x82, []byte{0, 1, 0, 1, '#', 0}))
	p.want(0x90, 1)
	q.Join(t.Context(), "another")
	user, _ := q.Join(t.Context(), "127.0.0.1")
	slot.Charge(user, time.Hour)
	for id := uint16(1); id <= 10; id++ {
		p.publish(1, id, "iot/sensors/temperature/d", fmt.Sprint(id))
		p.want(0x40, id)
		p.wantPing()
	}
}

// A delivery that had to wait comes later, and in order.
func TestQuotaLosesNoMessage(t *testing.T) {
	t.Parallel()
	var q slot.Quota
	b := startBroker(t, &mqtttest.Memory{}, BrokerOptions{Quota: &q})
	from, to := connect(t, b.Addr().String(), "from", 4, 2), connect(t, b.Addr().String(), "to", 4, 2)
	to.send(packet(0x82, []byte{0, 1, 0, 1, 'x', 0}))
	to.want(0x90, 1)
	q.Join(t.Context(), "another")
	user, _ := q.Join(t.Context(), "127.0.0.1")
	for slot.Charge(user, time.Millisecond) < 200*time.Millisecond {
		continue
	}
	sizes := []int{1, 2, 500_000, 3, 100_000}
	for _, n := range sizes {
		from.publish(0, 0, "x", strings.Repeat("x", n))
	}
	for _, n := range sizes {
		if first, body := to.packet(); first != 0x30 || len(body) != 3+n {
			t.Fatalf("got packet %#x with %d bytes, want a message of %d", first, len(body), n)
		}
	}
}

// A client that waits for its quota cannot take the session that another user begins meanwhile.
func TestQuotaOpensNoSessionOfAnotherUser(t *testing.T) {
	t.Parallel()
	var q slot.Quota
	anns, annsHash := access.NewToken()
	bobs, bobsHash := access.NewToken()
	b := startBroker(t, &mqtttest.Memory{}, BrokerOptions{Quota: &q, Users: access.New([]access.User{
		{Name: "ann", Role: access.Write, Token: annsHash}, {Name: "bob", Role: access.Write, Token: bobsHash},
	}, access.Options{})})
	q.Join(t.Context(), "bob")
	user, _ := q.Join(t.Context(), "ann")
	ann, bob := dial(t, b.Addr().String()), dial(t, b.Addr().String())
	for slot.Charge(user, time.Millisecond) < 2*time.Second {
		continue
	}
	ann.send(login("same", "ann", anns))
	mqtttest.Eventually(t, func() string {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.many["user ann"] == 0 {
			return "ann has not logged in"
		}
		return ""
	})
	bob.send(login("same", "bob", bobs))
	_, first := bob.packet()
	if _, second := ann.packet(); first[1] == second[1] {
		t.Errorf("both users got the code %d", first[1])
	}
}
