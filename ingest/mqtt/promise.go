package mqtt

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/chunk/slot"
)

const (
	largePacket = 64 << 10 // bytes from which on a packet counts
	packetRate  = 32 << 10 // bytes a second that a sender of one makes at least
	cutTo       = 32 << 10 // bytes that are left of a message over the size limit
)

var errPromised = errors.New("too many large packets are on their way")

// promises follows the packets that come over a connection. The library takes memory for one when
// its length has come, and waits for the rest. So only some large packets are on their way at once,
// each for a while.
//
// The library ends a connection when a message over the size limit begins, and the client sends the
// message again for ever. So it gets such a message cut short, once all of it has come:
//
//	from the client  │ header │ topic, id, payload …………………… │
//	to the library   │ header │ topic, id, payload …│ last byte │
type promises struct {
	header []byte // of the next packet, as far as it has come
	count  uint64 // packets so far
	pass   int    // bytes of this packet that go to the library next
	drop   int    // bytes after these that do not
	last   int    // 1: the last byte goes there again
	large  int    // bytes of a large packet that count; 0: it is none
	cut    []cut  // the library has not read them yet
}

// cut is a message over the size limit.
type cut struct {
	packet uint64 // its number on the connection
	bytes  int    // that it had
}

// follow takes out of p the bytes that the library does not get. The first n bytes are left. It
// returns false when a large packet has begun and there is no room for it.
func (c *conn) follow(p []byte) (n int, ok bool) {
	f := &c.promises
	for i := 0; i < len(p); {
		if f.pass+f.drop+f.last > 0 {
			i, n = f.body(p, i, n)
			if f.pass+f.drop+f.last == 0 && f.large > 0 {
				c.kept()
			}
			continue
		}
		size, length := headerOf(p[i:])
		if size == 0 {
			f.header = append(f.header, p[i:]...)
			return n, true
		}
		f.count++
		first, head := p[i], p[i:i+size]
		i += size
		f.pass = length
		if most := min(cutTo, c.b.o.PacketMax-1); length >= c.b.o.PacketMax && first>>4 == packets.Publish {
			f.pass, f.drop, f.last = most-1, length-most, 1
			f.cut = append(f.cut, cut{f.count, length})
			head = binary.AppendUvarint([]byte{first}, uint64(most)) // not longer than what came
			ok = c.promise(most, length)
		} else {
			ok = length < largePacket || length >= c.b.o.PacketMax || length <= len(p)-i || c.promise(length, length)
		}
		if !ok {
			return n, false
		}
		n += copy(p[n:], head)
	}
	return n, true
}

// body moves bytes of a packet from p[i:] to p[n:], and returns i and n behind them.
func (f *promises) body(p []byte, i, n int) (int, int) {
	part := &f.pass
	switch {
	case f.pass > 0:
	case f.drop > 0:
		k := min(f.drop, len(p)-i)
		f.drop -= k
		return i + k, n
	default:
		part = &f.last
	}
	k := min(*part, len(p)-i)
	if i != n {
		copy(p[n:], p[i:i+k])
	}
	*part -= k
	return i + k, n + k
}

// headerOf returns the size of the header at the start of p, and the length of the packet
// behind it. The size is 0 when only a part of the header has come.
func headerOf(p []byte) (size, length int) {
	for i := 1; i < len(p); i++ {
		length |= int(p[i]&0x7f) << (7 * (i - 1))
		if p[i] < 0x80 || i == 4 { // the library refuses a fifth byte
			return i + 1, length
		}
	}
	return 0, 0
}

// oversize returns how many bytes the packet had that the library has read, if it is one that was
// cut short. It is called once for each packet.
func (f *promises) oversize(packet uint64) int {
	if len(f.cut) == 0 || f.cut[0].packet != packet {
		return 0
	}
	n := f.cut[0].bytes
	f.cut = f.cut[1:]
	return n
}

// promise takes room for a large packet, of which so many bytes come over the wire.
func (c *conn) promise(n, wire int) bool {
	slot.Spend(c.turns, readCost*time.Duration(n))
	c.promises.large = n
	if c.b.promised.Add(int64(n)) > int64(c.b.o.ReadBytes) && n <= c.b.o.ReadBytes {
		return false
	}
	if !c.draining.Load() {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.b.o.PacketTimeout + time.Duration(wire)*time.Second/packetRate))
	}
	return true
}

// kept gives the room back: the packet is there, or never will be.
func (c *conn) kept() {
	c.b.promised.Add(-int64(c.promises.large))
	c.promises.large = 0
	if c.draining.Load() {
		return
	}
	c.deadline = time.Time{}
	if c.keepalive == 0 {
		_ = c.Conn.SetReadDeadline(time.Time{})
		return
	}
	_ = c.SetDeadline(time.Time{})
}
