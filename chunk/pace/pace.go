package pace

import (
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk"
)

// Least and most time for which a reading is current, in ms.
const (
	Least = int64(5 * time.Minute / time.Millisecond)
	most  = int64(25 * time.Hour / time.Millisecond)
)

// Pauses is how many pauses before a reading decide what is usual.
const Pauses = 6

const (
	memory = int64(50 * time.Hour / time.Millisecond) // readings that are older do not count
	often  = 2 * Least / 5                            // a usual pause up to this changes nothing
	brisk  = Pauses/2 + 2                             // so many samples with short pauses outweigh all earlier pauses
)

// From returns the time from which samples matter to a reader from mint on. Times are in ms.
func From(mint int64) int64 {
	if mint < math.MinInt64+most+memory {
		return math.MinInt64
	}
	return mint - most - memory
}

// Oldest returns the time of the oldest reading that may be current at mint. Times are in ms.
func Oldest(mint int64) int64 { return max(mint, math.MinInt64+most) - most }

// Tail finds out whether the last reading of a series may be current for more than 5 minutes. It
// gets the chunks from the last one backwards. The zero value is ready.
type Tail struct {
	samples uint64
	first   int64 // time of the earliest sample so far
	long    bool  // a pause is long
}

// Prepend adds the chunk before those that were added. It needs no values.
func (t *Tail) Prepend(c *chunk.Chunk) {
	t.long = t.long || t.samples > 0 && t.first-c.MaxTime > often || c.Pauses(often)
	t.samples, t.first = t.samples+c.Samples, c.MinTime
}

// Done reports whether earlier chunks would change nothing.
func (t *Tail) Done() bool { return t.long || t.samples >= brisk }

// Seldom reports whether the last reading may be current for more than 5 minutes.
func (t *Tail) Seldom() bool { return t.long || t.samples < brisk }

// Brisk reports whether all pauses in and between some chunks are so short that [Hold] repeats
// nothing.
func Brisk(cs []chunk.Chunk) bool {
	var t Tail
	for i := len(cs) - 1; i >= 0 && !t.long; i-- {
		t.Prepend(&cs[i])
	}
	return !t.long
}

// Gap reports whether a reader of [mint, maxt] (ms) may miss readings that are still current. That
// takes 5 minutes without a sample. The chunks are in time order. A reader does not look into a
// chunk without data, so a gap in there may go unnoticed.
//
// Buckets have lost their times. They show a gap only if they have few samples or long pauses.
func Gap(cs []chunk.Chunk, mint, maxt int64) bool {
	if len(cs) == 0 {
		return true
	}
	samples, coarse := uint64(0), false
	for i := range cs {
		c, limit := &cs[i], Least
		if c.Encoding == chunk.Downsampled {
			coarse, limit = true, often
		}
		if i > 0 && c.MinTime-cs[i-1].MaxTime > Least || c.Pauses(limit) {
			return true
		}
		samples += c.Samples
	}
	open := cs[0].MinTime >= mint+Least || cs[len(cs)-1].MaxTime <= maxt-Least
	return open && (!coarse || samples <= Pauses)
}

// Holds reports whether [Hold] would repeat a reading for a reader from mint (ms) on.
func Holds(s *chunk.Columns, mint int64) bool {
	for i, t := range s.T {
		if (i+1 == len(s.T) || s.T[i+1]-t > Least && s.T[i+1] > mint) && Current(s, i) > Least {
			return true
		}
	}
	return false
}

// Current returns how long (ms) sample i is current. The samples are in time order. After a stale
// marker, Prometheus watches the series, and the marker says when it ends.
func Current(s *chunk.Columns, i int) int64 {
	var buf [Pauses]int64
	all := buf[:0]
	for k := i; k >= 0 && k >= i-Pauses && s.T[i]-s.T[k] <= memory; k-- {
		if value.IsStaleNaN(s.V[k]) {
			return Least
		}
		if k < i {
			all = append(all, s.T[k+1]-s.T[k])
		}
	}
	if len(all) == 0 {
		return Least
	}
	slices.Sort(all)
	return min(max(all[len(all)/2]/2*5, Least), most)
}

// Hold appends the samples in [mint, maxt] to dst. It repeats each reading every 5 minutes while it
// is current, and ends it with a stale marker. So a reader that looks back 5 minutes sees what is
// current.
func Hold(dst, s *chunk.Columns, mint, maxt int64) {
	if n := len(s.T); n > 0 && mint < maxt {
		room := n + int((min(maxt, s.T[n-1]+most)-max(mint, s.T[0]))/Least)
		dst.T, dst.V = slices.Grow(dst.T, max(room, 0)), slices.Grow(dst.V, max(room, 0))
	}
	add := func(t int64, v float64) {
		if mint <= t && t <= maxt {
			dst.T, dst.V = append(dst.T, t), append(dst.V, v)
		}
	}
	for i, t := range s.T {
		v, next := s.V[i], int64(math.MaxInt64)
		add(t, v)
		if i+1 < len(s.T) {
			if next = s.T[i+1]; next <= mint || next-t <= Least {
				continue
			}
		}
		end := t + Current(s, i)
		if end == t+Least {
			continue
		}
		for at := t + Least; at < min(end, next) && at <= maxt; at += Least {
			add(at, v)
		}
		if end < next {
			add(end, math.Float64frombits(value.StaleNaN))
		}
	}
}
