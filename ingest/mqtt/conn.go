package mqtt

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/ingest/inbox"
	"github.com/minitrue/minitrue/ingest/mqtt/journal"
	"github.com/minitrue/minitrue/ingest/reading"
)

// conn stands between a socket and the broker library, to guard both:
//
//   - The first packet must be a CONNECT of bounded size, before memory is spent on it.
//   - Writes never block: they go to a bounded buffer, which its own goroutine empties. The library
//     holds locks while it writes, and one slow reader would stop all. The same goroutine takes
//     messages for the client out of the journal, as fast as the client reads.
//   - Large packets that have begun and not come are few and have a deadline; see promises.
//   - Deadlines are set a few times per keepalive and not for each packet.
type conn struct {
	net.Conn
	b *Broker

	// Set when the client is authenticated, before other goroutines know the connection.
	client    atomic.Pointer[mochi.Client]
	session   *session
	user      *user
	version   byte
	keepalive time.Duration
	share

	// Of the reading goroutine alone.
	hello    hello
	first    []byte // read by awaitConnect, and not yet by the library
	promises promises
	deadline time.Time
	said     reading.Set  // by the message that is being read
	topic    *inbox.Topic // of the last message; nil: none
	read     uint64       // packets that the library has read

	counted   []string // what the connection counts for; the broker's lock guards it
	emptyWill bool     // the will has no message
	wrong     error    // what is wrong with the CONNECT
	logged    bool     // the log says that the client was refused

	reader journal.Reader // takes the client's messages out of the journal

	waiting  atomic.Int32    // messages that wait for their commit
	draining atomic.Bool     // Read returns nothing any more
	leaving  atomic.Bool     // a DISCONNECT is being written to a client of MQTT 3
	open     context.Context // ended by Close
	end      context.CancelFunc
	flushes  atomic.Int32  // calls of Flush that the writing goroutine has not finished
	closed   chan struct{} // closed after the socket
	bye      atomic.Bool   // the client has said DISCONNECT
	over     chan struct{} // closed when its session has ended, or waits for the next connection

	mu    sync.Mutex // guards what follows
	out   []byte     // to be written
	spare []byte
	shut  bool
	under int   // bytes that are being written
	told  int64 // bytes that count in the broker's waiting
}

const (
	maxOut   = 4 << 20            // bytes that may wait for a reader; at least one packet always may
	maxSpare = 4 << 10            // bytes of a buffer that is kept for the next write
	outShare = journal.WriteBytes // when too much waits for all of them
)

func newConn(b *Broker, nc net.Conn) *conn {
	c := &conn{Conn: nc, b: b, hello: hello{max: b.o.ConnectMax}, over: make(chan struct{}), closed: make(chan struct{})}
	c.open, c.end = context.WithCancel(context.Background())
	c.turns, c.part = c.open, func() {}
	c.reader.Wake, c.reader.Cut = c.Flush, c.tooSlow
	return c
}

// Read gives the library the bytes of the client.
func (c *conn) Read(p []byte) (int, error) {
	if len(c.first) == 0 {
		c.first = nil
		return c.receive(p)
	}
	n := copy(p, c.first)
	c.first = c.first[n:]
	return n, nil
}

