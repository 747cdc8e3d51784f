package block

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/minitrue/minitrue/chunk/block/days"
	"github.com/minitrue/minitrue/chunk/block/index"
	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/pack"
)

// Options are the options of Open. The zero value is ready for use.
type Options struct {
	FS       disk.FS      // nil means disk.OS
	Logger   *slog.Logger // nil means no logs
	ReadOnly bool         // never write: a damaged or missing index is then an error
	Cache    *Cache       // for decompressed data, shared by many blocks; nil means a cache of its own
	Packs    *pack.Reader // for the samples of a stub; nil means that they cannot be read
}

// Block is an open block. It is safe for concurrent use while the caller holds a reference.
type Block struct {
	dir    string
	fs     disk.FS
	meta   Meta
	log    *slog.Logger
	ro     bool // never write
	cache  *Cache
	packs  *pack.Reader
	rows   *columns
	series *columns
	index  *index.Index
	days   days.File
	ids    []slot   // ids of series, idsEvery in each slot
	maps   [][]byte // mapped files

	digests slot          // see Digests
	seldom  slot          // see Seldom
	found   atomic.Uint32 // the last series of Find

	serial uint64 // unique for each open block

	refs   atomic.Int64
	closed atomic.Bool // the owner has released its reference

	reindexed bool // Open made a new index
}

var serials atomic.Uint64

// number returns a key for series i that is unique in this process.
func (b *Block) number(i uint32) uint64 { return b.serial<<32 | uint64(i) }

