package compact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard"
)

// MergeOptions are the options of Merge. The zero value is ready for use.
type MergeOptions struct {
	Writer  block.WriterOptions
	Level   int                                               // level of the new block; 0 means one more than the highest of the blocks
	Window  time.Duration                                     // maximum length of a chunk with few samples; 0 means chunk.Span
	Seq     uint64                                            // Deleted has all deletes up to this number
	Deleted func(b *block.Block, ord uint32) []chunk.Interval // returns the deleted times of a series; nil means none
	Keep    *shard.Set                                        // drop series of other partitions; nil means keep all
	Times   *chunk.Interval                                   // drop samples at other times; nil means keep all
	Part    bool                                              // other blocks get the dropped samples, and the last of them names the parents
	Share   float64                                           // share of one core; 0 means 1
	Pack    *pack.Writer                                      // takes the samples, so that the new block is a stub; nil means none

	Generation uint64 // the least generation of the new block

	limiter throttle.Limiter // clock of the pauses, for tests
}

// After forgetEvery bytes of chunks, mapped pages are given back. Reading the index of a series
// counts as indexed bytes.
const (
	forgetEvery = 8 << 20
	indexed     = 32
)

// Merge writes one block below root with all samples of some blocks. The caller holds their
// references, and removes them once the new block is open.
//
// Merge merges overlapping chunks as package chunk says, and cuts chunks to the window. It copies
// chunks that need no change. It holds one series in memory at a time. If ctx ends, it leaves
// nothing behind.
func Merge(ctx context.Context, blocks []*block.Block, root string, o MergeOptions) (block.Meta, error) {
	if len(blocks) == 0 {
		return block.Meta{}, errors.New("merge blocks: there are none")
	}
	var m merger
	if err := m.begin(ctx, root, o, o.Window.Milliseconds()); err != nil {
		return block.Meta{}, fmt.Errorf("merge blocks: %w", err)
	}
	m.emit = m.merged
	origin := block.Origin{Level: o.Level, Generation: o.Generation, Seq: math.MaxUint64, Resolution: blocks[0].Meta().Resolution}
	if origin.Resolution > 0 {
		m.emit, m.resolution = m.joined, origin.Resolution
	}
	for _, b := range blocks {
		meta := b.Meta()
		if !o.Part {
			origin.Parents = append(origin.Parents, meta.ULID)
		}
		origin.Seq = min(origin.Seq, meta.Seq)
		origin.Generation = max(origin.Generation, meta.Generation)
		origin.Covers = JoinCoverage(origin.Covers, meta.Covers)
		if o.Level == 0 {
			origin.Level = max(origin.Level, meta.Level+1)
		}
		in := input{b: b, n: uint32(meta.Series), mint: math.MinInt64, maxt: math.MaxInt64}
		if o.Times != nil {
			in.mint, in.maxt = o.Times.Min, o.Times.Max
			m.others = []chunk.Interval{{Min: math.MinInt64, Max: in.mint - 1}, {Min: in.maxt + 1, Max: math.MaxInt64}}
		}
		m.ins = append(m.ins, in)
	}
	if o.Deleted != nil {
		origin.Seq = o.Seq
	}
	slices.SortFunc(origin.Parents, ulid.ULID.Compare)
	if err := m.run(ctx); err != nil {
		return block.Meta{}, errors.Join(fmt.Errorf("merge blocks: %w", err), m.w.Abort())
	}
	meta, err := m.w.Commit(origin)
	if err != nil {
		return block.Meta{}, fmt.Errorf("merge blocks: %w", err)
	}
	return meta, nil
}

// input is a block with its next series.
type input struct {
	b          *block.Block
	mint, maxt int64 // only chunks in this range are read
	ord, n     uint32
	labels     labels.Labels
}

type merger struct {
	w     *block.Writer
	emit  func(block.Series) error // writes a series from the chunks in from
	chunk func(*block.Block, block.Row) (chunk.Chunk, error)
	pack  *pack.Writer

	resolution int64 // resolution of downsampled blocks; ms
	deleted    func(*block.Block, uint32) []chunk.Interval
	keep       *shard.Set
	others     []chunk.Interval // times to drop from all series

	ins     []input
	sb      labels.ScratchBuilder
	rows    []block.Row
	from    []sourced     // chunks of the current series
	in      []chunk.Chunk // the same chunks, for cut
	cut     chunk.Rewriter
	out     []chunk.Chunk
	read    int // bytes read since the last Forget
	share   float64
	limiter throttle.Limiter
}

// sourced is a chunk with the number of its input.
type sourced struct {
	chunk.Chunk
	input int
}

