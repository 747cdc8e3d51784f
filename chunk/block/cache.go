package block

import (
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/cache"
)

// A Cache bounds the memory for decompressed parts of open blocks. A reader may still use data
// after the cache has dropped it.
type Cache struct {
	limit int64
	age   atomic.Uint32
	zstd  *zstd.Decoder // safe for concurrent use

	labels   *cache.Table[labels.Labels] // by the block's number of the series
	postings *cache.Table[postings]
	rows     *cache.Table[[]Row] // like labels

	mu    sync.Mutex // guards what follows, and the sizes of slots
	ring  []*slot
	hand  int
	bytes int64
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

// slot holds one decoded value. The cache may empty it at any time.
type slot struct {
	value atomic.Pointer[decoded]
	used  atomic.Bool // since the hand has passed
	mu    sync.Mutex  // held while decoding, so that only one reader does it
	size  int64       // the size in the ring; 0 means that the slot is not there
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

// keep fills an empty slot, and evicts slots that were not used lately (the clock algorithm).
func (c *Cache) keep(s *slot, v *decoded) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.size = v.size()
	s.value.Store(v)
	c.ring = append(c.ring, s)
	c.bytes += s.size
	for c.bytes > c.limit && len(c.ring) > 1 {
		if c.hand >= len(c.ring) {
			c.hand = 0
		}
		if o := c.ring[c.hand]; o == s || o.used.Swap(false) {
			c.hand++
			continue
		}
		c.drop(c.hand)
	}
}

// drop empties the slot at index i of the ring. The caller holds mu.
func (c *Cache) drop(i int) {
	s := c.ring[i]
	s.value.Store(nil)
	c.bytes -= s.size
	s.size = 0
	last := len(c.ring) - 1
	c.ring[i] = c.ring[last]
	c.ring[last] = nil
	c.ring = c.ring[:last]
}

// forget empties slots.
func (c *Cache) forget(gone map[*slot]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := 0; i < len(c.ring); {
		if gone[c.ring[i]] {
			c.drop(i)
		} else {
			i++
		}
	}
}
