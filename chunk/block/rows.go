package block

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/disk"
)

// The columns of chunks.parquet, in the order of the file. All are required.
const (
	colSeries    = iota // ordinal of the series, ascending
	colMinTime          // ms
	colMaxTime          // ms
	colSamples          // including stale markers
	colSum              // chunk.Stats.Total
	colMin              //
	colMax              //
	colFirst            //
	colLast             //
	colIncrease         // without counter resets
	colStale            // number of stale markers
	colEncoding         // chunk.Encoding
	colTimes            // Times of a chunk; chunks of a row group share equal ones
	colData             // Data of a chunk
	chunkColumns        // number of columns
)

// A row group ends at either bound. It is small enough for a writer's memory and for fast
// verification, and large enough for fast scans.
const (
	groupRows  = 4 << 10
	groupBytes = 16 << 20 // of data and distinct times, before compression
	pageBytes  = 64 << 10 // of data: small enough to read one chunk fast, large enough to compress well
)

// maxData bounds one chunk, and the memory that a damaged length can ask for.
const maxData = 16 << 20

func chunkSchema() ([]format.SchemaElement, []parquet.Column) {
	s := []format.SchemaElement{
		parquet.Root(chunkColumns),
		parquet.UnsignedLeaf("series", 32),
		parquet.PlainLeaf("min_time", format.Int64), parquet.PlainLeaf("max_time", format.Int64),
		parquet.UnsignedLeaf("samples", 32),
		parquet.PlainLeaf("sum", format.Double), parquet.PlainLeaf("min", format.Double), parquet.PlainLeaf("max", format.Double),
		parquet.PlainLeaf("first", format.Double), parquet.PlainLeaf("last", format.Double), parquet.PlainLeaf("increase", format.Double),
		parquet.UnsignedLeaf("stale", 32), parquet.UnsignedLeaf("encoding", 8),
		parquet.PlainLeaf("times", format.ByteArray), parquet.PlainLeaf("data", format.ByteArray),
	}
	return s, parquet.Leaves(s[1:])
}

// rowWriter writes chunks.parquet.
type rowWriter struct {
	*parquet.Writer
	buf    [colTimes][]byte // columns of the open row group, in PLAIN encoding
	n      int              // rows in the open row group
	minT   [2]int64         // smallest and greatest min_time in it
	maxT   [2]int64         // the same for max_time
	times  timesDict
	page   []byte // the open data page, in PLAIN encoding
	inPage int    // rows in the open data page
	packed []byte // finished data pages, compressed
	pages  []parquet.Page
	ends   []int // by page: its end in packed
	data   int   // bytes of data in the row group, before compression
}

// timesDict collects the distinct times of a row group.
type timesDict struct {
	place  map[string]uint32
	plain  []byte   // each of them once, in PLAIN encoding
	places []uint32 // by row
}

func (d *timesDict) add(t []byte) {
	at, ok := d.place[string(t)]
	if !ok {
		at = uint32(len(d.place))
		d.place[string(t)] = at
		d.plain = binary.LittleEndian.AppendUint32(d.plain, uint32(len(t)))
		d.plain = append(d.plain, t...)
	}
	d.places = append(d.places, at)
}

func newRowWriter(f disk.File, level zstd.EncoderLevel) (*rowWriter, error) {
	schema, cols := chunkSchema()
	pw, err := parquet.NewWriter(f, schema, cols, level)
	if err != nil {
		return nil, err
	}
	w := &rowWriter{Writer: pw, times: timesDict{place: map[string]uint32{}}}
	w.reset()
	return w, nil
}

func (w *rowWriter) reset() {
	for i := range w.buf {
		w.buf[i] = w.buf[i][:0]
	}
	w.n, w.inPage, w.data = 0, 0, 0
	w.page, w.packed, w.pages, w.ends = w.page[:0], w.packed[:0], w.pages[:0], w.ends[:0]
	clear(w.times.place)
	w.times.plain, w.times.places = w.times.plain[:0], w.times.places[:0]
	w.minT = [2]int64{math.MaxInt64, math.MinInt64}
	w.maxT = w.minT
}

