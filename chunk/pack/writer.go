package pack

import (
	"context"
	"encoding/binary"

	"github.com/klauspost/compress/zstd"
	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"
)

const (
	pageBytes   = 64 << 10  // before compression
	objectBytes = 512 << 10 // its transfer takes about as long as the wait for its first byte
	uploads     = 4         // at a time
)

// Put stores an object durably.
type Put func(ctx context.Context, name string, content []byte) error

// Writer writes one pack. Only one goroutine may use it.
type Writer struct {
	id   ulid.ULID
	put  Put
	zstd *zstd.Encoder

	ctx     context.Context // ends when an upload fails
	uploads *errgroup.Group

	page    []byte // entries of the open page
	entries int
	object  []byte // pages of the open object
	objects int    // finished ones
}

// NewWriter begins a pack. The caller closes it, also after an error.
func NewWriter(ctx context.Context, id ulid.ULID, put Put) *Writer {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithAllLitEntropyCompression(true),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(256<<10))
	if err != nil {
		panic(err) // the options are constants
	}
	w := &Writer{id: id, put: put, zstd: z}
	w.uploads, w.ctx = errgroup.WithContext(ctx)
	w.uploads.SetLimit(uploads)
	return w
}

// Add adds the samples of a chunk. The Ref is good when Close has returned nil.
func (w *Writer) Add(times, data []byte) (Ref, error) {
	r := w.next()
	for _, b := range [][]byte{times, data} {
		w.page = append(binary.AppendUvarint(w.page, uint64(len(b))), b...)
	}
	if w.entries++; len(w.page) < pageBytes {
		return r, nil
	}
	if w.endPage(); len(w.object) >= objectBytes {
		w.endObject()
	}
	return r, context.Cause(w.ctx)
}

func (w *Writer) next() Ref { return newRef(w.id, w.objects, len(w.object), w.entries) }

func (w *Writer) endPage() {
	r := w.next()
	w.object = w.zstd.EncodeAll(w.page, append(w.object, make([]byte, headerBytes)...))
	header, packed := w.object[r.offset():], w.object[r.offset()+headerBytes:]
	binary.BigEndian.PutUint32(header, uint32(len(packed)))
	binary.BigEndian.PutUint32(header[4:], checksum(r.page(), packed))
	w.page, w.entries = w.page[:0], 0
}

func (w *Writer) endObject() {
	name, content := w.next().object().name(), w.object
	w.uploads.Go(func() error { return w.put(w.ctx, name, content) })
	w.object, w.objects = make([]byte, 0, objectBytes+2*pageBytes), w.objects+1
}

// Close waits until the bucket has the whole pack.
func (w *Writer) Close() error {
	if w.entries > 0 {
		w.endPage()
	}
	if len(w.object) > 0 {
		w.endObject()
	}
	return w.uploads.Wait()
}
