package write

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/minitrue/minitrue/chunk/series"
)

// seriesCache remembers the route of a series, and which writers of the route have stored its
// labels. Those writers can be sent the id of the series alone. A cache belongs to one ring. It
// may forget a series, and it may be wrong: a node that does not know an id says so. The zero
// value is usable.
type seriesCache struct {
	entries atomic.Pointer[[]cacheEntry] // the length is a power of two; nil: the cache is empty

	mu      sync.Mutex // guards evicted, and writes to entries
	evicted int        // entries replaced since the table was made
}

// cacheEntry is one series, or 0. The bits of the id that are missing from it choose the bucket,
// so an entry never matches another series. That also holds while only one half of an entry is
// written.
type cacheEntry struct {
	hi atomic.Uint64 // upper half of the id
	lo atomic.Uint64 // 40 bits of the id, 16 bits of the route, and a bit for each of its first eight writers
}

const (
	entryWriters = 8
	entryRoute   = 16
	entryLow     = entryRoute + entryWriters // bits of lo that are not the id's
	bucket       = 4                         // entries in a bucket: one cache line
	minEntries   = 1 << 12
	maxEntries   = 1 << 22 // 64 MiB
)

// bucketOf returns the bucket of an id.
func bucketOf(entries []cacheEntry, id series.ID) *[bucket]cacheEntry {
	at := id.Lo * bucket & uint64(len(entries)-1)
	return (*[bucket]cacheEntry)(entries[at:])
}

// is reports whether the entry is that of a series.
func (m *cacheEntry) is(id series.ID) bool {
	return m.hi.Load() == id.Hi && (m.lo.Load()^id.Lo)>>entryLow == 0 && m.lo.Load()<<(64-entryLow) != 0
}

// lookup finds the route of each id, and a bit for each writer that knows the series. The route is
// none if the series is not in the cache.
func (k *seriesCache) lookup(ids []series.ID, route []int32, writers []uint8) {
	entries := k.entries.Load()
	if entries == nil {
		for i := range ids {
			route[i], writers[i] = none, 0
		}
		return
	}
	for len(ids) > 0 {
		n := min(len(ids), lookAhead)
		lookupFew(*entries, ids[:n], route, writers)
		ids, route, writers = ids[n:], route[n:], writers[n:]
	}
}

// lookAhead is how many buckets are loaded before the first is read, so that the processor waits
// for many cache lines at once.
const lookAhead = 64

// lookupFew is lookup for lookAhead ids at most. Its inner loop has no branches.
func lookupFew(entries []cacheEntry, ids []series.ID, route []int32, writers []uint8) {
	for _, id := range ids {
		bucketOf(entries, id)[0].lo.Load() // an atomic load, which no compiler leaves out
	}
	for i, id := range ids {
		in, found := bucketOf(entries, id), uint64(0)
		for j := range in {
			lo := in[j].lo.Load()
			differs := in[j].hi.Load() ^ id.Hi | (lo^id.Lo)>>entryLow
			found |= lo & uint64(int64((differs-1)&^differs)>>63) // all bits of lo if differs is 0
		}
		found &= 1<<entryLow - 1
		route[i], writers[i] = int32(found>>entryWriters), uint8(found)
		if uint8(found) == 0 {
			route[i] = none
		}
	}
}

// learn notes that a writer of a route knows series.
func (k *seriesCache) learn(ids []series.ID, r *route, writer int) {
	if writer >= entryWriters {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	entries := k.entries.Load()
	if entries == nil || k.evicted > len(*entries)/8 && len(*entries) < maxEntries {
		n := minEntries
		if entries != nil {
			n = 2 * len(*entries) // empty: the next answers fill it
		}
		grown := make([]cacheEntry, n)
		entries, k.evicted = &grown, 0
		k.entries.Store(entries)
	}
	for _, id := range ids {
		in := bucketOf(*entries, id)
		to, free := -1, -1
		for i := range in {
			switch {
			case in[i].lo.Load() == 0:
				free = i
			case in[i].is(id):
				to = i
			}
		}
		switch {
		case to >= 0:
			in[to].lo.Or(1 << writer)
			continue
		case free < 0:
			free = int(id.Hi >> 32 % bucket)
			k.evicted++
		}
		in[free].hi.Store(id.Hi)
		in[free].lo.Store(id.Lo>>entryLow<<entryLow | uint64(r.index)<<entryWriters | 1<<writer)
	}
}

// forget removes series that a writer did not know.
func (k *seriesCache) forget(ids []series.ID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	entries := k.entries.Load()
	if entries == nil {
		return
	}
	for _, id := range ids {
		in := bucketOf(*entries, id)
		for i := range in {
			if in[i].is(id) {
				in[i].lo.Store(0)
				in[i].hi.Store(0)
			}
		}
	}
}

// mustKnow returns a bit for each writer of a route that gets the write now. They all must know a
// series before it is sent by its id.
func (co *coordinator) mustKnow(r *route) (writers uint8) {
	if co.written.fromHint || len(r.writers) > entryWriters { // nodes need the labels to apply later deletes to a hint
		return 0
	}
	for j, n := range r.writers {
		if int(n) != co.v.Self && co.v.Members[n].Up {
			writers |= 1 << j
		}
	}
	return writers
}

// labelledSeries lists the series whose labels are in a body. A node that has stored the body
// knows them.
type labelledSeries struct {
	routes *routes
	ids    []series.ID
	runs   []labelledRun
}

// labelledRun is the series of one route, up to an index in ids.
type labelledRun struct {
	route *route
	end   int
}

func (f *labelledSeries) reset() { *f = labelledSeries{ids: f.ids[:0], runs: f.runs[:0]} }

// add adds series of a route.
func (f *labelledSeries) add(r *route, list []int32, ids []series.ID) {
	for _, i := range list {
		f.ids = append(f.ids, ids[i])
	}
	if len(list) > 0 {
		f.runs = append(f.runs, labelledRun{r, len(f.ids)})
	}
}

// join adds the series of another body if both are for the same ring.
func (f *labelledSeries) join(o *labelledSeries) {
	if f.routes == nil {
		f.routes = o.routes
	}
	if f.routes != o.routes {
		return
	}
	for _, r := range o.runs {
		f.runs = append(f.runs, labelledRun{r.route, len(f.ids) + r.end})
	}
	f.ids = append(f.ids, o.ids...)
}

// learn updates the cache from the node's answer to a body.
func (l *sender) learn(b *body, a *writeAnswer, err error) {
	rs := b.labelled.routes
	if rs == nil || rs != l.w.routes.Load() {
		return
	}
	if errors.Is(err, series.ErrUnknownSeries) {
		var named series.Batch
		if decodeIDBlock(&named, b.b[:b.idBlock]) == nil {
			rs.cache.forget(named.IDs)
		}
		l.unknown.Inc()
		return
	}
	if err != nil || !a.IDBlocks || len(a.Rejected) > 0 || len(b.labelled.ids) == 0 {
		return
	}
	n, from := rs.ring.Index(l.id), 0
	for _, run := range b.labelled.runs {
		if j := slices.Index(run.route.writers, uint16(n)); n >= 0 && j >= 0 {
			rs.cache.learn(b.labelled.ids[from:run.end], run.route, j)
		}
		from = run.end
	}
}
