package gossip

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard/merkle"
)

// maxBroadcast is the size in bytes of the largest broadcast: it must fit into a packet. Larger
// records travel by comparison.
const maxBroadcast = 1100

// broadcast passes records on in one message, so that other nodes apply them together.
func (c *Membership) broadcast(records []merkle.Record) {
	if len(records) == 0 || c.ml.Load() == nil {
		return
	}
	var body []byte
	keys := make([]string, len(records))
	for i, r := range records {
		body, keys[i] = r.AppendTo(body), r.Key
	}
	b := c.message(kindRecords, body)
	if len(b) > maxBroadcast {
		return
	}
	c.queue.QueueBroadcast(&recordBroadcast{strings.Join(keys, " "), b})
}

// recordBroadcast is a message with records. memberlist repeats it until all nodes should have it,
// or until there is a newer one with the same keys.
type recordBroadcast struct {
	keys string
	b    []byte
}

func (r *recordBroadcast) Name() string    { return r.keys }
func (r *recordBroadcast) Message() []byte { return r.b }
func (r *recordBroadcast) Finished()       {}
func (r *recordBroadcast) Invalidates(o memberlist.Broadcast) bool {
	other, ok := o.(*recordBroadcast)
	return ok && other.keys == r.keys
}

// receive handles messages, one at a time.
func (c *Membership) receive(ctx context.Context) {
	turns := make(chan struct{}, 8) // answers under way: a slow peer must not delay the others
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-c.inbox:
			c.metrics.received.Add(float64(len(b)))
			m, err := decodeMessage(b)
			var answers [][]byte
			if err == nil {
				answers, err = c.answer(m)
			}
			if err != nil {
				c.metrics.refused.WithLabelValues("message").Inc()
				c.log.Debug("refused a message", "peer", m.addr, "err", err)
			}
			if len(answers) == 0 {
				continue
			}
			select {
			case turns <- struct{}{}:
				go func() {
					defer func() { <-turns }()
					for _, a := range answers {
						c.send(m.addr, a)
					}
				}()
			default:
				c.metrics.dropped.Inc()
			}
		}
	}
}

// answer handles a message and returns the answers for its sender.
func (c *Membership) answer(m message) ([][]byte, error) {
	id, other, err := parseMember(m.member)
	if err != nil {
		return nil, err
	}
	switch {
	case m.kind == kindHello || m.kind == kindAnswer:
		return c.meetDuplicate(m, id, other)
	case m.kind == kindClaim:
		c.claimed(m)
		return nil, nil
	case id == c.identity.ID, m.cluster != *c.cluster.Load() || m.cluster == "":
		return nil, nil // from another run of this node, or from another cluster
	}
	switch m.kind {
	case kindRoot, kindAsk:
		return c.answerRoot(m, id)
	case kindDigests:
		return c.answerDigests(m)
	case kindOffer:
		return c.answerOffer(m, id)
	case kindRecords:
		records, err := merkle.DecodeRecords(m.body)
		if err == nil {
			c.merge(records, shortID(id))
		}
		return nil, err
	}
	return nil, nil
}

func (c *Membership) answerRoot(m message, id string) ([][]byte, error) {
	theirs, err := decodeRoot(m.body)
	if err != nil {
		return nil, err
	}
	root := *c.root.Load()
	if theirs == root {
		c.noteSynced(id)
		if m.kind == kindAsk {
			return [][]byte{c.message(kindRoot, root.AppendTo(nil))}, nil
		}
		return nil, nil
	}
	c.mu.Lock()
	digests := c.set.Digests()
	c.mu.Unlock()
	return [][]byte{c.message(kindDigests, merkle.AppendDigests(nil, digests[:]))}, nil
}

// maxOffer is the approximate size in bytes of a message with records. Larger ones would take long
// on a slow link.
const maxOffer = 256 << 10

