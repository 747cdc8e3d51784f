package block

import (
	"fmt"
	"math"
	"runtime"
	"sort"
	"unsafe"

	"github.com/prometheus/prometheus/model/labels"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block/index"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Row is a row of chunks.parquet: a chunk without its samples.
type Row struct {
	Num uint32
	chunk.Stats
	Encoding chunk.Encoding
}

// idsEvery is how many series ids are computed at once. The file has no ids, since hashes do not
// compress.
const idsEvery = 256

// ID returns the id of a series.
func (b *Block) ID(ord uint32) (series.ID, error) {
	if ord >= b.index.Series {
		return series.ID{}, b.corrupt(SeriesFile, fmt.Errorf("there is no series %d", ord))
	}
	first := ord / idsEvery * idsEvery
	d, err := b.cache.get(&b.ids[ord/idsEvery], func() (*decoded, error) {
		ids := make([]byte, 0, 16*idsEvery)
		var key []byte
		for o := first; o < min(first+idsEvery, b.index.Series); o++ {
			key = key[:0]
			err := b.index.Each(o, func(name int, value []byte) { key = series.AppendLabel(key, b.index.Names[name], index.Text(value)) })
			if err := b.because(err); err != nil {
				return nil, err
			}
			id := series.HashKey(key).Bytes()
			ids = append(ids, id[:]...)
		}
		return &decoded{page: ids}, nil
	})
	if err != nil {
		return series.ID{}, err
	}
	return series.IDFromBytes([16]byte(d.page[16*(ord-first):])), nil
}

// IDs returns the ids of some series. It uses all processors for many of them.
func (b *Block) IDs(ords []uint32) ([]series.ID, error) {
	const portion = 16 * idsEvery
	ids := make([]series.ID, len(ords))
	fill := func(from int) (err error) {
		for i := from; i < min(from+portion, len(ords)) && err == nil; i++ {
			ids[i], err = b.ID(ords[i])
		}
		return err
	}
	if len(ords) <= portion {
		return ids, fill(0)
	}
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for from := 0; from < len(ords); from += portion {
		g.Go(func() error { return fill(from) })
	}
	return ids, g.Wait()
}

// Partition returns the partition of a series.
func (b *Block) Partition(ord uint32) (uint16, error) {
	g, err := b.series.group(ord, 1<<serPartition)
	if err != nil {
		return 0, err
	}
	p := g.u32(serPartition, ord)
	if p >= shard.Partitions {
		return 0, b.corrupt(SeriesFile, fmt.Errorf("series %d is in partition %d", ord, p))
	}
	return uint16(p), nil
}

// Labels returns a copy of the labels of a series. It returns no labels if there is no such series,
// or if the index is damaged; see [Block.Err]. It uses sb as scratch memory.
func (b *Block) Labels(ord uint32, sb *labels.ScratchBuilder) labels.Labels {
	key := b.number(ord)
	if ls, ok := b.cache.labels.Get(key); ok && b.Err() == nil {
		return ls
	}
	sb.Reset()
	sb.SetUnsafeAdd(true) // the values are in the map, and sb.Labels copies them
	if err := b.index.Each(ord, func(name int, value []byte) { sb.Add(b.index.Names[name], index.Text(value)) }); err != nil || b.Err() != nil {
		return labels.EmptyLabels()
	}
	ls := sb.Labels()
	sb.Reset()
	if b.cache.labels.Admit(key) {
		b.cache.labels.Put(key, ls, int64(ls.ByteSize()))
	}
	return ls
}

// AppendValues appends the values of some labels of a series to dst. The byte 0xff follows each
// value, and no value contains it. A missing label is empty. So is a damaged one; see [Block.Err].
func (b *Block) AppendValues(dst []byte, ord uint32, names ...string) []byte {
	for _, name := range names {
		if from, to, ok := b.index.NameRange(name); ok && ord < b.index.Series {
			if p, ok := b.index.PairOf(ord, from, to); ok {
				dst = append(dst, b.index.Value(p)...)
			}
		}
		dst = append(dst, 0xff)
	}
	return dst
}

const (
	fewRows = 8 // a series with at most that many rows is cached whole
	rowSize = int64(unsafe.Sizeof(Row{}))
)

// Chunks appends the rows of a series that overlap [mint, maxt], in time order.
func (b *Block) Chunks(dst []Row, ord uint32, mint, maxt int64) ([]Row, error) {
	key := b.number(ord)
	rows, hot := b.cache.rows.Get(key)
	if !hot {
		from, to := b.index.RowsOf(ord)
		if err := b.Err(); err != nil {
			return dst, err
		}
		if to-from > fewRows || !b.cache.rows.Admit(key) {
			return b.appendRows(dst, from, to, mint, maxt)
		}
		var err error
		if rows, err = b.appendRows(nil, from, to, math.MinInt64, math.MaxInt64); err != nil {
			return dst, err
		}
		b.cache.rows.Put(key, rows, int64(len(rows))*rowSize)
	}
	for _, r := range rows {
		if r.MinTime <= maxt && r.MaxTime >= mint {
			dst = append(dst, r)
		}
	}
	return dst, b.Err()
}

// appendRows appends those of the rows [from, to) that overlap [mint, maxt].
func (b *Block) appendRows(dst []Row, from, to uint32, mint, maxt int64) (_ []Row, err error) {
	if to-from > fewRows {
		from, err = b.since(from, to, mint)
	}
	var g group
	for row := from; row < to && err == nil; row++ {
		if g.rowGroup == nil || row-g.first >= uint32(g.n) {
			if g, err = b.rows.group(row, allColumns); err != nil {
				break
			}
		}
		if int64(g.u64(colMinTime, row)) > maxt {
			break
		}
		if int64(g.u64(colMaxTime, row)) >= mint {
			dst = append(dst, g.row(row))
		}
	}
	return dst, err
}

// since returns the first of the rows [from, to) that ends at mint or later.
func (b *Block) since(from, to uint32, mint int64) (row uint32, err error) {
	n := sort.Search(int(to-from), func(i int) bool {
		row := from + uint32(i)
		g, gerr := b.rows.group(row, 1<<colMaxTime)
		if gerr != nil {
			err = gerr
			return true
		}
		return int64(g.u64(colMaxTime, row)) >= mint
	})
	return from + uint32(n), err
}

// row returns a row. Statistics whose columns are not loaded are 0.
func (g *group) row(row uint32) Row {
	f := func(col int) float64 {
		if g.values[col] == nil {
			return 0
		}
		return math.Float64frombits(g.u64(col, row))
	}
	return Row{
		Num: row, Encoding: chunk.Encoding(g.u32(colEncoding, row)),
		Stats: chunk.Stats{
			MinTime: int64(g.u64(colMinTime, row)), MaxTime: int64(g.u64(colMaxTime, row)),
			Samples: uint64(g.u32(colSamples, row)), Stale: uint64(g.u32(colStale, row)),
			Sum: f(colSum), Min: f(colMin), Max: f(colMax), First: f(colFirst), Last: f(colLast), Increase: f(colIncrease),
		},
	}
}

// Stored returns the chunk of a row as the file has it. Only a stub differs from [Block.Chunk].
func (b *Block) Stored(r Row) (chunk.Chunk, error) {
	c := chunk.Chunk{Stats: r.Stats, Encoding: r.Encoding}
	g, err := b.rows.group(r.Num, 0)
	if err != nil {
		return c, err
	}
	if c.Times, err = b.rows.timesOf(g.rowGroup, r.Num-g.first); err != nil {
		return c, err
	}
	c.Data, err = b.rows.dataOf(g.rowGroup, r.Num-g.first)
	return c, err
}

// Within keeps those of some ascending ordinals whose series are in the partitions of a set. It
// reuses the memory of ords.
func (b *Block) Within(ords []uint32, set *shard.Set) ([]uint32, error) {
	in := ords[:0]
	var g group
	for _, ord := range ords {
		if g.rowGroup == nil || ord-g.first >= uint32(g.n) {
			var err error
			if g, err = b.series.group(ord, 1<<serPartition); err != nil {
				return nil, err
			}
		}
		if p := g.u32(serPartition, ord); p < shard.Partitions && set.Has(uint16(p)) {
			in = append(in, ord)
		}
	}
	return in, nil
}
