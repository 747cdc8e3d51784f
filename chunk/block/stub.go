package block

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/shard"
)

// needsPacks is in the Needs of a stub.
const needsPacks = "packs"

// Packs has the partitions of each pack.
type Packs map[ulid.ULID]*shard.Set

// Add adds a partition to a pack.
func (p Packs) Add(id ulid.ULID, partition uint16) {
	if p[id] == nil {
		p[id] = &shard.Set{}
	}
	p[id].Add(partition)
}

// Stub reports whether the samples of the block are in a bucket.
func (m Meta) Stub() bool { return len(m.Packs) > 0 }

// Stub reports whether the samples of the block are in a bucket.
func (b *Block) Stub() bool { return len(b.meta.Packs) > 0 }

// An AwayError means that samples in a bucket cannot be read now. Nothing on this node is damaged.
type AwayError struct {
	MinTime, MaxTime int64 // ms
	Err              error
}

func (e *AwayError) Error() string {
	text := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	return fmt.Sprintf("samples from %s to %s are in the bucket, and cannot be read now: %v; ask for recent samples, or try again later",
		text(e.MinTime), text(e.MaxTime), e.Err)
}

// Unavailable tells packages that do not import this one that the query may succeed later.
func (e *AwayError) Unavailable() bool { return true }

// Pack adds the samples of a series to a pack, and turns its chunks into those of a stub.
func Pack(w *pack.Writer, chunks []chunk.Chunk) error {
	var tail pace.Tail
	for i := len(chunks) - 1; i >= 0 && !tail.Done(); i-- {
		tail.Prepend(&chunks[i])
	}
	var seldom []byte
	if tail.Seldom() {
		seldom = []byte{1}
	}
	for i, c := range chunks {
		ref, err := w.Add(c.Times, c.Data)
		if err != nil {
			return err
		}
		chunks[i].Times, chunks[i].Data = seldom, ref[:]
	}
	return nil
}

// AppendStub is Append for chunks that come from [Pack], or from [Block.Stored] of a stub. All
// series of a block must be added in the same way.
func (w *Writer) AppendStub(s Series, chunks []chunk.Chunk) error {
	if w.meta.Packs == nil {
		w.meta.Packs, w.meta.Needs = Packs{}, []string{needsPacks}
	}
	if slices.ContainsFunc(chunks, func(c chunk.Chunk) bool { return len(c.Data) != len(pack.Ref{}) }) {
		return errNoRef
	}
	if len(chunks) > 0 {
		w.meta.Packs.Add(pack.Ref(chunks[0].Data).Pack(), s.Partition)
	}
	return w.Append(s, chunks)
}

var errNoRef = errors.New("a chunk of a stub has no place in a pack")

// Chunk returns the chunk of a row, verified. Its bytes are read-only. They stay valid after the
// block is closed. A stub asks its bucket, and may return an [*AwayError].
func (b *Block) Chunk(r Row) (chunk.Chunk, error) {
	c, err := b.Stored(r)
	switch {
	case err != nil || !b.Stub():
		return c, err
	case len(c.Data) != len(pack.Ref{}):
		return c, b.corrupt(ChunksFile, errNoRef)
	case b.packs == nil:
		err = errors.New("only a running node with the section archive reads them")
	default:
		if c.Times, c.Data, err = b.packs.Read(pack.Ref(c.Data)); err == nil {
			return c, nil
		}
	}
	return c, &AwayError{b.meta.MinTime, b.meta.MaxTime, err}
}

// Prefetch begins to download the chunk of a stub's row. [Block.Chunk] reports the errors.
func (b *Block) Prefetch(r Row) {
	if c, _ := b.Stored(r); b.packs != nil && len(c.Data) == len(pack.Ref{}) {
		b.packs.Prefetch(pack.Ref(c.Data))
	}
}
