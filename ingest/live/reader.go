package live

import (
	"context"
	"sync/atomic"

	"github.com/minitrue/minitrue/chunk/series"
)

// sample is a sample on its way to a reader, with a key of its own.
type sample struct {
	key []byte
	series.Sample
}

// maxQueued bounds the bytes of keys that wait for one reader. Each sample counts its whole key.
const maxQueued = 1 << 20

// reader is a WebSocket, or another node that asks for one of its readers.
type reader struct {
	feed *Feed
	*filter
	kind   int
	queue  chan sample
	queued atomic.Int64  // bytes of keys in queue
	lost   atomic.Uint64 // dropped samples that the reader was not told about yet
	links  links         // to other nodes
}

// put queues a sample. It never waits, but drops the sample when the queue is full.
func (r *reader) put(s sample) {
	if r.reserve(s) {
		select {
		case r.queue <- s:
			return
		default:
			r.queued.Add(-int64(len(s.key)))
		}
	}
	r.lose(1)
}

// lose counts samples that the reader does not get, and wakes its goroutine to tell it.
func (r *reader) lose(n int) {
	r.feed.dropped.Add(float64(n))
	r.lost.Add(uint64(n))
	r.links.changed() // tell the reader, even if no more samples come
}

// pass queues a sample of another node. It waits for room, so the other node drops the excess.
func (r *reader) pass(ctx context.Context, s sample) error {
	if !r.reserve(s) {
		r.lose(1)
		return nil
	}
	select {
	case r.queue <- s:
		return nil
	case <-ctx.Done():
		r.took(s)
		return ctx.Err()
	}
}

func (r *reader) reserve(s sample) bool {
	n := int64(len(s.key))
	if r.queued.Add(n) > maxQueued {
		r.queued.Add(-n)
		return false
	}
	return true
}

// took frees the room of a sample that left the queue.
func (r *reader) took(s sample) { r.queued.Add(-int64(len(s.key))) }