// Open opens the block in a folder. It verifies the index and the Parquet footers, but not the
// chunks. If the index is damaged or missing, Open makes a new one. Any other damage is a
// [*CorruptError].
func Open(dir string, o Options) (*Block, error) {
	if o.FS == nil {
		o.FS = disk.OS
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Cache == nil {
		o.Cache = NewCache(0)
	}
	b := &Block{dir: dir, fs: o.FS, log: o.Logger, ro: o.ReadOnly, cache: o.Cache, packs: o.Packs, serial: serials.Add(1)}
	b.refs.Store(1)
	if err := b.open(); err != nil {
		b.unmap()
		return nil, fmt.Errorf("open block: %w", err)
	}
	return b, nil
}

func (b *Block) corrupt(file string, err error) error {
	return &CorruptError{Block: b.dir, File: file, Offset: -1, Err: err}
}

func (b *Block) open() (err error) {
	raw, err := os.ReadFile(filepath.Join(b.dir, MetaFile))
	if err != nil {
		return b.corrupt(MetaFile, err)
	}
	if b.meta, err = decodeMeta(raw); err != nil {
		return b.corrupt(MetaFile, err)
	}
	if name := filepath.Base(b.dir); name != b.meta.ULID.String() {
		return b.corrupt(MetaFile, fmt.Errorf("it is of block %s", b.meta.ULID))
	}
	_, cols := chunkSchema()
	if b.rows, err = b.openColumns(ChunksFile, cols, colTimes, chunkColumns-colTimes, b.meta.Chunks); err != nil {
		return err
	}
	_, cols = seriesSchema()
	if b.series, err = b.openColumns(SeriesFile, cols, serMetric, 0, b.meta.Series); err != nil {
		return err
	}
	if err := b.openIndex(); err != nil {
		return err
	}
	data, _ := b.mapped(DaysFile) // most blocks have none
	b.days = days.File{Data: data, Block: b.meta.ULID, Start: b.meta.MinTime}
	b.ids = make([]slot, (b.index.Series+idsEvery-1)/idsEvery)
	b.forget()
	return nil
}

// openColumns maps a Parquet file and reads its footer.
func (b *Block) openColumns(name string, cols []parquet.Column, fixed, pages int, rows uint64) (*columns, error) {
	data, err := b.mapped(name)
	if err != nil {
		return nil, b.corrupt(name, err)
	}
	want := b.meta.Files[name]
	if int64(len(data)) != want.Size {
		return nil, b.corrupt(name, fmt.Errorf("it has %d bytes, want %d", len(data), want.Size))
	}
	c := &columns{dir: b.dir, name: name, data: data, cols: cols, fixed: fixed, pages: pages, cache: b.cache}
	if err := c.open(want.Footer); err != nil {
		return nil, err
	}
	if c.rows != rows {
		return nil, b.corrupt(name, fmt.Errorf("it has %d rows, want %d", c.rows, rows))
	}
	return c, nil
}

func (b *Block) mapped(name string) ([]byte, error) {
	data, err := mapFile(filepath.Join(b.dir, name))
	if err == nil {
		b.maps = append(b.maps, data)
	}
	return data, err
}

func (b *Block) openIndex() error {
	data, err := b.mapped(IndexFile)
	if err == nil {
		if b.index, err = index.Open(data, b.meta.ULID, b.meta.Series, b.meta.Chunks, &b.cache.age); err == nil {
			return nil
		}
	}
	if b.ro {
		return b.corrupt(IndexFile, err)
	}
	b.log.Warn("The index of a block is missing or damaged and is made anew.", "block", b.meta.ULID, "path", filepath.Join(b.dir, IndexFile), "err", err)
	data, err = b.rebuildIndex()
	if err != nil {
		return fmt.Errorf("rebuild index: %w", err)
	}
	if b.index, err = index.Open(data, b.meta.ULID, b.meta.Series, b.meta.Chunks, &b.cache.age); err != nil {
		return b.corrupt(IndexFile, fmt.Errorf("rebuild: %w", err))
	}
	b.reindexed = true
	if err := b.storeIndex(data); err != nil {
		// The disk may be full or read-only. The block then uses the index in memory.
		b.log.Warn("The new index of a block cannot be stored.", "block", b.meta.ULID, "err", err)
	}
	return nil
}

// Meta returns the description of the block.
func (b *Block) Meta() Meta { return b.meta }

// End returns the time of the last sample, in ms.
func (b *Block) End() int64 { return b.meta.MaxTime }

// Reindexed reports whether Open had to make a new index.
func (b *Block) Reindexed() bool { return b.reindexed }

// Dir returns the block's folder.
func (b *Block) Dir() string { return b.dir }

// Retain adds a reference. It returns false if the last reference is gone.
func (b *Block) Retain() bool {
	for {
		n := b.refs.Load()
		if n <= 0 {
			return false
		}
		if b.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release drops a reference. The last one unmaps the files.
func (b *Block) Release() {
	switch n := b.refs.Add(-1); {
	case n == 0:
		b.unmap()
	case n < 0:
		panic("block: released more often than retained")
	}
}

// Close drops the owner's reference. A second Close does nothing.
func (b *Block) Close() error {
	if b.closed.CompareAndSwap(false, true) {
		b.Release()
	}
	return nil
}

func (b *Block) unmap() {
	b.uncache()
	for _, m := range b.maps {
		if err := unmapFile(m); err != nil {
			b.log.Error("A block cannot be unmapped.", "block", b.meta.ULID, "err", err)
		}
	}
	b.maps = nil
}

// uncache drops everything decoded from the cache.
func (b *Block) uncache() {
	gone := map[*slot]bool{&b.digests: true, &b.seldom: true}
	for i := range b.ids {
		gone[&b.ids[i]] = true
	}
	for _, c := range []*columns{b.rows, b.series} {
		if c != nil {
			c.slots(func(s *slot) { gone[s] = true })
		}
	}
	b.cache.forget(gone)
}

// forget lets the system drop mapped pages from the process.
func (b *Block) forget() {
	for _, m := range b.maps {
		forget(m)
	}
}

// Forget drops what was read so far, so that it does not count as memory of the process. Call it
// after a long scan. Data that the block has returned stays valid.
func (b *Block) Forget() {
	b.uncache()
	b.forget()
}
