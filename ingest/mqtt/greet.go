package mqtt

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"
)

var errNoID = errors.New("it wants a session that is kept, and has no client id")

// awaitConnect reads the whole first packet. The library takes much memory for a connection, so it
// gets none that has not come so far.
func (c *conn) awaitConnect() error {
	for f := &c.promises; f.count == 0 || f.count == 1 && f.pass > 0; {
		c.first = slices.Grow(c.first, 256)
		n, err := c.receive(c.first[len(c.first):cap(c.first)])
		if c.first = c.first[:len(c.first)+n]; n == 0 {
			return err
		}
	}
	return nil
}

// greet lets pass what the library refuses in a CONNECT although it has one obvious meaning: an
// empty password, and a will with an empty message. A wrong CONNECT of MQTT 3 gets no answer, since
// version 3 has no code for it.
func (c *conn) greet(pk packets.Packet) (packets.Packet, error) {
	if len(pk.Connect.Password) == 0 {
		pk.Connect.PasswordFlag = false
	}
	if pk.Connect.WillFlag && pk.Connect.WillTopic != "" && len(pk.Connect.WillPayload) == 0 {
		pk.Connect.WillPayload, c.emptyWill = []byte{0}, true // admit takes it out again
	}
	if pk.ProtocolVersion < 5 && pk.Connect.ClientIdentifier == "" && !pk.Connect.Clean {
		c.wrong = errNoID // the library refuses it
	}
	if code := pk.ConnectValidate(); code != packets.CodeSuccess && pk.ProtocolVersion < 5 {
		c.wrong = code
		return pk, packets.ErrRejectPacket
	}
	return pk, nil
}

// code3 is the code of MQTT 3.1.1 for one of MQTT 5 in a CONNACK.
func code3(code byte) byte {
	switch code {
	case packets.ErrUnsupportedProtocolVersion.Code:
		return 1
	case packets.ErrClientIdentifierNotValid.Code, packets.ErrUnspecifiedError.Code: // the library's for no client id and a kept session
		return 2
	case packets.ErrBadUsernameOrPassword.Code, packets.ErrNotAuthorized.Code, packets.ErrBanned.Code, packets.ErrBadAuthenticationMethod.Code:
		return 5
	}
	if code < packets.ErrUnspecifiedError.Code {
		return code // it is one of 3.1.1
	}
	return 3 // the server is unavailable
}

// refused logs that a connection ended before its client was let in, unless OnConnect has.
func (b *Broker) refused(c *conn, err error) {
	if c.wrong != nil {
		err = c.wrong
	}
	var timeout net.Error
	var op *net.OpError
	alert := errors.As(err, &op) && strings.HasSuffix(op.Op, " error") // of TLS: "remote error" or "local error"
	if err == nil || c.logged || c.client.Load() != nil || c.draining.Load() || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &timeout) && !alert {
		return // a check whether the port is open, say
	}
	b.m.refused.WithLabelValues("connect").Inc()
	text := "refused a client whose first packet is wrong"
	if alert {
		text = "the TLS handshake with a client failed: does it trust this node's certificate?"
	}
	b.o.Logger.Warn(text, "remote", c.RemoteAddr().String(), "err", err)
}

// bridgeState is where bridges of Mosquitto tell whether they are connected.
const bridgeState = "$SYS/broker/connection/"

// mayName reports whether a topic may be published to, by somebody. Clients leave $SYS to the
// broker, but for the state of bridges.
func mayName(topic string) bool {
	if rest, ok := strings.CutPrefix(topic, bridgeState); ok {
		topic = rest
	}
	return mochi.IsValidFilter(topic, true) && sane(topic)
}

const (
	maxTopicBytes  = 4096
	maxTopicLevels = 64 // the time of the subscription index grows with their square
)

// sane bounds what a topic or a filter costs where subscriptions are looked up.
func sane(topic string) bool {
	return len(topic) <= maxTopicBytes && strings.Count(topic, "/") < maxTopicLevels
}

// withoutDisconnect removes each DISCONNECT from whole packets: only clients of MQTT 5 get one.
func withoutDisconnect(p []byte) []byte {
	var out []byte
	for len(p) > 0 {
		n := packetLen(p)
		if p[0]>>4 != packets.Disconnect {
			out = append(out, p[:n]...)
		}
		p = p[n:]
	}
	return out
}