// add appends a row.
func (w *rowWriter) add(ord uint32, c *chunk.Chunk) error {
	if w.n == groupRows || w.n > 0 && w.data+len(w.times.plain)+8+len(c.Data)+len(c.Times) > groupBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	u32 := func(col int, v uint32) { w.buf[col] = binary.LittleEndian.AppendUint32(w.buf[col], v) }
	u64 := func(col int, v uint64) { w.buf[col] = binary.LittleEndian.AppendUint64(w.buf[col], v) }
	u32(colSeries, ord)
	u64(colMinTime, uint64(c.MinTime))
	u64(colMaxTime, uint64(c.MaxTime))
	u32(colSamples, uint32(c.Samples))
	u64(colSum, math.Float64bits(c.Total()))
	u64(colMin, math.Float64bits(c.Min))
	u64(colMax, math.Float64bits(c.Max))
	u64(colFirst, math.Float64bits(c.First))
	u64(colLast, math.Float64bits(c.Last))
	u64(colIncrease, math.Float64bits(c.Increase))
	u32(colStale, uint32(c.Stale))
	u32(colEncoding, uint32(c.Encoding))
	w.times.add(c.Times)
	w.page = binary.LittleEndian.AppendUint32(w.page, uint32(len(c.Data)))
	w.page = append(w.page, c.Data...)
	w.data += 4 + len(c.Data)
	w.inPage++
	if len(w.page) >= pageBytes {
		w.endPage()
	}
	w.n++
	w.minT = [2]int64{min(w.minT[0], c.MinTime), max(w.minT[1], c.MinTime)}
	w.maxT = [2]int64{min(w.maxT[0], c.MaxTime), max(w.maxT[1], c.MaxTime)}
	return nil
}

// endPage compresses the open data page.
func (w *rowWriter) endPage() {
	if w.inPage == 0 {
		return
	}
	w.packed = w.Compressor.Pack(w.packed, w.page)
	w.pages = append(w.pages, parquet.Page{Kind: format.DataPage, Encoding: format.Plain, Values: w.inPage, Raw: len(w.page)})
	w.ends = append(w.ends, len(w.packed))
	w.page, w.inPage = w.page[:0], 0
}

// flush writes the open row group.
func (w *rowWriter) flush() error {
	if w.n == 0 {
		return nil
	}
	le := binary.LittleEndian
	for i, b := range w.buf {
		var st format.Statistics
		switch i {
		case colSeries:
			st = parquet.Bounds(slices.Clone(b[:4]), slices.Clone(b[len(b)-4:]))
		case colMinTime:
			st = parquet.Bounds(le.AppendUint64(nil, uint64(w.minT[0])), le.AppendUint64(nil, uint64(w.minT[1])))
		case colMaxTime:
			st = parquet.Bounds(le.AppendUint64(nil, uint64(w.maxT[0])), le.AppendUint64(nil, uint64(w.maxT[1])))
		}
		if err := w.ColumnChunk(format.Zstd, st, w.Compressor.Fixed(w.Cols[i].Type, b, w.n)...); err != nil {
			return err
		}
	}
	if err := w.DictColumn(format.Statistics{}, w.times.plain, len(w.times.place), w.times.places, nil, w.n); err != nil {
		return err
	}
	w.endPage()
	from := 0
	for i, end := range w.ends {
		w.pages[i].Data = w.packed[from:end]
		from = end
	}
	if err := w.ColumnChunk(format.Zstd, format.Statistics{}, w.pages...); err != nil {
		return err
	}
	if err := w.EndGroup(w.n, colSeries, colMinTime); err != nil {
		return err
	}
	w.reset()
	return nil
}

func (w *rowWriter) finish() (file.Meta, error) {
	if err := w.flush(); err != nil {
		return file.Meta{}, err
	}
	return w.Writer.Finish()
}
