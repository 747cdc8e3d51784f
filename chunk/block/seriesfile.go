package block

import (
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"

	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/block/index"
	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/disk"
)

// The columns of series.parquet. All are required. metric is "" for a series without a name, and
// labels has all other labels.
const (
	serOrdinal = iota
	serPartition
	serMetric
	serKey
	serValue
	seriesColumns
)

// A row group of series.parquet ends at the first of these bounds.
const (
	seriesGroupRows   = 64 << 10
	seriesGroupLabels = 1 << 20
	seriesGroupDict   = 16 << 20 // bytes of a dictionary
)

func seriesSchema() ([]format.SchemaElement, []parquet.Column) {
	flat := []format.SchemaElement{parquet.UnsignedLeaf("series", 32), parquet.UnsignedLeaf("partition", 16), parquet.StringLeaf("metric")}
	return parquet.WithLabels(flat)
}

// dictionary collects the distinct strings of a column in a row group. It knows a string by its
// number in the whole block.
type dictionary struct {
	slot   []uint32 // by number: 1 + its place in the dictionary; 0 means absent
	used   []uint32 // by place: the number
	plain  []byte   // the strings, in PLAIN encoding
	values []uint32 // by row: the place
}

func (d *dictionary) add(number uint32, s string) {
	if int(number) >= len(d.slot) {
		d.slot = append(d.slot, make([]uint32, int(number)+1-len(d.slot))...)
	}
	p := d.slot[number]
	if p == 0 {
		d.used = append(d.used, number)
		p = uint32(len(d.used))
		d.slot[number] = p
		d.plain = binary.LittleEndian.AppendUint32(d.plain, uint32(len(s)))
		d.plain = append(d.plain, s...)
	}
	d.values = append(d.values, p-1)
}

func (d *dictionary) reset() {
	for _, n := range d.used {
		d.slot[n] = 0
	}
	d.used, d.plain, d.values = d.used[:0], d.plain[:0], d.values[:0]
}

// seriesWriter writes series.parquet.
type seriesWriter struct {
	*parquet.Writer

	fixed      [serMetric][]byte // series and partition
	n          int               // rows in the open row group
	metric     dictionary        // by pair + 1; 0 means no name
	key        dictionary        // by name
	value      dictionary        // by pair
	repetition []uint32          // for key and value: 0 begins a series
	definition []uint32          // 0 means a series without labels
	levels     []byte
}

func newSeriesWriter(f disk.File, level zstd.EncoderLevel) (*seriesWriter, error) {
	schema, cols := seriesSchema()
	pw, err := parquet.NewWriter(f, schema, cols, level)
	if err != nil {
		return nil, err
	}
	return &seriesWriter{Writer: pw}, nil
}

// add appends a series. labels are the pairs of its labels, in order.
func (w *seriesWriter) add(ord uint32, partition uint16, pairs *index.Pairs, labels []uint32) error {
	full := w.n >= seriesGroupRows || len(w.repetition) >= seriesGroupLabels
	if full || max(len(w.metric.plain), len(w.value.plain)) >= seriesGroupDict {
		if err := w.flush(); err != nil {
			return err
		}
	}
	w.fixed[serOrdinal] = binary.LittleEndian.AppendUint32(w.fixed[serOrdinal], ord)
	w.fixed[serPartition] = binary.LittleEndian.AppendUint32(w.fixed[serPartition], uint32(partition))

	metric, number, level := "", uint32(0), uint32(0)
	for _, p := range labels {
		if pairs.IsMetric(p) {
			metric, number = pairs.Value(p), p+1
			continue
		}
		w.key.add(pairs.Name[p], pairs.Names[pairs.Name[p]])
		w.value.add(p, pairs.Value(p))
		w.repetition, w.definition = append(w.repetition, level), append(w.definition, 1)
		level = 1
	}
	if level == 0 {
		w.repetition, w.definition = append(w.repetition, 0), append(w.definition, 0)
	}
	w.metric.add(number, metric)
	w.n++
	return nil
}

// flush writes the open row group.
func (w *seriesWriter) flush() error {
	if w.n == 0 {
		return nil
	}
	for i, b := range w.fixed {
		var st format.Statistics
		if i == serOrdinal {
			st = parquet.Bounds(slices.Clone(b[:4]), slices.Clone(b[len(b)-4:]))
		}
		if err := w.ColumnChunk(format.Zstd, st, w.Compressor.Fixed(w.Cols[i].Type, b, w.n)...); err != nil {
			return err
		}
		w.fixed[i] = b[:0]
	}
	if err := w.strings(&w.metric, nil, w.n); err != nil {
		return err
	}
	w.levels = parquet.AppendLevels(parquet.AppendLevels(w.levels[:0], w.repetition), w.definition)
	for _, d := range []*dictionary{&w.key, &w.value} {
		if err := w.strings(d, w.levels, len(w.repetition)); err != nil {
			return err
		}
	}
	if err := w.EndGroup(w.n, serOrdinal); err != nil {
		return err
	}
	w.n, w.repetition, w.definition = 0, w.repetition[:0], w.definition[:0]
	return nil
}

// strings writes the next column.
func (w *seriesWriter) strings(d *dictionary, levels []byte, rows int) error {
	err := w.DictColumn(format.Statistics{}, d.plain, len(d.used), d.values, levels, rows)
	d.reset()
	return err
}

func (w *seriesWriter) finish() (file.Meta, error) {
	if err := w.flush(); err != nil {
		return file.Meta{}, err
	}
	return w.Writer.Finish()
}
