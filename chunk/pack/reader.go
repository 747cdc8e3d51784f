package pack

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/oklog/ulid/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/sync/singleflight"

	"github.com/minitrue/minitrue/chunk/disk"
)

const (
	downloads = 64               // at a time
	timeout   = 30 * time.Second // of a download
	impatient = time.Second      // how long a reader waits while the bucket fails
)

// Get returns an object. The error for a missing one is [fs.ErrNotExist].
type Get func(ctx context.Context, name string) ([]byte, error)

// Options are the options of a Reader.
type Options struct {
	Dir         string                // for cached objects; the first use empties it
	DiskBytes   int64                 // limit of the cached objects; 0 means 1 GiB
	MemoryBytes int64                 // limit of the decompressed pages; 0 means 16 MiB
	Registerer  prometheus.Registerer // nil means no metrics
}

// Reader reads chunks through a cache on the disk. It is safe for concurrent use.
type Reader struct {
	get     Get
	dir     func() string
	zstd    *zstd.Decoder
	pages   *lru[[24]byte, page]
	objects *lru[object, struct{}] // the files in dir

	flights singleflight.Group
	slots   chan struct{}         // one for each download
	failure atomic.Pointer[error] // of the last download; nil if the bucket has answered

	read, errors prometheus.Counter
}

// NewReader returns a reader with an empty cache.
func NewReader(get Get, o Options) *Reader {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(maxPage))
	if err != nil {
		panic(err) // the options are constants
	}
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(o.Registerer).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	r := &Reader{
		get: get, zstd: z, slots: make(chan struct{}, downloads),
		pages:  newLRU[[24]byte, page](cmp.Or(o.MemoryBytes, 16<<20), func([24]byte) {}),
		read:   counter("minitrue_archive_read_bytes_total", "Bytes of samples that were read from the bucket."),
		errors: counter("minitrue_archive_read_errors_total", "Reads of samples from the bucket that have failed."),
	}
	r.dir = sync.OnceValue(func() string {
		_, _ = os.RemoveAll(o.Dir), os.MkdirAll(o.Dir, disk.DirMode) // reads also work without a cache
		return o.Dir
	})
	r.objects = newLRU[object, struct{}](cmp.Or(o.DiskBytes, 1<<30), func(o object) { _ = os.Remove(r.path(o)) })
	return r
}

func (r *Reader) path(o object) string {
	return filepath.Join(r.dir(), fmt.Sprint(o.pack, "-", o.number))
}

// Read returns the samples of a chunk, verified. The bytes are read-only.
func (r *Reader) Read(ref Ref) (times, data []byte, err error) {
	p, ok := r.pages.get(ref.page())
	if !ok {
		var size int64
		if p, size, err = r.load(ref); err == nil {
			r.pages.put(ref.page(), p, size)
		}
	}
	if err == nil && ref.entry() >= uint32(len(p)/2) {
		err = fmt.Errorf("there is no entry %d", ref.entry())
	}
	if err != nil {
		r.errors.Inc()
		return nil, nil, fmt.Errorf("read %s at %d: %w", ref.object().name(), ref.offset(), err)
	}
	return p[2*ref.entry()], p[2*ref.entry()+1], nil
}

// load reads a page from the disk. If it is missing or damaged there, load asks the bucket.
func (r *Reader) load(ref Ref) (page, int64, error) {
	o := ref.object()
	r.readAhead(o)
	if r.cached(o) {
		if f, err := os.Open(r.path(o)); err == nil {
			p, size, err := readPage(r.zstd, f, ref)
			if _ = f.Close(); err == nil {
				return p, size, nil
			}
		}
		r.objects.evictIf(func(other object) bool { return other == o })
	}
	var giveUp <-chan time.Time // so that old data does not take the turns of all other queries
	failure := r.failure.Load()
	if failure != nil {
		giveUp = time.After(impatient)
	}
	select {
	case <-giveUp:
		return nil, 0, *failure
	case got := <-r.download(o):
		if got.Err != nil {
			return nil, 0, got.Err
		}
		return readPage(r.zstd, bytes.NewReader(got.Val.([]byte)), ref)
	}
}

func (r *Reader) cached(o object) bool {
	_, ok := r.objects.get(o)
	return ok
}

// Prefetch begins to download a chunk, so that a query waits for many objects at once.
func (r *Reader) Prefetch(ref Ref) { r.prefetch(ref.object()) }

func (r *Reader) prefetch(o object) {
	if !r.cached(o) && r.failure.Load() == nil {
		r.download(o)
	}
}

// readAhead prefetches one further object for each cached one before o, up to eight. Scans read
// a pack in its order.
func (r *Reader) readAhead(o object) {
	for i := uint32(1); i <= min(8, o.number) && r.cached(object{o.pack, o.number - i}); i++ {
		r.prefetch(object{o.pack, o.number + i})
	}
}

// download fetches an object and caches it. It does so once for all who ask meanwhile.
func (r *Reader) download(o object) <-chan singleflight.Result {
	return r.flights.DoChan(o.name(), func() (any, error) {
		r.slots <- struct{}{}
		defer func() { <-r.slots }()
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		content, err := r.get(ctx, o.name())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.failure.Store(&err)
			return nil, err
		}
		r.failure.Store(nil)
		r.read.Add(float64(len(content)))
		// The file of a missing object is empty, so readAhead asks only once beyond the end.
		if os.WriteFile(r.path(o), content, disk.FileMode) != nil {
			_ = os.Remove(r.path(o)) // the disk is full
		}
		r.objects.put(o, struct{}{}, int64(len(content))+4096)
		return content, err
	})
}

// Keep removes all other packs from the disk.
func (r *Reader) Keep(used func(ulid.ULID) bool) {
	r.dir()
	r.objects.evictIf(func(o object) bool { return !used(o.pack) })
}
