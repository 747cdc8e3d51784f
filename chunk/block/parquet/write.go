package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/disk"
)

// Magic begins and ends a Parquet file.
const Magic = "PAR1"

// createdBy is in every footer. The Parquet specification prescribes its form.
const createdBy = "minitrue version 1 (build 1)"

// Column is a leaf of a schema.
type Column struct {
	Path  []string
	Type  format.Type
	Width int // bytes of a PLAIN value; 0 means length-prefixed
}

// Writer writes a Parquet file, one row group after the other, and in each one column after the
// other.
type Writer struct {
	Out    *file.Output
	schema []format.SchemaElement
	Cols   []Column
	groups []format.RowGroup
	rows   int64

	group   format.RowGroup // the open row group
	scratch bytes.Buffer
	enc     *thrift.Encoder

	Compressor  *compressor
	raw, packed []byte // buffers of DictColumn
	Pause       func() // called often while columns are written, to throttle them
}

func NewWriter(f disk.File, schema []format.SchemaElement, cols []Column, level zstd.EncoderLevel) (*Writer, error) {
	z, err := newCompressor(level)
	if err != nil {
		return nil, err
	}
	w := &Writer{Out: file.New(f), schema: schema, Cols: cols, Compressor: z, Pause: func() {}}
	w.enc = thrift.NewEncoder(new(thrift.CompactProtocol).NewWriter(&w.scratch))
	_, _ = w.Out.Write([]byte(Magic)) // Output keeps the error
	return w, nil
}

// Page is one page of a column chunk.
type Page struct {
	Kind     format.PageType
	Encoding format.Encoding
	Values   int
	Raw      int    // size before compression
	Data     []byte // as written to the file
}

// ColumnChunk writes the pages of the next column of the open row group.
func (w *Writer) ColumnChunk(codec format.CompressionCodec, stats format.Statistics, pages ...Page) error {
	c := w.Cols[len(w.group.Columns)]
	md := format.ColumnMetaData{
		Type: c.Type, PathInSchema: c.Path, Codec: codec, Statistics: stats,
	}
	for _, p := range pages {
		w.Pause()
		at := w.Out.Size
		if len(p.Data) > math.MaxInt32 || p.Raw > math.MaxInt32 {
			return fmt.Errorf("write column %v: a page of %d bytes is too large", c.Path, p.Raw)
		}
		if err := w.page(p); err != nil {
			return err
		}
		size := w.Out.Size - at
		md.TotalCompressedSize += size
		md.TotalUncompressedSize += size - int64(len(p.Data)) + int64(p.Raw)
		md.Encoding = append(md.Encoding, p.Encoding)
		if p.Kind == format.DictionaryPage {
			md.DictionaryPageOffset = at
			continue
		}
		md.NumValues += int64(p.Values)
		if md.DataPageOffset == 0 {
			md.DataPageOffset = at
		}
	}
	if len(w.group.Columns) == 0 {
		w.group.FileOffset = md.DataPageOffset
	}
	w.group.TotalByteSize += md.TotalUncompressedSize
	w.group.TotalCompressedSize += md.TotalCompressedSize
	w.group.Columns = append(w.group.Columns, format.ColumnChunk{MetaData: md})
	return nil
}

func (w *Writer) page(p Page) error {
	h := format.PageHeader{
		Type: p.Kind, UncompressedPageSize: int32(p.Raw), CompressedPageSize: int32(len(p.Data)),
		CRC: int32(crc32.ChecksumIEEE(p.Data)),
	}
	if p.Kind == format.DictionaryPage {
		h.DictionaryPageHeader = thrift.New(format.DictionaryPageHeader{NumValues: int32(p.Values), Encoding: p.Encoding})
	} else {
		h.DataPageHeader = thrift.New(format.DataPageHeader{
			NumValues: int32(p.Values), Encoding: p.Encoding,
			DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE,
		})
	}
	w.scratch.Reset()
	if err := w.enc.Encode(&h); err != nil {
		return fmt.Errorf("write page header: %w", err)
	}
	if _, err := w.Out.Write(w.scratch.Bytes()); err != nil {
		return err
	}
	_, err := w.Out.Write(p.Data)
	return err
}

// DictColumn writes the next column, of byte arrays. It has a dictionary page with the entries, and
// a page of places in it. levels are the encoded levels of a repeated column.
func (w *Writer) DictColumn(stats format.Statistics, plain []byte, entries int, places []uint32, levels []byte, rows int) error {
	width := hybridWidth(entries)
	w.Pause()
	w.raw = append(append(w.raw[:0], levels...), byte(width))
	w.raw = AppendHybrid(w.raw, places, width)
	w.Pause()
	w.packed = w.Compressor.Pack(w.packed[:0], plain)
	w.Pause()
	at := len(w.packed)
	w.packed = w.Compressor.Pack(w.packed, w.raw)
	return w.ColumnChunk(format.Zstd, stats,
		Page{Kind: format.DictionaryPage, Encoding: format.Plain, Values: entries, Raw: len(plain), Data: w.packed[:at]},
		Page{Kind: format.DataPage, Encoding: format.RLEDictionary, Values: rows, Raw: len(w.raw), Data: w.packed[at:]})
}

