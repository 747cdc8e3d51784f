package journal

import (
	"sync/atomic"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/minitrue/minitrue/remote/access"
)

// Reader is the connection of a client. It takes the client's messages out of the journal. The
// fields are set before Attach.
type Reader struct {
	Wake      func()          // tells that Waits has become true; it does not block
	Cut       func()          // ends the connection, since its client reads too slowly; it does not block
	Allowed   *access.Filters // topics that the client may get; nil: all
	Quota     int             // messages that the client may have unacknowledged; 0 means MaxFlights
	MaxPacket uint32          // bytes of a packet that it takes; 0: any

	news       atomic.Bool // the journal has messages
	version    byte        // of the client's protocol
	subscriber *Subscriber // the journal's lock guards it; nil: not attached yet
}

const (
	// WriteBytes is how much Append returns at most, but for the last message.
	WriteBytes = 64 << 10

	takeMost = 128 // messages at once
)

// Waits reports whether the journal has messages for the client.
func (r *Reader) Waits() bool { return r.news.Load() }

// hear tells that the journal has messages.
func (r *Reader) hear() {
	if !r.news.Swap(true) {
		r.Wake()
	}
}

func (r *Reader) may(topic string) bool { return r.Allowed == nil || r.Allowed.Cover(topic) }

// Append appends the next packets for the client, as many as are written at once.
func (j *Journal) Append(out []byte, r *Reader) []byte {
	now := time.Now().Unix()
	for len(out) < WriteBytes && r.news.Swap(false) {
		for _, d := range j.take(r) {
			start := len(out)
			out = d.encode(out, r.version, now)
			if size := len(out) - start; size == 0 || r.MaxPacket > 0 && size > int(r.MaxPacket) {
				out = out[:start] // the client does not take it, or it has expired
				j.Answered(r, packets.Puback, d.id, true)
			}
		}
	}
	return out
}

// Backlog returns the bytes of the messages that the client has not got yet.
func (j *Journal) Backlog(r *Reader) (bytes int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := r.subscriber; s != nil && s.reader == r {
		for q := range s.fed {
			_, size := s.backlogIn(q, s.read)
			bytes += size
		}
	}
	return bytes
}

// take returns what the connection gets next. More may wait when it sets news.
func (j *Journal) take(r *Reader) []delivery {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := r.subscriber
	if s == nil || s.reader != r {
		return nil
	}
	s.blocked = false
	var out []delivery
	for ; s.next < len(s.flights); s.next++ {
		f := &s.flights[s.next]
		switch {
		case f.finished:
			continue
		case len(out) >= takeMost:
			r.news.Store(true)
			return out
		case !f.release && s.open >= r.Quota:
			s.blocked = true
			return out
		case !f.release:
			f.again, f.counts = true, true
			s.open++
		}
		out = append(out, f.delivery)
	}
	return s.fresh(out, r, j.last)
}

// Answered notes a PUBACK, PUBREC or PUBCOMP. It returns false when no message waits for one.
// refused says that the client does not take the message.
func (j *Journal) Answered(r *Reader, kind byte, id uint16, refused bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := r.subscriber
	if s == nil || s.reader != r || len(s.flights) == 0 || id == 0 {
		return false
	}
	i := (int(id) - int(s.flights[0].id) + 65535) % 65535
	if i >= s.next || s.flights[i].finished {
		return false
	}
	f := &s.flights[i]
	if kind == packets.Pubrec && !refused {
		f.release = true
		return true
	}
	f.finished = true
	if f.counts {
		s.open--
	}
	for len(s.flights) > 0 && s.flights[0].finished {
		s.land()
		j.save(s, false)
	}
	if s.blocked {
		r.hear()
	}
	return true
}
