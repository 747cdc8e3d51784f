package head

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/series"
)

// Memtable holds the samples since the last freeze. It is safe for concurrent appends and reads.
//
// Lock order: the mu of one page, then histMu.
type Memtable struct {
	registry *Registry
	pages    [1 << 10]atomic.Pointer[[1 << 10]atomic.Pointer[page]]
	pageMu   sync.Mutex // held to add a page
	blocks   *slab[entries]
	pieces   *slab[piece]
	closed   *slab[closedChunk]

	histMu sync.Mutex // guards hists
	hists  map[Ref]*histograms

	seenMu sync.Mutex             // guards seen
	seen   map[int64]*window      // by window with samples
	noted  atomic.Pointer[window] // the window that was last looked up

	samples   atomic.Int64 // appended floats and histograms, including duplicates
	histBytes atomic.Int64 // approximate size of hists
	seenBytes atomic.Int64 // approximate size of seen
	minTime   atomic.Int64
	maxTime   atomic.Int64
}

const pageBits = 8

type entries [1 << pageBits]entry

// page has the entries of neighbouring refs, and one lock for them.
type page struct {
	mu      sync.Mutex // guards the entries and their pieces, and in the active memtable also the accounts of the series
	entries *entries
	logged  [len(entries{}) / 64]atomic.Uint64 // by entry: the log of this memtable has its key
}

// NewMemtable returns an empty memtable. Of all memtables of a registry, only one at a time may be
// appended to.
func NewMemtable(r *Registry) *Memtable {
	m := &Memtable{
		registry: r, blocks: newSlab[entries](6), pieces: newSlab[piece](14), closed: newSlab[closedChunk](12),
		hists: map[Ref]*histograms{}, seen: map[int64]*window{},
	}
	m.minTime.Store(math.MaxInt64)
	m.maxTime.Store(math.MinInt64)
	return m
}

// Release frees the memory. Nobody may use the memtable any more.
func (m *Memtable) Release() {
	m.blocks.release()
	m.pieces.release()
	m.closed.release()
}

// page returns the page of a ref, or nil.
func (m *Memtable) page(ref Ref) *page {
	i := uint32(ref) >> pageBits
	dir := m.pages[i>>10].Load()
	if dir == nil {
		return nil
	}
	return dir[i&(1<<10-1)].Load()
}

// makePage returns the page of a ref, and makes it if needed.
func (m *Memtable) makePage(ref Ref) *page {
	if p := m.page(ref); p != nil {
		return p
	}
	m.pageMu.Lock()
	defer m.pageMu.Unlock()
	i := uint32(ref) >> pageBits
	dir := m.pages[i>>10].Load()
	if dir == nil {
		dir = new([1 << 10]atomic.Pointer[page])
		m.pages[i>>10].Store(dir)
	}
	at := &dir[i&(1<<10-1)]
	if at.Load() == nil {
		at.Store(&page{entries: m.blocks.at(m.blocks.add(1))})
	}
	return at.Load()
}

func (p *page) entry(ref Ref) *entry { return &p.entries[ref&(1<<pageBits-1)] }

// Logged reports whether SetLogged was called for a ref.
func (m *Memtable) Logged(ref Ref) bool {
	p := m.makePage(ref)
	i := ref & (1<<pageBits - 1)
	return p.logged[i/64].Load()&(1<<(i%64)) != 0
}

// SetLogged records that the log of this memtable has the key of the series.
func (m *Memtable) SetLogged(ref Ref) {
	i := ref & (1<<pageBits - 1)
	m.makePage(ref).logged[i/64].Or(1 << (i % 64))
}

// piece allocates a piece.
func (m *Memtable) piece() uint32 { return m.pieces.add(1) }

// Append adds the samples of a batch. refs[i] is the ref of b.Series[i]. It skips series that are
// Bad.
func (m *Memtable) Append(b *series.Batch, refs []Ref) {
	var p *page
	var held uint32 = math.MaxUint32
	minT, maxT := int64(math.MaxInt64), int64(math.MinInt64)
	n := int64(0)
	for i := range b.Series {
		s := &b.Series[i]
		if s.Bad || s.Count == 0 {
			continue
		}
		if at := uint32(refs[i]) >> pageBits; at != held {
			if p != nil {
				p.mu.Unlock()
			}
			p = m.makePage(refs[i])
			p.mu.Lock()
			held = at
		}
		e := p.entry(refs[i])
		for _, x := range b.Samples[s.First : s.First+s.Count] {
			m.add(e, refs[i], x.T, x.V)
			minT, maxT = min(minT, x.T), max(maxT, x.T)
		}
		n += int64(s.Count)
	}
	if p != nil {
		p.mu.Unlock()
	}
	if n > 0 {
		m.samples.Add(n)
		m.widen(minT, maxT)
	}
}

