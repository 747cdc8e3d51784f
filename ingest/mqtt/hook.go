package mqtt

import (
	"bytes"
	"cmp"
	"fmt"
	"sync/atomic"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/ingest/mqtt/journal"
	"github.com/minitrue/minitrue/remote/access"
)

// hook is where the library asks this package. The library does CONNECT, subscriptions,
// sessions and delivery; every PUBLISH is taken from it in OnPacketRead, before it
// can be acknowledged.
type hook struct {
	mochi.HookBase
	b *Broker
}

func (h *hook) ID() string { return "minitrue" }

func (h *hook) Provides(what byte) bool {
	switch what {
	case mochi.OnConnect, mochi.OnConnectAuthenticate, mochi.OnSessionEstablish, mochi.OnSessionEstablished,
		mochi.OnDisconnect, mochi.OnPacketRead, mochi.OnPacketEncode,
		mochi.OnWill, mochi.OnRetainMessage, mochi.OnWillSent, mochi.OnClientExpired, mochi.OnRetainedExpired:
		return true
	}
	return false
}

// OnConnect decides whether a client may connect. When it returns an error, it has answered.
func (h *hook) OnConnect(cl *mochi.Client, pk packets.Packet) error {
	c := cl.Net.Conn.(*conn)
	if c.emptyWill {
		cl.Properties.Will.Payload = nil
	}
	code, reason := h.admit(c, cl, pk)
	if code == packets.CodeSuccess {
		return nil
	}
	c.logged = true
	h.b.m.refused.WithLabelValues(reason).Inc()
	remote := c.RemoteAddr().String()
	if h.b.denied.first("client "+reason+" "+access.Host(remote), h.b.o.Now().Unix()/60) {
		h.b.o.Logger.Warn("refused a client", "remote", remote, "client", fmt.Sprintf("%.128q", cl.ID),
			"user", fmt.Sprintf("%.128q", cmp.Or(string(pk.Connect.Username), c.certified())), "reason", reason)
	}
	if err := h.b.server.SendConnack(cl, code, false, nil); err != nil {
		return err
	}
	return code
}

func (h *hook) admit(c *conn, cl *mochi.Client, pk packets.Packet) (packets.Code, string) {
	user, ok := h.b.login(c, string(pk.Connect.Username), pk.Connect.Password)
	if !ok {
		return packets.ErrBadUsernameOrPassword, "login"
	}
	if c.user = user; user != nil {
		cl.Properties.Username = []byte(user.Name) // a certificate may have named the user
	}
	if !h.b.enterUser(c) {
		return packets.ErrServerUnavailable, "user_connections"
	}
	c.join() // another user may take the client id during this wait
	old, known := h.b.server.Clients.Get(cl.ID)
	switch {
	case len(cl.ID) > maxClientID:
		return packets.ErrClientIdentifierNotValid, "client_id"
	case known && user != nil && !bytes.Equal(old.Properties.Username, cl.Properties.Username):
		return packets.ErrNotAuthorized, "client_id"
	}
	if pk.Connect.WillFlag && h.b.forbids(c, pk.Connect.WillTopic, pk.Connect.WillPayload) != nil {
		return packets.ErrNotAuthorized, "will"
	}
	return packets.CodeSuccess, ""
}

func (h *hook) OnConnectAuthenticate(*mochi.Client, packets.Packet) bool { return true } // OnConnect has

// OnSessionEstablish prepares an authenticated client's connection, before its session is looked
// up.
func (h *hook) OnSessionEstablish(cl *mochi.Client, pk packets.Packet) {
	c := cl.Net.Conn.(*conn)
	c.version = cl.Properties.ProtocolVersion
	c.keepalive = time.Duration(cl.State.Keepalive) * time.Second
	if c.keepalive == 0 {
		_ = c.Conn.SetReadDeadline(time.Time{})
	}
	c.reader.Quota, c.reader.MaxPacket = int(cl.Properties.Props.ReceiveMaximum), cl.Properties.Props.MaximumPacketSize
	if c.user != nil {
		c.reader.Allowed = &c.user.Subscribe
	}
	c.session = h.b.sessions.attach(cl.ID, pk.Connect.Clean || h.ends(cl.ID), c.user.name(), c.RemoteAddr().String(), c)
	c.client.Store(cl)
}

// ends reports whether the session of a connected client ends when another takes its name. That
// of a client of MQTT 3.1.1 with a clean start does.
func (h *hook) ends(id string) bool {
	old, known := h.b.server.Clients.Get(id)
	return known && old.Properties.Clean && old.Properties.ProtocolVersion < 5
}