// EndGroup ends the open row group. sorted are the columns by which its rows are sorted.
func (w *Writer) EndGroup(rows int, sorted ...int32) error {
	if len(w.groups) == math.MaxInt16 {
		return fmt.Errorf("end row group: a file holds at most %d", math.MaxInt16)
	}
	for _, c := range sorted {
		w.group.SortingColumns = append(w.group.SortingColumns, format.SortingColumn{ColumnIdx: c})
	}
	w.group.NumRows, w.group.Ordinal = int64(rows), int16(len(w.groups))
	w.groups = append(w.groups, w.group)
	w.group = format.RowGroup{}
	w.rows += int64(rows)
	return nil
}

// Finish writes the footer and makes the file durable.
func (w *Writer) Finish() (file.Meta, error) {
	md := format.FileMetaData{
		Version: 1, Schema: w.schema, NumRows: w.rows, RowGroups: w.groups, CreatedBy: createdBy,
	}
	for range w.Cols {
		md.ColumnOrders = append(md.ColumnOrders, format.ColumnOrder{Value: &format.TypeDefinedOrder{}})
	}
	w.scratch.Reset()
	if err := w.enc.Encode(&md); err != nil {
		return file.Meta{}, fmt.Errorf("write footer: %w", err)
	}
	footer := w.scratch.Bytes()
	footer = binary.LittleEndian.AppendUint32(footer, uint32(len(footer)))
	footer = append(footer, Magic...)
	if _, err := w.Out.Write(footer); err != nil {
		return file.Meta{}, err
	}
	fm, err := w.Out.Finish()
	fm.Footer = file.Hex(crc32.Checksum(footer, file.Castagnoli))
	return fm, err
}

// leaf returns a required column of a flat schema.
func leaf(name string, t format.Type, lt format.LogicalType, ct deprecated.ConvertedType) format.SchemaElement {
	e := format.SchemaElement{
		Name: name, Type: thrift.New(t), RepetitionType: thrift.New(format.Required), LogicalType: lt,
	}
	if lt.Value != nil {
		e.ConvertedType = thrift.New(ct)
	}
	return e
}

func UnsignedLeaf(name string, bits int8) format.SchemaElement {
	ct := deprecated.Uint32
	switch bits {
	case 8:
		ct = deprecated.Uint8
	case 16:
		ct = deprecated.Uint16
	}
	return leaf(name, format.Int32, format.LogicalType{Value: &format.IntType{BitWidth: bits}}, ct)
}

func StringLeaf(name string) format.SchemaElement {
	return leaf(name, format.ByteArray, format.LogicalType{Value: &format.StringType{}}, deprecated.UTF8)
}

func PlainLeaf(name string, t format.Type) format.SchemaElement {
	return leaf(name, t, format.LogicalType{}, 0)
}

func Root(children int32) format.SchemaElement {
	return format.SchemaElement{Name: "schema", NumChildren: thrift.New(children)}
}

// Bounds returns the statistics of a column without nulls.
func Bounds(low, high []byte) format.Statistics {
	return format.Statistics{MinValue: low, MaxValue: high}
}

// Leaves returns the columns of a flat schema.
func Leaves(elements []format.SchemaElement) []Column {
	cols := make([]Column, len(elements))
	for i, e := range elements {
		cols[i] = Column{Path: []string{e.Name}, Type: e.Type.V}
		switch e.Type.V {
		case format.Int32:
			cols[i].Width = 4
		case format.Int64, format.Double:
			cols[i].Width = 8
		case format.FixedLenByteArray:
			cols[i].Width = int(e.TypeLength.V)
		}
	}
	return cols
}

// AppendLevels encodes levels of 0 and 1 for a data page of version 1.
func AppendLevels(dst []byte, levels []uint32) []byte {
	at := len(dst)
	dst = AppendHybrid(append(dst, 0, 0, 0, 0), levels, 1)
	binary.LittleEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

// WithLabels returns a schema with some flat columns and the map labels, and its leaves.
func WithLabels(flat []format.SchemaElement) ([]format.SchemaElement, []Column) {
	mapOf := format.SchemaElement{
		Name: "labels", RepetitionType: thrift.New(format.Required), NumChildren: thrift.New[int32](1),
		ConvertedType: thrift.New(deprecated.Map), LogicalType: format.LogicalType{Value: &format.MapType{}},
	}
	kv := format.SchemaElement{Name: "key_value", RepetitionType: thrift.New(format.Repeated), NumChildren: thrift.New[int32](2)}
	cols := append(Leaves(flat),
		Column{Path: []string{"labels", "key_value", "key"}, Type: format.ByteArray},
		Column{Path: []string{"labels", "key_value", "value"}, Type: format.ByteArray})
	s := append([]format.SchemaElement{Root(int32(len(flat)) + 1)}, flat...)
	return append(s, mapOf, kv, StringLeaf("key"), StringLeaf("value")), cols
}