// receive reads from the socket. It refuses a first packet that is no CONNECT or too large.
func (c *conn) receive(p []byte) (int, error) {
	for {
		begun := copy(p, c.promises.header)
		c.promises.header = c.promises.header[:0]
		n, err := c.Conn.Read(p[begun:])
		if c.draining.Load() {
			<-c.open.Done()
			return 0, net.ErrClosed
		}
		if n > 0 && !c.hello.passed {
			if herr := c.hello.check(p[begun : begun+n]); herr != nil {
				if c.hello.leveled() {
					c.replyBytes([]byte{packets.Connack << 4, 2, 0, packets.Err3UnsupportedProtocolVersion.Code})
				}
				return 0, herr
			}
		}
		n, ok := c.follow(p[:begun+n])
		if !ok {
			c.b.m.Dropped.WithLabelValues("promised").Inc()
			return 0, errPromised
		}
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// drain stops reading, without an error that would make the library act.
func (c *conn) drain() {
	c.draining.Store(true)
	_ = c.Conn.SetReadDeadline(time.Unix(1, 0))
}

// SetDeadline is called by the library before it reads a packet. The time it
// gives is one and a half keepalives from now, as far as 16 bits go.
func (c *conn) SetDeadline(time.Time) error {
	if c.draining.Load() || c.promises.large > 0 {
		return nil
	}
	if c.keepalive == 0 {
		if c.deadline.IsZero() {
			return nil
		}
		c.deadline = time.Time{}
		return c.Conn.SetReadDeadline(c.deadline)
	}
	t := time.Now().Add(c.keepalive + c.keepalive/2)
	if t.Sub(c.deadline) < c.keepalive/8 {
		return nil
	}
	c.deadline = t
	return c.Conn.SetReadDeadline(t)
}

var errSlow = errors.New("the client reads too slowly")

// Write queues whole packets.
func (c *conn) Write(p []byte) (int, error) {
	size := len(p)
	if c.leaving.Load() {
		p = withoutDisconnect(p)
	}
	c.mu.Lock()
	if c.shut {
		c.mu.Unlock()
		return 0, net.ErrClosed
	}
	c.out = append(c.out, p...)
	most := max(maxOut, 2*len(p))
	if c.account() {
		most = outShare
	}
	slow := len(c.out) > most
	c.mu.Unlock()
	if slow {
		c.tooSlow()
		return 0, errSlow
	}
	c.Flush()
	return size, nil
}

// reply queues an answer of two bytes and a packet id; Flush sends it.
func (c *conn) reply(kind byte, id uint16) {
	c.replyBytes([]byte{kind << 4, 2, byte(id >> 8), byte(id)})
}

// replyCode is reply with a reason, which only MQTT 5 has.
func (c *conn) replyCode(kind byte, id uint16, code packets.Code) {
	c.replyBytes([]byte{kind << 4, 3, byte(id >> 8), byte(id), code.Code})
}

func (c *conn) replyBytes(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.shut {
		c.out = append(c.out, p...)
	}
}

// Flush has everything written that waits. It starts the writing goroutine unless it runs. So an
// idle connection has none, and the garbage collector has fewer stacks to scan.
func (c *conn) Flush() {
	if c.flushes.Add(1) == 1 {
		go c.write()
	}
}

// Close ends reading at once, and writing when what is queued has been written.
func (c *conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shut {
		return nil
	}
	c.shut = true
	c.end()
	c.Flush()
	return c.Conn.SetReadDeadline(time.Unix(1, 0))
}

// cut closes the connection without another word. It does not block.
func (c *conn) cut(why error) {
	if cl := c.client.Load(); cl != nil {
		cl.Stop(why)
	}
	c.mu.Lock()
	c.out = nil
	c.account()
	c.mu.Unlock()
	_ = c.Close()
	_ = c.Conn.SetDeadline(time.Unix(1, 0))
}

// tooSlow cuts off a client that does not read what waits for it.
func (c *conn) tooSlow() {
	c.b.m.Dropped.WithLabelValues("slow").Inc()
	c.cut(errSlow)
}

// write is the writing goroutine. It ends when nothing waits. After Close it closes the socket.
// Then flushes stays above 0, so no other one starts.
func (c *conn) write() {
	for n := c.flushes.Load(); c.writeOnce(); {
		if n = c.flushes.Add(-n); n == 0 {
			return
		}
	}
	c.mu.Lock()
	c.out, c.under = nil, 0
	c.account()
	c.mu.Unlock()
	if c.bye.Load() {
		<-c.over // a client that comes back at once finds what its DISCONNECT asked for
	}
	_ = c.Conn.Close()
	close(c.closed)
}

// writeOnce writes what waits now. It returns false when the connection has ended.
func (c *conn) writeOnce() bool {
	c.mu.Lock()
	p, shut := c.out, c.shut
	c.out, c.spare, c.under = c.spare[:0], nil, len(p)
	c.mu.Unlock()
	if !shut && c.mayDeliver() {
		p = c.messages(p)
	}
	if len(p) > 0 {
		limit := c.b.o.WriteTimeout
		if shut {
			limit = min(limit, time.Second)
		}
		_ = c.Conn.SetWriteDeadline(time.Now().Add(limit))
		if _, err := c.Conn.Write(p); err != nil {
			if !shut {
				c.b.m.Dropped.WithLabelValues("write").Inc()
			}
			c.cut(err)
			return false
		}
	}
	if shut {
		return false
	}
	c.mu.Lock()
	if cap(p) <= maxSpare {
		c.spare = p
	}
	c.under = 0
	c.account()
	c.mu.Unlock()
	if c.mayDeliver() {
		c.Flush()
	}
	return true
}