// OnSessionEstablished comes after the CONNACK. From now on the client gets messages.
func (h *hook) OnSessionEstablished(cl *mochi.Client, _ packets.Packet) {
	c := cl.Net.Conn.(*conn)
	h.b.journal.Attach(c.session.out, &c.reader, journal.Client{
		User: string(cl.Properties.Username), Version: c.version, Expiry: cl.Properties.Props.SessionExpiryInterval,
		Address: c.RemoteAddr().String(), Durable: outlives(cl),
	}, cl.IsTakenOver)
	c.letIn()
	if atomic.LoadUint32(&cl.Properties.Will.Flag) != 0 {
		h.b.relay.Connected(cl.ID)
	}
}

// outlives reports whether the session of a client is kept when its connection ends.
func outlives(cl *mochi.Client) bool {
	if cl.Properties.ProtocolVersion == 5 {
		return cl.Properties.Props.SessionExpiryInterval > 0
	}
	return !cl.Properties.Clean
}

func (h *hook) OnDisconnect(cl *mochi.Client, _ error, expire bool) {
	if c, ok := cl.Net.Conn.(*conn); ok && expire && !cl.IsTakenOver() {
		h.b.sessions.drop(cl.ID, c.session)
	}
}

func (h *hook) OnClientExpired(cl *mochi.Client) { h.b.sessions.drop(cl.ID, nil) }

// nothing is a packet that the library reads and forgets: an answer to no message.
func nothing() packets.Packet {
	return packets.Packet{FixedHeader: packets.FixedHeader{Type: packets.Puback}}
}

// OnPacketRead takes over all that belongs to messages from the client. Protocol errors are left to
// the library, which knows how to answer them.
func (h *hook) OnPacketRead(cl *mochi.Client, pk packets.Packet) (packets.Packet, error) {
	c, ok := cl.Net.Conn.(*conn)
	if !ok {
		return pk, nil
	}
	c.read++
	if c.client.Load() == nil {
		return c.greet(pk)
	}
	switch pk.FixedHeader.Type {
	case packets.Subscribe:
		if pk.SubscribeValidate() != packets.CodeSuccess {
			return pk, nil
		}
		h.b.subscribe(c, &pk)
		return nothing(), nil
	case packets.Unsubscribe:
		if pk.UnsubscribeValidate() != packets.CodeSuccess {
			return pk, nil
		}
		h.b.unsubscribe(c, &pk)
		return nothing(), nil
	case packets.Publish:
		if pk.PublishValidate(0) != packets.CodeSuccess {
			return pk, nil
		}
		h.b.publish(c, &pk)
		return nothing(), nil
	case packets.Pubrel:
		if c.session.release(pk.PacketID) || c.version < 5 {
			c.reply(packets.Pubcomp, pk.PacketID)
		} else {
			c.replyCode(packets.Pubcomp, pk.PacketID, packets.ErrPacketIdentifierNotFound)
		}
		c.Flush()
		return nothing(), nil
	case packets.Disconnect:
		c.bye.Store(true)
	case packets.Puback, packets.Pubrec, packets.Pubcomp:
		h.b.answered(c, &pk)
		return nothing(), nil
	}
	return pk, nil
}

// answered takes an acknowledgement from a subscriber. A PUBREC gets a PUBREL in any case.
func (b *Broker) answered(c *conn, pk *packets.Packet) {
	refused := pk.ReasonCode >= packets.ErrUnspecifiedError.Code
	known := b.journal.Answered(&c.reader, pk.FixedHeader.Type, pk.PacketID, refused)
	switch {
	case pk.FixedHeader.Type != packets.Pubrec || refused:
		return
	case known || c.version < 5:
		c.replyBytes([]byte{packets.Pubrel<<4 | 2, 2, byte(pk.PacketID >> 8), byte(pk.PacketID)})
	default:
		c.replyBytes([]byte{packets.Pubrel<<4 | 2, 3, byte(pk.PacketID >> 8), byte(pk.PacketID), packets.ErrPacketIdentifierNotFound.Code})
	}
	c.Flush()
}

// OnPacketEncode corrects what the library writes. A CONNACK tells the size limit, and has the
// codes of the client's version.
func (h *hook) OnPacketEncode(cl *mochi.Client, pk packets.Packet) packets.Packet {
	c, ok := cl.Net.Conn.(*conn)
	if !ok {
		return pk
	}
	old := cl.Properties.ProtocolVersion < 5
	switch k := pk.FixedHeader.Type; {
	case k == packets.Connack && old:
		pk.ReasonCode = code3(pk.ReasonCode)
	case k == packets.Connack:
		pk.Properties.MaximumPacketSize = uint32(h.b.o.PacketMax)
	case k == packets.Disconnect && old:
		c.leaving.Store(true)
	}
	return pk
}
