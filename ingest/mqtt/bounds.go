package mqtt

import (
	"context"
	"fmt"
	"time"

	"github.com/minitrue/minitrue/remote/access"
)

// enter registers a connection, unless there are too many of all, or from its address.
func (b *Broker) enter(c *conn) bool {
	from := access.Host(c.RemoteAddr().String())
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.stops:
		return false
	case len(b.conns) >= b.o.MaxConnections:
		b.m.refused.WithLabelValues("connections").Inc()
		return false
	case b.many["from "+from] >= b.o.AddressConnections:
		b.m.refused.WithLabelValues("address_connections").Inc()
		if b.denied.first("connections from "+from, b.o.Now().Unix()/60) {
			b.o.Logger.Warn("refused a connection: its address has too many; raise limits: connections_per_address if devices share one",
				"remote", from, "connections", b.o.AddressConnections)
		}
		return false
	}
	b.conns[c] = struct{}{}
	b.count(c, "from "+from)
	b.wg.Add(1)
	b.m.Connections.Set(float64(len(b.conns)))
	return true
}

// enterUser counts the connection for its user. It returns false when the user has too many.
func (b *Broker) enterUser(c *conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.user == nil {
		return true
	}
	if b.many["user "+c.user.Name] >= b.o.UserConnections {
		return false
	}
	b.count(c, "user "+c.user.Name)
	return true
}

func (b *Broker) count(c *conn, as string) {
	b.many[as]++
	c.counted = append(c.counted, as)
}

func (b *Broker) leave(c *conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.conns, c)
	for _, as := range c.counted {
		if b.many[as]--; b.many[as] == 0 {
			delete(b.many, as)
		}
	}
	b.m.Connections.Set(float64(len(b.conns)))
	b.wg.Done()
}

// account tells the broker how much waits for this reader; true: too much waits for all. The caller
// holds mu.
func (c *conn) account() bool {
	n := int64(len(c.out) + c.under)
	change := n - c.told
	c.told = n
	return c.b.outgoing.Add(change) > int64(c.b.o.OutBytes)
}

// evicted tells of a session that goes. Its client is told at the next CONNECT: no session is
// present.
func (b *Broker) evicted(x *session, of int) {
	id, limit := x.out.ClientID, [...]string{"all", "user", "address"}[of]
	b.server.Clients.Delete(id)
	b.m.evicted.WithLabelValues(limit).Inc()
	if b.denied.first("evicted "+limit, b.o.Now().Unix()/60) {
		b.o.Logger.Warn("there are too many sessions: the one whose client has been away longest ends", "client", fmt.Sprintf("%.128q", id), "limit_of", limit)
	}
}

// tidy forgets what nobody waits for, and writes the file, once a second.
func (b *Broker) tidy(ctx context.Context) {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			b.journal.Tidy()
			b.file.Write()
		}
	}
}

// lost tells that a session does not get messages.
func (b *Broker) lost(client string, n int) {
	b.m.lost.Add(float64(n))
	if b.denied.first("lost "+client, b.o.Now().Unix()/60) {
		b.o.Logger.Warn("too many messages wait for a subscriber: the oldest are dropped", "client", fmt.Sprintf("%.128q", client), "messages", n)
	}
}