// answerDigests offers all records of the buckets that differ. A peer that asks again too soon
// gets nothing, because it may still be busy with the last offer.
func (c *Membership) answerDigests(m message) ([][]byte, error) {
	theirs, err := merkle.DecodeDigests(m.body)
	if err != nil || len(theirs) != merkle.Buckets {
		return nil, errMessage
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(c.offeredAt, func(_ string, at time.Time) bool { return now.Sub(at) > 2*c.o.Interval })
	if _, ok := c.offeredAt[m.member]; ok {
		return nil, nil
	}
	c.offeredAt[m.member] = now
	ours := c.set.Digests()
	var offers [][]byte
	body, these := make([]byte, 8), buckets(0)
	for i := range ours {
		if ours[i] == theirs[i] {
			continue
		}
		these.add(i)
		for _, r := range c.set.Bucket(i) {
			body = r.AppendTo(body)
		}
		if len(body) > maxOffer {
			binary.BigEndian.PutUint64(body, uint64(these))
			offers = append(offers, c.message(kindOffer, body))
			body, these = make([]byte, 8), 0
		}
	}
	if these != 0 {
		binary.BigEndian.PutUint64(body, uint64(these))
		offers = append(offers, c.message(kindOffer, body))
	}
	return offers, nil
}

// answerOffer merges records, and returns those that are newer here or missing there.
func (c *Membership) answerOffer(m message, id string) ([][]byte, error) {
	these, records, err := decodeOffer(m.body)
	if err != nil {
		return nil, err
	}
	c.merge(records, shortID(id))
	theirs := map[string]merkle.Record{}
	for _, r := range records {
		theirs[r.Key] = r
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var body []byte
	for i := range merkle.Buckets {
		if !these.has(i) {
			continue
		}
		for _, r := range c.set.Bucket(i) {
			if t, ok := theirs[r.Key]; !ok || t.Compare(r) < 0 {
				body = r.AppendTo(body)
			}
		}
	}
	if body == nil {
		return nil, nil
	}
	return [][]byte{c.message(kindRecords, body)}, nil
}

// send sends a message of any size to a peer.
func (c *Membership) send(addr string, b []byte) error {
	host, port, err := splitHostPort(addr)
	if err != nil {
		return err
	}
	ip := net.ParseIP(host)
	if ip == nil {
		return fmt.Errorf("%q is no address", host)
	}
	c.metrics.sent.Add(float64(len(b)))
	return c.ml.Load().SendReliable(&memberlist.Node{Addr: ip, Port: uint16(port)}, b)
}

// syncLoop sends the root to a random member at each interval. It also ends changes that are
// complete, and removes old deletes.
func (c *Membership) syncLoop(ctx context.Context) {
	for throttle.Sleep(ctx, jitter(c.o.Interval)) == nil {
		c.merge(nil, "several")
		if m, ok := c.random(); ok && *c.cluster.Load() != "" {
			b := c.message(kindRoot, c.root.Load().AppendTo(nil))
			c.metrics.sent.Add(float64(len(b)))
			if err := c.ml.Load().SendToAddress(memberlist.Address{Addr: m.addr}, b); err != nil {
				c.log.Debug("a peer cannot be reached", "peer", m.addr, "err", err)
			}
		}
		if err := c.finish(); err != nil {
			c.log.Error("a change does not end", "err", err)
		}
		if err := c.sweep(); err != nil {
			c.log.Error("old deletes are not swept", "err", err)
		}
		err := c.save() // again, if it failed before
		c.mu.Lock()
		c.warn("save", err != nil, "what the cluster knows is not on the disk, and it is tried on", "err", err)
		c.mu.Unlock()
	}
}

// farewell tells all members directly that this node was removed. A broadcast might not reach them
// any more.
func (c *Membership) farewell() {
	var body []byte
	c.mu.Lock()
	for _, prefix := range []string{nodePrefix, addrPrefix, copiedPrefix} {
		if r, ok := c.set.Record(prefix + c.identity.ID); ok {
			body = r.AppendTo(body)
		}
	}
	c.mu.Unlock()
	b := c.message(kindRecords, body)
	done := make(chan struct{})
	others := c.others()
	for _, m := range others {
		go func() {
			if err := c.send(m.addr, b); err != nil {
				c.log.Debug("a peer does not hear the goodbye", "peer", m.addr, "err", err)
			}
			done <- struct{}{}
		}()
	}
	for range others {
		<-done
	}
}

// jitter returns a random time around d, so that nodes do not act at the same moment.
func jitter(d time.Duration) time.Duration { return d*3/4 + rand.N(d/2+1) }
