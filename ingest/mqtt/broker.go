package mqtt

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/ingest/mqtt/collector"
	"github.com/minitrue/minitrue/ingest/mqtt/journal"
	"github.com/minitrue/minitrue/ingest/mqtt/sessionfile"
	"github.com/minitrue/minitrue/shard/relay"
)

// Broker is an MQTT 3.1.1 and 5 broker that stores the readings in what is published.
type Broker struct {
	o        BrokerOptions
	m        *metrics
	inbox    collector.Inbox
	file     *sessionfile.File // nil: nothing outlives the broker
	collect  *collector.Collector
	sessions sessions
	journal  *journal.Journal
	relay    *relay.Relay // to the brokers of other nodes; nil: there are none
	retained retained
	server   *mochi.Server
	promised atomic.Int64 // bytes of large packets that are on their way
	outgoing atomic.Int64 // bytes that wait for readers
	slots    *slot.Slots  // for work that can wait; see share.go
	ready    chan struct{}
	addr     net.Addr // before ready is closed

	mu    sync.Mutex // guards conns and stops
	conns map[*conn]struct{}
	many  map[string]int // connections of each user, and from each address
	stops bool
	wg    sync.WaitGroup // goroutines of connections

	retaining sync.Mutex // held while a retained message takes the place of another

	addrTLS net.Addr // before ready is closed
	denied  denials
}

// NewBroker returns a broker that Run starts. Batches go to next, and the inbox is told what came.
func NewBroker(next collector.Appender, in collector.Inbox, o BrokerOptions) *Broker {
	o = o.withDefaults()
	b := &Broker{
		o: o, m: newMetrics(o.Registerer), inbox: in,
		slots: slot.New(runtime.GOMAXPROCS(0)), ready: make(chan struct{}), conns: map[*conn]struct{}{}, many: map[string]int{},
		retained: retained{maxCount: maxRetained, maxBytes: o.RetainedBytes},
	}
	b.sessions.maxReceipts = int64(o.MaxReceipts)
	b.collect = collector.New(next, in, collector.Options{
		Tuning: o.Tuning, Decoder: o.Decoder, Logger: o.Logger, Metrics: b.m.Metrics,
		Deliver: b.deliverBatch, Settle: func() { b.file.Settle() },
	})
	b.server = mochi.New(&mochi.Options{
		Capabilities:           b.capabilities(),
		SysTopicResendInterval: 60,
		Logger:                 slog.New(slog.DiscardHandler), // it logs whole packets
	})
	b.journal = journal.New(journal.Options{
		SessionBytes: int64(o.SessionBytes), KeptBytes: int64(o.KeptBytes), Subscriptions: &b.server.Info.Subscriptions,
		Lost: b.lost, Left: func(client string, filters []string) { b.relay.Leave(client, filters) },
	})
	b.sessions.journal, b.sessions.evicted = b.journal, b.evicted
	b.sessions.limit = [3]int{o.MaxSessions, 2 * o.UserConnections, 2 * o.AddressConnections}
	// The library has no subscribers. What it publishes itself, wills and $SYS, comes here.
	b.server.Topics.InlineSubscribe(mochi.InlineSubscription{
		Subscription: packets.Subscription{Filter: "#"},
		Handler: func(_ *mochi.Client, _ packets.Subscription, pk packets.Packet) {
			if pk.Connect.WillProperties.WillDelayInterval > 0 {
				pk.Expiry = 0 // it told when the will was due
			}
			b.journal.Publish(journal.NewPost(pk.Origin, pk.ProtocolVersion, &pk))
		},
	})
	return b
}

func (b *Broker) capabilities() *mochi.Capabilities {
	c := mochi.NewDefaultServerCapabilities()
	c.MaximumPacketSize = uint32(b.o.PacketMax)
	c.MaximumSessionExpiryInterval = uint32(b.o.SessionExpiry / time.Second)
	c.MaximumMessageExpiryInterval = 0 // messages expire when their publisher says so
	c.MaximumClientWritesPending = 1   // conn has the messages
	c.MaximumInflight = journal.MaxFlights
	c.ReceiveMaximum = receiveMaximum
	c.TopicAliasMaximum = 0
	return c
}

// Ready is closed when the broker accepts connections.
func (b *Broker) Ready() <-chan struct{} { return b.ready }

// Addr is where the broker listens without TLS, nil if nowhere. It waits until the broker is ready.
func (b *Broker) Addr() net.Addr {
	<-b.ready
	return b.addr
}

// AddrTLS is Addr for TLS.
func (b *Broker) AddrTLS() net.Addr {
	<-b.ready
	return b.addrTLS
}

