package mqtt

import (
	"cmp"
	"context"
	"time"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/ingest/mqtt/journal"
	"github.com/minitrue/minitrue/remote/access"
)

// Some work of the broker can wait: to let a client in, to subscribe it, to deliver messages to it,
// and to read a large packet. A sensor must not wait for its acknowledgement behind thousands of
// clients with such work. So the work is charged to the user's quota, and then waits for a slot.
//
// The costs are processor time, with the system calls and the garbage that the work causes.
const (
	connectCost   = 400 * time.Microsecond
	subscribeCost = 200 * time.Microsecond
	deliveryCost  = 40 * time.Microsecond
	writeCost     = 10 * time.Nanosecond  // for each byte that is delivered
	readCost      = 200 * time.Nanosecond // for each byte of a large packet; sessions keep it in their file
)

// share is a connection's part in the quota and the slots.
type share struct {
	turns  context.Context // names the user, and ends with the connection
	part   func()          // leaves the quota
	ticket int             // of the slot that the client has while it is let in; 0: none

	// Of the writing goroutine alone.
	paid time.Duration // for the next delivery
	due  time.Time     // of the next delivery
}

// join waits until a client that has logged in may come in. Without a login, its address is the
// user.
func (c *conn) join() {
	c.turns, c.part = c.b.o.Quota.Join(c.open, cmp.Or(c.user.name(), access.Host(c.RemoteAddr().String())))
	slot.Spend(c.turns, connectCost+readCost*time.Duration(c.promises.large)) // a large packet may have begun
	c.ticket = c.takeSlot()
}

// letIn frees the slot of a client that was let in, or has gone.
func (c *conn) letIn() {
	if c.ticket != 0 {
		c.b.slots.Free(c.ticket)
		c.ticket = 0
	}
}

// readingBytes is how many bytes of a large message are free for each reading in it.
const readingBytes = 256

// refund gives back the cost of a large message, as far as it had readings. So a gateway that sends
// large batches is not slowed down.
func (c *conn) refund(bytes int) {
	if bytes >= largePacket {
		slot.Charge(c.turns, -readCost*time.Duration(min(bytes, readingBytes*len(c.said.Items))))
	}
}

// takeSlot waits for a slot of the broker.
func (c *conn) takeSlot() (ticket int) {
	ticket, _ = c.b.slots.Take(context.WithoutCancel(c.turns))
	return ticket
}

// mayDeliver reports whether the journal has messages for the client, and the quota allows a
// delivery now. It does not wait, because the client must get its acknowledgements meanwhile.
func (c *conn) mayDeliver() bool {
	if !c.reader.Waits() || time.Now().Before(c.due) {
		return false
	}
	// The next message may be a large one. It may also have come during the wait.
	cost := costOf(int(min(c.b.journal.Backlog(&c.reader), int64(c.b.o.PacketMax))))
	if c.paid > 0 && cost <= c.paid+costOf(journal.WriteBytes) {
		return true
	}
	wait := slot.Charge(c.turns, cost-c.paid)
	if c.paid = cost; wait > 0 {
		c.due = time.Now().Add(wait)
		time.AfterFunc(wait, c.Flush)
	}
	return wait == 0
}

// costOf returns the cost of a delivery of so many bytes.
func costOf(bytes int) time.Duration { return deliveryCost + writeCost*time.Duration(bytes) }

// messages appends what the journal has for the client, as much as is written at once.
func (c *conn) messages(out []byte) []byte {
	ticket := c.takeSlot()
	out = c.b.journal.Append(out, &c.reader)
	c.b.slots.Free(ticket)
	slot.Charge(c.turns, costOf(len(out))-c.paid)
	c.paid = 0
	c.mu.Lock()
	c.under = len(out)
	over := c.account()
	c.mu.Unlock()
	if over && len(out) > outShare {
		c.tooSlow()
		return nil
	}
	return out
}