// begin starts a block. Its chunks do not cross windows of that length (ms).
func (m *merger) begin(ctx context.Context, root string, o MergeOptions, window int64) (err error) {
	m.cut.Window, m.deleted, m.keep = window, o.Deleted, o.Keep
	m.chunk, m.pack = (*block.Block).Chunk, o.Pack
	m.share, m.limiter = cmp.Or(o.Share, 1), o.limiter
	o.Writer.Pause = func() { m.limiter.Pause(ctx, m.share) }
	m.w, err = block.Create(root, o.Writer)
	return err
}

func (m *merger) run(ctx context.Context) error {
	defer m.forget()
	for i := range m.ins {
		m.load(&m.ins[i])
	}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		least := -1
		for i := range m.ins {
			if in := &m.ins[i]; in.ord < in.n && (least < 0 || labels.Compare(in.labels, m.ins[least].labels) < 0) {
				least = i
			}
		}
		if least < 0 {
			return nil
		}
		if err := m.series(least); err != nil {
			return err
		}
		if m.read > forgetEvery {
			m.forget()
		}
		m.limiter.Pause(ctx, m.share)
	}
}

func (m *merger) load(in *input) {
	if in.ord < in.n {
		in.labels = in.b.Labels(in.ord, &m.sb)
	}
}

func (m *merger) forget() {
	m.read = 0
	for _, in := range m.ins {
		in.b.Forget()
	}
}

// series writes the next series and moves on. Input least has it.
func (m *merger) series(least int) error {
	in := m.ins[least]
	s := block.Series{Labels: in.labels}
	var err error
	if s.Partition, err = in.b.Partition(in.ord); err != nil {
		return err
	}
	keep := m.keep == nil || m.keep.Has(s.Partition)
	m.from = m.from[:0]
	for i := least; i < len(m.ins); i++ {
		in := &m.ins[i]
		if in.ord == in.n || labels.Compare(in.labels, s.Labels) != 0 {
			continue
		}
		if keep {
			if err := m.collect(i); err != nil {
				return err
			}
		}
		in.ord++
		m.read += indexed
		m.load(in)
	}
	if !keep {
		return nil
	}
	slices.SortStableFunc(m.from, func(a, b sourced) int { return cmp.Compare(a.MinTime, b.MinTime) })
	return m.emit(s)
}

// merged writes a series of samples.
func (m *merger) merged(s block.Series) (err error) {
	m.in = unhinted(m.in[:0], m.from)
	if m.out, err = m.cut.Append(m.out[:0], m.in); err != nil {
		return fmt.Errorf("series %s: %w", s.Labels, err)
	}
	if m.pack == nil {
		return m.w.Append(s, m.out)
	}
	if err := block.Pack(m.pack, m.out); err != nil {
		return err
	}
	return m.w.AppendStub(s, m.out)
}

// collect reads the chunks of the current series of an input.
func (m *merger) collect(i int) (err error) {
	in := &m.ins[i]
	if m.rows, err = in.b.Chunks(m.rows[:0], in.ord, in.mint, in.maxt); err != nil {
		return err
	}
	var gone []chunk.Interval
	if m.deleted != nil {
		gone = m.deleted(in.b, in.ord)
	}
	gone = append(gone, m.others...)
	for _, r := range m.rows {
		c, err := m.chunk(in.b, r)
		if err != nil {
			return err
		}
		m.read += len(c.Data) + len(c.Times)
		if m.out, err = chunk.Without(m.out[:0], c, gone); err != nil {
			return err
		}
		for _, c := range m.out {
			m.from = append(m.from, sourced{c, i})
		}
	}
	return nil
}

// A histogram chunk has a flag, as chunkenc defines it: was there a counter reset before the chunk?
const (
	resetByte  = 2
	resetMask  = 0xc0
	resetGauge = 0xc0 // both bits: a gauge, which has no resets
)

// unhinted appends the chunks of a series to dst, sorted by time. The reset flag of a histogram
// chunk refers to the chunk before it. If that one is from another block now, unhinted sets the
// flag to unknown.
func unhinted(dst []chunk.Chunk, from []sourced) []chunk.Chunk {
	last, end := -1, int64(math.MinInt64) // input of the latest sample so far; -1 means several
	for i, s := range from {
		c := s.Chunk
		histogram := c.Encoding == chunk.Histogram || c.Encoding == chunk.FloatHistogram
		if i > 0 && last != s.input && histogram && len(c.Data) > resetByte && c.Data[resetByte]&resetMask != resetGauge {
			c.Data = slices.Clone(c.Data)
			c.Data[resetByte] &^= resetMask
		}
		dst = append(dst, c)
		switch {
		case c.MaxTime > end:
			last, end = s.input, c.MaxTime
		case c.MaxTime == end && last != s.input:
			last = -1
		}
	}
	return dst
}