// AppendSample adds one sample.
func (m *Memtable) AppendSample(ref Ref, t int64, v float64) {
	p := m.makePage(ref)
	p.mu.Lock()
	m.add(p.entry(ref), ref, t, v)
	p.mu.Unlock()
	m.samples.Add(1)
	m.widen(t, t)
}

func (m *Memtable) widen(minT, maxT int64) {
	for old := m.minTime.Load(); minT < old && !m.minTime.CompareAndSwap(old, minT); old = m.minTime.Load() {
	}
	for old := m.maxTime.Load(); maxT > old && !m.maxTime.CompareAndSwap(old, maxT); old = m.maxTime.Load() {
	}
}

// add adds a sample to an entry. The caller holds the lock of the page.
func (m *Memtable) add(e *entry, ref Ref, t int64, v float64) {
	switch {
	case e.count > 0 && t <= e.t:
		if t < e.t || math.Float64bits(v) != math.Float64bits(e.v) {
			m.addLate(e, t, v)
			m.note(chunk.Window(t), m.registry.Partition(ref))
			m.registry.doubt(ref, t)
		}
		return
	case e.count >= longest(ref), e.count > 0 && chunk.Window(t) != chunk.Window(e.t):
		m.close(e)
	}
	if e.count == 0 {
		m.note(chunk.Window(t), m.registry.Partition(ref))
	}
	m.append(e, t, v)
	m.registry.sum(ref, t, v)
}

// longest returns the maximum number of samples in a chunk of a series. It differs between series.
// Otherwise series that are scraped together would all close their chunks in the same batch, and
// its writer would wait for that.
func longest(ref Ref) uint16 { return chunk.MaxSamples - uint16(ref)%32 }

// latePiece is how many late samples fit in a piece, each as time and value.
const latePiece = 3

func (m *Memtable) addLate(e *entry, t int64, v float64) {
	i := e.nLate % latePiece
	if i == 0 {
		p := m.piece()
		m.pieces.at(p).next = e.late
		e.late = p
	}
	w := &m.pieces.at(e.late).words
	w[2*i], w[2*i+1] = uint64(t), math.Float64bits(v)
	e.nLate++
}

// close closes the open chunk.
func (m *Memtable) close(e *entry) {
	i := m.closed.add(1)
	c := m.closed.at(i)
	*c = closedChunk{prev: e.closed, head: e.head, acc: e.acc, words: e.words, nacc: e.nacc}
	data := m.bytes(make([]byte, 0, sizeOf(e.words, e.nacc)), e.count, e.words, e.head, e.acc, e.nacc)
	stats, err := chunk.Chunk{Encoding: chunk.XOR, Data: data}.Measure()
	if err != nil {
		panic(fmt.Sprintf("a chunk in memory does not decode: %v", err)) // the memory or this package is broken
	}
	c.Stats = stats
	e.closed = i
	e.acc, e.nacc, e.words, e.count, e.head, e.tail = 0, 0, 0, 0, 0, 0
}

// Entries returns about how many series have samples.
func (m *Memtable) Entries() int64 { return int64(m.blocks.next.Load()) << pageBits }

// Closed returns about how many chunks are closed.
func (m *Memtable) Closed() int64 { return int64(m.closed.next.Load()) }

// Samples returns how many samples were appended.
func (m *Memtable) Samples() int64 { return m.samples.Load() }

// Recent returns how many series have their last sample at since (ms) or later. Series with
// histograms always count.
func (m *Memtable) Recent(since int64) int {
	n := 0
	m.eachEntry(func(e *entry) {
		if e.count > 0 && e.t >= since {
			n++
		}
	})
	m.histMu.Lock()
	defer m.histMu.Unlock()
	return n + len(m.hists)
}

// eachEntry calls f for every entry, under the lock of its page.
func (m *Memtable) eachEntry(f func(*entry)) {
	for i := range m.pages {
		dir := m.pages[i].Load()
		if dir == nil {
			continue
		}
		for j := range dir {
			p := dir[j].Load()
			if p == nil {
				continue
			}
			p.mu.Lock()
			for k := range p.entries {
				f(&p.entries[k])
			}
			p.mu.Unlock()
		}
	}
}

// Bounds returns the times of the earliest and the latest sample, in ms. minT is greater than maxT
// if there is none.
func (m *Memtable) Bounds() (minT, maxT int64) { return m.minTime.Load(), m.maxTime.Load() }

// Bytes returns about how much memory the samples take, without the entries.
func (m *Memtable) Bytes() int64 {
	return int64(m.pieces.next.Load())*int64(unsafe.Sizeof(piece{})) +
		int64(m.closed.next.Load())*int64(unsafe.Sizeof(closedChunk{})) + m.histBytes.Load() + m.seenBytes.Load()
}