// Run serves until ctx is done. Then it reads no more, commits and acknowledges what it has read,
// and returns. It can be called once.
func (b *Broker) Run(ctx context.Context) (err error) {
	doors, err := b.listen()
	defer doors.close()
	if err != nil {
		return fmt.Errorf("mqtt: %w", err)
	}
	if err := b.server.AddHook(&hook{b: b}, nil); err != nil {
		return fmt.Errorf("mqtt: %w", err)
	}
	if err := b.restore(); err != nil {
		return fmt.Errorf("mqtt: %w", err)
	}
	if b.file != nil {
		defer func() { err = errors.Join(err, b.file.Close()) }()
	}
	if err := b.server.Serve(); err != nil {
		return fmt.Errorf("mqtt: %w", err)
	}
	close(b.ready)

	commits, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	var work sync.WaitGroup
	work.Go(func() { b.collect.Run(commits) })
	work.Go(func() { b.tidy(ctx) })
	for _, ln := range doors {
		work.Go(func() { b.accept(ln) })
	}

	<-ctx.Done()
	doors.close()
	b.stop()
	patience := time.AfterFunc(b.o.Tuning.DrainFor, giveUp)
	defer patience.Stop()
	b.collect.Close()
	work.Wait()
	for _, c := range b.all() {
		b.expel(c, packets.ErrServerShuttingDown)
	}
	b.wg.Wait()
	return b.server.Close()
}

// accept takes connections until the listener is closed. It pauses after every few. A flood of
// them then waits in the system's queue, and not in front of the sensors that are connected.
func (b *Broker) accept(ln net.Listener) {
	for n := 1; ; n++ {
		if n%4 == 0 {
			time.Sleep(time.Millisecond)
		}
		nc, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // too many open files, say
			b.o.Logger.Warn("cannot accept a connection", "err", err)
			time.Sleep(50 * time.Millisecond)
			continue
		}
		c := newConn(b, nc)
		if !b.enter(c) {
			_ = nc.Close()
			continue
		}
		go func() {
			defer b.leave(c)
			b.serve(c)
		}()
	}
}

// stop lets no connection in and reads from none.
func (b *Broker) stop() {
	b.mu.Lock()
	b.stops = true
	b.mu.Unlock()
	for _, c := range b.all() {
		c.drain()
	}
}

func (b *Broker) all() []*conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make([]*conn, 0, len(b.conns))
	for c := range b.conns {
		out = append(out, c)
	}
	return out
}

// serve speaks with one client until it goes, whatever it sends.
func (b *Broker) serve(c *conn) {
	_ = c.Conn.SetReadDeadline(time.Now().Add(b.o.ConnectTimeout))
	defer func() { <-c.closed }()
	defer close(c.over)
	defer c.Close()
	defer func() { b.promised.Add(-int64(c.promises.large)) }()
	defer b.sessions.left(c)
	defer func() { c.part() }()
	defer c.letIn()
	defer b.detach(c)
	defer func() {
		if r := recover(); r != nil { // the library does, on some malformed packets
			b.m.Dropped.WithLabelValues("panic").Inc()
			b.o.Logger.Warn("a client sent a packet that cannot be decoded", "remote", c.RemoteAddr().String(), "err", r)
			b.o.Logger.Debug("where the packet failed", "stack", string(debug.Stack()))
			b.abandon(c)
		}
	}()
	err := c.awaitConnect()
	if err == nil {
		err = b.server.EstablishConnection("mqtt", c)
	}
	b.refused(c, err)
	b.o.Logger.Debug("a connection ended", "remote", c.RemoteAddr().String(), "err", err)
}

// detach tells the journal that a client has gone.
func (b *Broker) detach(c *conn) {
	if cl := c.client.Load(); cl != nil {
		b.journal.Detach(&c.reader, cl.Properties.Props.SessionExpiryInterval) // a DISCONNECT may change it
	}
}

// abandon does for a client what the library could not do, because it panicked.
func (b *Broker) abandon(c *conn) {
	cl := c.client.Load()
	if cl == nil {
		return
	}
	cl.Stop(packets.ErrMalformedPacket)
	if w := cl.Properties.Will; w.Flag != 0 {
		pk := packets.Packet{
			FixedHeader: packets.FixedHeader{Type: packets.Publish, Qos: w.Qos, Retain: w.Retain},
			TopicName:   w.TopicName, Payload: w.Payload, PacketID: uint16(w.Qos),
			Properties: packets.Properties{User: w.User},
		}
		b.deliver(journal.NewPost(cl.ID, c.version, &pk))
	}
	if cur, ok := b.server.Clients.Get(cl.ID); ok && cur == cl {
		b.server.Clients.Delete(cl.ID)
		b.sessions.drop(cl.ID, c.session)
	}
}

// expel ends a connection, with a reason where the protocol has room for one.
func (b *Broker) expel(c *conn, why packets.Code) {
	switch cl := c.client.Load(); {
	case cl == nil:
		_ = c.Close()
	case c.version == 5:
		_ = b.server.DisconnectClient(cl, why)
	default:
		cl.Stop(why)
	}
}
