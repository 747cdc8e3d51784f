package mqtt

import (
	"slices"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/ingest/mqtt/journal"
)

// subscribe answers a valid SUBSCRIBE. The SUBACK comes when the file and the other nodes
// have the subscriptions, and retained messages come after it.
func (b *Broker) subscribe(c *conn, pk *packets.Packet) {
	s := c.session.out
	codes, had, granted := b.place(c, pk.Filters)
	b.file.Settle()
	b.relay.Listen(s.ClientID, granted)
	ack := packets.Packet{FixedHeader: packets.FixedHeader{Type: packets.Suback}, PacketID: pk.PacketID, ReasonCodes: codes}
	if slices.Contains(codes, packets.ErrNotAuthorized.Code) {
		ack.Properties.ReasonString = errFilter.Error()
	}
	_ = c.client.Load().WritePacket(ack) // it fails when the client has gone
	for i, f := range pk.Filters {
		if group, _ := journal.Shared(f.Filter); codes[i] > 2 || group != "" || f.RetainHandling == 2 || f.RetainHandling == 1 && had[i] {
			continue
		}
		b.sendRetained(s, f)
	}
}

// place gives a session its subscriptions. codes are those of the SUBACK. had says for each filter
// whether the session had it before. granted has the accepted filters.
func (b *Broker) place(c *conn, filters []packets.Subscription) (codes []byte, had []bool, granted []string) {
	slot.Spend(c.turns, subscribeCost)
	defer b.slots.Free(c.takeSlot())
	s := c.session.out
	codes, had = make([]byte, len(filters)), make([]bool, len(filters))
	for i, f := range filters {
		if codes[i] = b.judge(c, f); codes[i] <= 2 {
			had[i] = b.journal.Subscribe(s, f)
			granted = append(granted, f.Filter)
		} else if c.version < 5 {
			codes[i] = packets.ErrUnspecifiedError.Code
		}
	}
	b.journal.Remember(s)
	return codes, had, granted
}

// judge returns the quality that a client gets for a filter, or why it may not subscribe to it.
func (b *Broker) judge(c *conn, f packets.Subscription) byte {
	group, _ := journal.Shared(f.Filter)
	n, all, had := b.journal.Count(c.session.out, f.Filter)
	switch {
	case !c.user.maySubscribe(f.Filter):
		b.deny(c, "subscription", f.Filter, errFilter)
		return packets.ErrNotAuthorized.Code
	case !mochi.IsValidFilter(f.Filter, false), !sane(f.Filter):
		b.m.refused.WithLabelValues("subscription").Inc()
		return packets.ErrTopicFilterInvalid.Code
	case f.NoLocal && group != "":
		return packets.ErrProtocolViolationInvalidSharedNoLocal.Code
	case !had && (n >= b.o.MaxFilters || n >= filterShare && all >= b.o.MaxSubscriptions):
		b.m.refused.WithLabelValues("subscription").Inc()
		return packets.ErrQuotaExceeded.Code
	}
	return f.Qos
}

// sendRetained gives a new subscriber the retained messages of a filter.
func (b *Broker) sendRetained(s *journal.Subscriber, f packets.Subscription) {
	var posts []*journal.Post
	f.FwdRetainedFlag = true
	for _, pk := range b.server.Topics.Messages(f.Filter) {
		if f.NoLocal && pk.Origin == s.ClientID {
			continue
		}
		posts = append(posts, journal.NewPost(pk.Origin, pk.ProtocolVersion, &pk).Under(f, s.ClientID))
	}
	b.journal.Send(s, posts...)
}

// unsubscribe answers a valid UNSUBSCRIBE.
func (b *Broker) unsubscribe(c *conn, pk *packets.Packet) {
	codes := make([]byte, len(pk.Filters))
	for i, f := range pk.Filters {
		if !b.journal.Unsubscribe(c.session.out, f.Filter) {
			codes[i] = packets.CodeNoSubscriptionExisted.Code
		}
	}
	b.journal.Remember(c.session.out)
	_ = c.client.Load().WritePacket(packets.Packet{FixedHeader: packets.FixedHeader{Type: packets.Unsuback}, PacketID: pk.PacketID, ReasonCodes: codes})
}
