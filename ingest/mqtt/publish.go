package mqtt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/ingest/inbox"
	"github.com/minitrue/minitrue/ingest/mqtt/collector"
	"github.com/minitrue/minitrue/ingest/mqtt/journal"
)

// publish takes a valid PUBLISH from a client. It blocks while there is no room,
// so that nothing more is read from this connection.
func (b *Broker) publish(c *conn, pk *packets.Packet) {
	topic, qos := pk.TopicName, pk.FixedHeader.Qos
	size := c.promises.oversize(c.read)
	if err := b.forbids(c, topic, pk.Payload); err != nil {
		b.refuse(c, pk, err)
		return
	}
	if size > 0 && !b.tooLarge(c, pk, size) {
		return
	}
	if qos > 0 && c.version == 5 && c.waiting.Load() >= receiveMaximum {
		b.expel(c, packets.ErrReceiveMaximum)
		return
	}
	m := collector.Message{From: c, Topic: topic, Payload: pk.Payload, ID: pk.PacketID, QoS: qos, At: b.o.Now().UnixMilli()}
	if qos == 2 {
		r := b.begin(c, pk)
		if r == nil {
			return
		}
		m.Receipt = r
	}
	if size == 0 && (pk.FixedHeader.Retain || b.journal.Wanted() || b.relay.Wanted()) {
		m.Ref = journal.NewPost(c.client.Load().ID, c.version, pk)
	}
	defer c.said.Trim()
	if size > 0 || strings.HasPrefix(topic, bridgeState) {
		c.said.Reset(nil)
	} else {
		c.topic = b.collect.Read(&c.said, c.topic, &m, false)
		c.refund(len(pk.Payload))
	}
	relied := m.Ref != nil && qos > 0 && b.file != nil // the answer waits for the file
	if len(c.said.Items)+len(c.said.Metadata) == 0 && c.waiting.Load() == 0 && !relied {
		c.waiting.Add(1)
		if m.Ref != nil {
			b.deliver(m.Ref.(*journal.Post))
		}
		c.Done(&m)
		c.Flush()
		return
	}
	c.waiting.Add(1)
	if !b.collect.Add(m, &c.said) {
		c.waiting.Add(-1) // shutting down: the message is not acknowledged
	}
}

// tooLarge puts a message over the size limit aside. It returns true when the message is to be
// acknowledged all the same: a client of MQTT 3.1.1 would send it again for ever. One of MQTT 5 was
// told the limit.
func (b *Broker) tooLarge(c *conn, pk *packets.Packet, size int) bool {
	b.m.refused.WithLabelValues("packet_size").Inc()
	b.inbox.Add(b.o.Now().UnixMilli(), collector.Door, pk.TopicName, "packet_size",
		fmt.Errorf("the message has %d bytes, at most %d are allowed: send less at once, or raise limits: packet_bytes", size, b.o.PacketMax), pk.Payload)
	if c.version == 5 {
		b.expel(c, packets.ErrPacketTooLarge)
		return false
	}
	return true
}

// begin returns the receipt of a message of quality 2, nil when it is not new.
func (b *Broker) begin(c *conn, pk *packets.Packet) *receipt {
	sum := xxhash.Sum64(pk.Payload) ^ xxhash.Sum64String(pk.TopicName)*31
	state, r := c.session.begin(pk.PacketID, sum, c, receiveMaximum)
	switch state {
	case stored:
		c.reply(packets.Pubrec, pk.PacketID)
		c.Flush()
	case full:
		b.expel(c, packets.ErrReceiveMaximum)
	}
	return r
}

// refuse answers a message that the client may not publish. A client of 3.1.1 can only be told by
// closing the connection.
func (b *Broker) refuse(c *conn, pk *packets.Packet, why error) {
	b.deny(c, "topic", pk.TopicName, why)
	b.inbox.Add(b.o.Now().UnixMilli(), collector.Door, pk.TopicName, inbox.NotAuthorized, why, pk.Payload)
	answer := packets.Packet{PacketID: pk.PacketID, ReasonCode: packets.ErrNotAuthorized.Code, Properties: packets.Properties{ReasonString: why.Error()}}
	switch {
	case pk.FixedHeader.Qos == 0:
		return
	case c.version < 5:
		b.expel(c, packets.ErrNotAuthorized)
		return
	case pk.FixedHeader.Qos == 1:
		answer.FixedHeader.Type = packets.Puback
	default:
		answer.FixedHeader.Type = packets.Pubrec
	}
	_ = c.client.Load().WritePacket(answer) // it fails when the client has gone
}

// Done acknowledges a message.
func (c *conn) Done(m *collector.Message) {
	switch m.QoS {
	case 1:
		c.reply(packets.Puback, m.ID)
	case 2:
		if to := c.session.commit(m.ID, m.Receipt.(*receipt)); to != nil {
			to.reply(packets.Pubrec, m.ID)
			if to != c {
				to.Flush()
			}
		}
	}
	c.waiting.Add(-1)
}

// Failed cuts off who waits for an acknowledgement, so that it sends again.
func (c *conn) Failed(m *collector.Message) {
	if m.QoS == 2 {
		if to := c.session.abort(m.ID, m.Receipt.(*receipt)); to != nil && to != c {
			c.b.expel(to, packets.ErrServerUnavailable)
		}
	}
	if m.QoS > 0 {
		c.b.m.Dropped.WithLabelValues("not_stored").Inc()
		c.b.expel(c, packets.ErrServerUnavailable)
	}
	c.waiting.Add(-1)
}

// deliver gives messages to all subscribers, in order, and retains those that ask for it. It stores
// no samples. What a session may miss is in the file after the next settle.
func (b *Broker) deliver(posts ...*journal.Post) {
	retains := func(p *journal.Post) bool { return p.Retain }
	if slices.ContainsFunc(posts, retains) {
		b.retaining.Lock()
		defer b.retaining.Unlock()
	}
	for _, p := range posts {
		if p.Retain {
			b.retain(p, 0)
		}
	}
	b.journal.Publish(posts...)
	for _, p := range posts {
		b.share(p)
	}
}

// deliverBatch is deliver for messages whose samples are stored.
func (b *Broker) deliverBatch(messages []collector.Message) {
	var posts []*journal.Post
	for i := range messages {
		if p, ok := messages[i].Ref.(*journal.Post); ok {
			posts = append(posts, p)
		}
	}
	b.deliver(posts...)
}
