package block

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/cache"
)

// A Cache bounds the memory for decompressed parts of open blocks. A reader may still use data
// after the cache has dropped it.
type Cache struct {
	limit    int64
	age      atomic.Uint32
	unpacked atomic.Int64
	zstd     *zstd.Decoder // safe for concurrent use

	labels   *cache.Table[labels.Labels] // by the block's number of the series
	postings *cache.Table[postings]
	rows     *cache.Table[[]Row] // like labels

	mu    sync.Mutex // guards what follows
	queue []*slot    // the full slots
	bytes int64
	lent  int64 // bytes that readers have added to the limit
}

const (
	defaultCache = 64 << 20 // default size of a cache
	hotLabels    = 1 << 20  // bytes of labels, in addition to the limit
	hotPostings  = 1 << 20  // the same for the results of matchers
	hotRows      = 1 << 20  // the same for rows
)

// NewCache returns a cache of at most that many bytes; 0 means 64 MiB.
func NewCache(bytes int64) *Cache {
	if bytes == 0 {
		bytes = defaultCache
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(parquet.MaxPage))
	if err != nil {
		panic(err) // the options are constants
	}
	return &Cache{limit: bytes, zstd: d, labels: cache.New[labels.Labels](12, hotLabels), postings: cache.New[postings](8, hotPostings), rows: cache.New[[]Row](12, hotRows)}
}

// Age makes blocks verify mapped pages again before they trust them. Call it about once a second.
func (c *Cache) Age() { c.age.Add(1) }

// Bytes returns the size of the cache's content.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// Grow makes the cache hold need bytes until shrink is called, as far as a lease can spare them.
func (c *Cache) Grow(need int64, from *budget.Lease) (shrink func()) {
	more := from.Spare(need - c.limit)
	if more == 0 {
		return func() {}
	}
	c.lend(more)
	return sync.OnceFunc(func() {
		c.lend(-more)
		from.Give(more)
	})
}

func (c *Cache) lend(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lent += bytes
	c.evict()
}

// ScanBytes is the cache that one reader needs to unpack each page of a block only once. It has
// room for some data pages, and for the statistics of three row groups, because eviction lags.
const ScanBytes = 3*8*maxFixed*groupRows + 4*pageBytes

// Unpacked returns how many bytes were ever put into the cache.
func (c *Cache) Unpacked() int64 { return c.unpacked.Load() }

// slot holds one decoded value. The cache may empty it at any time.
type slot struct {
	value atomic.Pointer[decoded]
	used  atomic.Bool // it is new, or was read since evict last saw it
	mu    sync.Mutex  // held while decoding, so that only one reader does it
}

// decoded is the value of a slot: a column of fixed width, or a page of byte arrays.
type decoded struct {
	page   []byte
	ends   []uint32 // of a dictionary: by entry, its end in page
	places []uint32 // of a dictionary column: by row, its entry
}

func (d *decoded) size() int64 {
	return int64(len(d.page)) + 4*int64(len(d.ends)+len(d.places)) + 128
}

// get returns the value of a slot, and decodes it if needed.
func (c *Cache) get(s *slot, decode func() (*decoded, error)) (*decoded, error) {
	if v := s.value.Load(); v != nil {
		if !s.used.Load() {
			s.used.Store(true)
		}
		return v, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.value.Load(); v != nil {
		return v, nil
	}
	v, err := decode()
	if err != nil {
		return nil, err
	}
	c.keep(s, v)
	return v, nil
}

// keep fills an empty slot, and evicts slots that were not used lately.
func (c *Cache) keep(s *slot, v *decoded) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unpacked.Add(v.size())
	c.bytes += v.size()
	c.evict()
	s.value.Store(v)
	s.used.Store(true)
	c.queue = append(c.queue, s)
}

// evict empties slots until the rest fits, the oldest first. A slot that was used goes to the end
// of the queue instead. The caller holds mu.
func (c *Cache) evict() {
	for c.bytes > c.limit+c.lent && len(c.queue) > 0 {
		s := c.queue[0]
		if c.queue[0], c.queue = nil, c.queue[1:]; s.used.Swap(false) {
			c.queue = append(c.queue, s)
		} else {
			c.drop(s)
		}
	}
}

// drop empties a slot. The caller holds mu.
func (c *Cache) drop(s *slot) { c.bytes -= s.value.Swap(nil).size() }

// forget empties slots.
func (c *Cache) forget(gone map[*slot]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = slices.DeleteFunc(c.queue, func(s *slot) bool {
		if gone[s] {
			c.drop(s)
		}
		return gone[s]
	})
}
