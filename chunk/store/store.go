package store

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/tsdb/fileutil"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/store/exemplars"
	"github.com/minitrue/minitrue/chunk/store/ledger"
	"github.com/minitrue/minitrue/chunk/store/reserve"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/chunk/wal"
	"github.com/minitrue/minitrue/shard"
)

// Store is an open data folder. It is safe for concurrent use.
type Store struct {
	dir  string
	o    Options
	m    metrics
	lock fileutil.Releaser
	wal  *wal.WAL

	firstReplayed, lastReplayed uint64 // segments of the log that Open read

	cache     *block.Cache
	exemplars *exemplars.Buffer
	metadata  *metadata
	ledger    *ledger.Ledger
	reserve   *reserve.Reserve

	gate     sync.RWMutex // see the package comment; guards active, fullAt, sums and staggers
	active   *view.Table
	fullAt   float64    // the part of MemtableBytes and FlushAge at which active is full or old
	sums     bool       // registries add up digests
	staggers uint64     // how often stagger was called
	logMu    sync.Mutex // held while keys and metadata are written to the log

	viewMu sync.Mutex    // guards tables, blocks, coarse, latest, policy, tombs, masks and own
	tables []*view.Table // the active one first, then frozen ones from new to old
	blocks []*block.Block
	coarse []*block.Block    // downsampled blocks
	latest int64             // the latest sample that was ever in a block; ms
	policy *retention.Policy // immutable
	tombs  tombstone.File
	aged   time.Time                       // when view last called cache.Age
	masks  map[*block.Block]tombstone.Mask // what tombstones hide, for blocks where they hide something; copied on write
	own    *shard.Set                      // see Own; immutable

	expected *block.AwayError // see Expect; guarded by viewMu

	refused      atomic.Bool   // a series was refused because of MaxSeries or SeriesBytes since idle series were last counted
	looked       time.Time     // when idle series were last counted; used by runFlush only
	broken       atomic.Bool   // the log failed; the next write mends it first
	stuck        atomic.Bool   // the last flush failed; writes are refused while memory is full
	full         chan struct{} // signals that a memtable may need to be frozen or flushed
	merge        chan struct{} // signals that blocks have changed
	room         *sync.Cond    // on viewMu; signals that memory was freed
	flushMu      sync.Mutex    // serializes flushes; guards undropped and exemplarsDeleted
	flushWaiters atomic.Int32  // how many callers wait for a flush

	undropped        uint64 // segments of the log below this one are flushed and not yet removed; 0 means none
	exemplarsDeleted bool   // the log still has exemplars that were deleted

	tombMu     sync.Mutex                 // held to change tombs or masks; after flushMu and compactMu, before viewMu; guards tombsStale
	tombsStale bool                       // the tombstones on disk may differ from tombs
	damageMu   sync.Mutex                 // held to handle a damaged block; after compactMu, before tombMu; guards aside
	aside      map[string]bool            // folders of blocks that were quarantined
	compactMu  sync.Mutex                 // serializes merges and retention; guards what follows
	empty      map[int64][]block.Coverage // by resolution: days without samples
	emptyFor   *shard.Set                 // the partitions that were owned when empty was filled
	foreign    *foreign                   // nil means unknown
	removeFrom int64                      // retention removes nothing before this time; Unix ms

	ages *retention.Cache
	left []string // folders of old blocks that could not be removed yet
}

// Open locks a data folder, opens its blocks and replays its log. The store is then ready for reads
// and writes. [Store.Run] must run for it to flush and merge.
func Open(dir string, o Options) (_ *Store, err error) {
	o = o.withDefaults()
	if err := disk.MkdirAll(o.FS, filepath.Join(dir, "blocks")); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if err := o.FS.SyncDir(dir); err != nil { // after a crash the folders may exist while their names are not durable
		return nil, fmt.Errorf("open store: %w", err)
	}
	s := &Store{
		dir: dir, o: o, cache: block.NewCache(o.CacheBytes),
		exemplars: exemplars.New(o.Exemplars, o.TextBytes), metadata: newMetadata(o.Metadata, o.TextBytes),
		aside: map[string]bool{}, empty: map[int64][]block.Coverage{}, full: make(chan struct{}, 1), merge: make(chan struct{}, 1),
	}
	s.policy, s.latest, s.ages = retention.New(o.Retention, o.Downsample, o.Rules), math.MinInt64, retention.NewCache()
	s.room = sync.NewCond(&s.viewMu)
	s.reserve = reserve.New(dir, o.Reserve, o.FS, o.Logger)
	s.m = newMetrics(o.Registerer, s)
	s.ledger = ledger.New(ledger.Options{View: s.view, Recovered: s.recovered, Gate: &s.gate, Active: func() *view.Table { return s.active }, Counted: s.m.counted})
	if s.lock, _, err = fileutil.Flock(filepath.Join(dir, "lock")); err != nil {
		return nil, fmt.Errorf("open store: the data folder %s is in use by another process: %w", dir, err)
	}
	defer func() {
		if err != nil {
			s.closeBlocks()
			s.lock.Release()
		}
	}()
	if err := s.reserve.Open(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if err := s.openBlocks(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if err := s.cleanSnapshots(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if err := s.loadTombstones(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	s.active = view.NewTable(s.newRegistry(), o.Now())
	s.fullAt = 1
	s.stagger()
	s.viewMu.Lock() // a scrape of the metrics may read it already
	s.tables = []*view.Table{s.active}
	s.viewMu.Unlock()
	if err := s.replay(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	return s, nil
}

func (s *Store) blocksDir() string { return filepath.Join(s.dir, "blocks") }

// Run flushes, merges and applies retention until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.wal.Run(ctx) })
	g.Go(func() error { return s.runFlush(ctx) })
	g.Go(func() error { return s.runCompact(ctx) })
	g.Go(func() error { return s.reserve.Run(ctx) })
	return g.Wait()
}

// Close makes everything durable and closes the store. Run must have returned, and nobody may use
// the store any more.
func (s *Store) Close() error {
	s.gate.Lock()
	defer s.gate.Unlock()
	err := s.wal.Close()
	s.closeBlocks()
	s.viewMu.Lock()
	for _, t := range s.tables {
		t.Release()
	}
	s.tables = nil
	s.viewMu.Unlock()
	return errors.Join(err, s.lock.Release())
}

func (s *Store) closeBlocks() {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	for _, b := range slices.Concat(s.blocks, s.coarse) {
		b.Release()
	}
	s.blocks, s.coarse = nil, nil
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// InReserve calls f. If the disk is full, it gives up the reserve and calls f once more.
func (s *Store) InReserve(f func() error) error { return s.reserve.Use(f) }
