package iceberg

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/block/parquet"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/series"
)

// A row group ends at the first of these bounds.
const (
	groupRows   = 128 << 10
	groupLabels = 512 << 10
	groupText   = 4 << 20 // bytes of different texts
)

// rowWriter writes a data file. It looks up the texts of a series once, not for each row.
type rowWriter struct {
	*parquet.Writer
	deviceLabel string

	// The columns of the open row group.
	times, values              []byte // in PLAIN encoding
	first, last                int64  // µs
	metric, device, key, value texts
	repetition, definition     []uint32 // of key and value
}

// texts is a column with a dictionary.
type texts struct {
	place  map[string]uint32
	plain  []byte
	places []uint32
}

// add adds the texts of a row, n times.
func (t *texts) add(n int, row ...string) {
	for _, text := range row {
		at, ok := t.place[text]
		if !ok {
			at = uint32(len(t.place))
			t.place[text] = at
			t.plain = append(binary.LittleEndian.AppendUint32(t.plain, uint32(len(text))), text...)
		}
		t.places = append(t.places, at)
	}
	t.places = repeat(t.places, len(row), n)
}

// repeat lets the last k numbers come n times.
func repeat(numbers []uint32, k, n int) []uint32 {
	for from := len(numbers) - k; len(numbers) < from+k*n; {
		numbers = append(numbers, numbers[from:min(len(numbers), 2*from+k*n-len(numbers))]...)
	}
	return numbers
}

func newRowWriter(f disk.File, deviceLabel string) (*rowWriter, error) {
	at := parquet.PlainLeaf("time", format.Int64)
	at.ConvertedType = thrift.New(deprecated.TimestampMicros)
	at.LogicalType = format.LogicalType{Value: &format.TimestampType{IsAdjustedToUTC: true, Unit: format.TimeUnit{Value: &format.MicroSeconds{}}}}
	flat := []format.SchemaElement{at, parquet.StringLeaf("metric"), parquet.StringLeaf("device"), parquet.PlainLeaf("value", format.Double)}
	schema, columns := parquet.WithLabels(flat)
	for i, id := range []int32{0, 1, 2, 3, 4, 5, 0, 6, 7} { // as in table.json
		schema[i].FieldID = id
	}
	out, err := parquet.NewWriter(f, schema, columns, zstd.SpeedBetterCompression)
	if err != nil {
		return nil, err
	}
	out.Compressor.Readings = true
	w := &rowWriter{Writer: out, deviceLabel: deviceLabel}
	w.reset()
	return w, nil
}

func (w *rowWriter) reset() {
	w.times, w.values, w.repetition, w.definition = w.times[:0], w.values[:0], w.repetition[:0], w.definition[:0]
	w.first, w.last = math.MaxInt64, math.MinInt64
	for _, t := range []*texts{&w.metric, &w.device, &w.key, &w.value} {
		// Some readers refuse an empty dictionary, so each one begins with "".
		*t = texts{map[string]uint32{"": 0}, append(t.plain[:0], 0, 0, 0, 0), t.places[:0]}
	}
}

// add adds at least one sample of a series.
func (w *rowWriter) add(ls labels.Labels, samples []series.Sample) error {
	for _, s := range samples {
		w.times = binary.LittleEndian.AppendUint64(w.times, uint64(s.T*1000))
		w.values = binary.LittleEndian.AppendUint64(w.values, math.Float64bits(s.V))
		w.first, w.last = min(w.first, s.T*1000), max(w.last, s.T*1000)
	}
	var keys, values []string
	ls.Range(func(l labels.Label) {
		if l.Name != model.MetricNameLabel && l.Name != w.deviceLabel {
			keys, values = append(keys, l.Name), append(values, l.Value)
		}
	})
	n, levels := len(samples), max(1, len(keys))
	w.metric.add(n, ls.Get(model.MetricNameLabel))
	w.device.add(n, ls.Get(w.deviceLabel))
	w.key.add(n, keys...)
	w.value.add(n, values...)
	for i := range levels { // repetition 0 begins a row, and definition 0 is an empty map
		w.repetition, w.definition = append(w.repetition, uint32(min(i, 1))), append(w.definition, uint32(min(len(keys), 1)))
	}
	w.repetition, w.definition = repeat(w.repetition, levels, n), repeat(w.definition, levels, n)
	if len(w.times) < 8*groupRows && len(w.repetition) < groupLabels && len(w.metric.plain)+len(w.device.plain)+len(w.key.plain)+len(w.value.plain) < groupText {
		return nil
	}
	return w.flush()
}

// flush writes the open row group. Its bounds let readers skip other times, metrics and devices.
func (w *rowWriter) flush() error {
	n := len(w.times) / 8
	if n == 0 {
		return nil
	}
	defer w.reset()
	column := func(t *texts, bounds format.Statistics, levels []byte, n int) error {
		return w.DictColumn(bounds, t.plain, len(t.place), t.places, levels, n)
	}
	le, none := binary.LittleEndian, format.Statistics{}
	times := parquet.Bounds(le.AppendUint64(nil, uint64(w.first)), le.AppendUint64(nil, uint64(w.last)))
	levels := parquet.AppendLevels(parquet.AppendLevels(nil, w.repetition), w.definition)
	return cmp.Or(
		w.ColumnChunk(format.Zstd, times, w.Compressor.Fixed(format.Int64, w.times, n)...),
		column(&w.metric, w.metric.bounds(), nil, n),
		column(&w.device, w.device.bounds(), nil, n),
		w.ColumnChunk(format.Zstd, none, w.Compressor.Fixed(format.Double, w.values, n)...),
		column(&w.key, none, levels, len(w.repetition)),
		column(&w.value, none, levels, len(w.repetition)),
		w.EndGroup(n))
}

func (t *texts) bounds() format.Statistics {
	if slices.Contains(t.places, 0) { // a footer cannot say that "" is the least
		return format.Statistics{}
	}
	all := slices.Sorted(maps.Keys(t.place))
	return parquet.Bounds([]byte(all[1]), []byte(all[len(all)-1]))
}
