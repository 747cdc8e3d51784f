package parquet

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"unsafe"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/bytestreamsplit"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/format"

	"github.com/minitrue/minitrue/chunk/block/file"
)

// compressor encodes pages. It reuses its memory.
type compressor struct {
	Readings bool // neighbours in a column of doubles are close to each other

	zstd  *zstd.Encoder
	buf   [2][]byte // before and after compression
	best  []byte
	dict  []byte
	place map[uint64]uint32
	index []uint32
}

func newCompressor(level zstd.EncoderLevel) (*compressor, error) {
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(level), zstd.WithAllLitEntropyCompression(true), zstd.WithEncoderConcurrency(1),
		zstd.WithEncoderCRC(false), zstd.WithWindowSize(256<<10), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, fmt.Errorf("zstd: %w", err)
	}
	return &compressor{zstd: enc, place: map[uint64]uint32{}}, nil
}

func (z *compressor) Pack(dst, raw []byte) []byte { return z.zstd.EncodeAll(raw, dst) }

// Fixed encodes a column of fixed width. It tries the encodings that suit the type, and returns the
// smallest result. plain has the values in PLAIN encoding. The pages are valid until the next call.
func (z *compressor) Fixed(typ format.Type, plain []byte, n int) []Page {
	pages := []Page{z.dataPage(format.Plain, plain, n)}
	var enc []byte
	switch typ {
	case format.Int32:
		enc, _ = new(delta.BinaryPackedEncoding).EncodeInt32(z.buf[0][:0], cast[int32](plain))
		z.better(pages, format.DeltaBinaryPacked, enc, n)
	case format.Int64:
		enc, _ = new(delta.BinaryPackedEncoding).EncodeInt64(z.buf[0][:0], cast[int64](plain))
		z.better(pages, format.DeltaBinaryPacked, enc, n)
	case format.Double:
		enc, _ = new(bytestreamsplit.Encoding).EncodeDouble(z.buf[0][:0], cast[float64](plain))
		z.better(pages, format.ByteStreamSplit, enc, n)
		pages = z.dictionary(pages, plain, n)
	}
	if cap(enc) > cap(z.buf[0]) {
		z.buf[0] = enc
	}
	return pages
}

// dataPage compresses a data page into best.
func (z *compressor) dataPage(enc format.Encoding, raw []byte, n int) Page {
	z.best = z.Pack(z.best[:0], raw)
	return Page{Kind: format.DataPage, Encoding: enc, Values: n, Raw: len(raw), Data: z.best}
}

// better replaces the page if raw compresses to less.
func (z *compressor) better(pages []Page, enc format.Encoding, raw []byte, n int) {
	z.buf[1] = z.Pack(z.buf[1][:0], raw)
	if len(z.buf[1]) < len(z.best) {
		z.best, z.buf[1] = z.buf[1], z.best
		pages[0] = Page{Kind: format.DataPage, Encoding: enc, Values: n, Raw: len(raw), Data: z.best}
	}
}

// dictionary returns a dictionary page and a page of places in it, if they are smaller than one
// page. This pays off for decimals and counts: they repeat, and their bits compress badly
// otherwise.
func (z *compressor) dictionary(pages []Page, plain []byte, n int) []Page {
	clear(z.place)
	z.dict, z.index = z.dict[:0], z.index[:0]
	for _, x := range cast[uint64](plain) {
		at, ok := z.place[x]
		if !ok {
			at = uint32(len(z.place))
			if at > uint32(n/2) {
				return pages
			}
			z.place[x] = at
			z.dict = binary.LittleEndian.AppendUint64(z.dict, x)
		}
		z.index = append(z.index, at)
	}
	width := hybridWidth(len(z.place))
	if z.Readings {
		z.sortDictionary()
		width = (width + 7) / 8 * 8 // zstd finds repetitions only in whole bytes
	}
	raw := AppendHybrid(append(z.buf[0][:0], byte(width)), z.index, width)
	z.buf[0] = raw
	packed := z.Pack(z.buf[1][:0], z.dict)
	at := len(packed)
	packed = z.Pack(packed, raw)
	z.buf[1] = packed
	if len(packed) >= len(z.best) {
		return pages
	}
	return []Page{
		{Kind: format.DictionaryPage, Encoding: format.Plain, Values: len(z.place), Raw: len(z.dict), Data: packed[:at]},
		{Kind: format.DataPage, Encoding: format.RLEDictionary, Values: n, Raw: len(raw), Data: packed[at:]},
	}
}

// sortDictionary gives close values close places.
func (z *compressor) sortDictionary() {
	values := cast[uint64](z.dict)
	slices.Sort(values)
	moved := make([]uint32, len(values))
	for at, x := range values {
		moved[z.place[x]] = uint32(at)
	}
	for i, at := range z.index {
		z.index[i] = moved[at]
	}
}

// cast views bytes as little-endian numbers. b must be the start of an allocation, and is thus
// aligned.
func cast[T int32 | int64 | uint64 | float64](b []byte) []T {
	if len(b) == 0 {
		return nil
	}
	var x T
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/int(unsafe.Sizeof(x)))
}

// MaxPage bounds the size of a page before compression.
const MaxPage = 64 << 20

// slack is room after a page. The decoder is about twice as fast if it may write there.
const slack = 16

// Unpack decompresses a page.
func Unpack(z *zstd.Decoder, codec format.CompressionCodec, h *format.PageHeader, b []byte) ([]byte, error) {
	raw := int(h.UncompressedPageSize)
	switch {
	case raw < 0 || raw > MaxPage:
		return nil, fmt.Errorf("a page of %d bytes", raw)
	case codec == format.Uncompressed && raw == len(b):
		return b, nil
	case codec != format.Zstd:
		return nil, fmt.Errorf("%w: a page of %d bytes in %d, %v", file.ErrUnsupported, raw, len(b), codec)
	}
	out, err := z.DecodeAll(b, make([]byte, 0, raw+slack))
	if err == nil && len(out) != raw {
		err = fmt.Errorf("a page of %d bytes, want %d", len(out), raw)
	}
	return out, err
}

// DecodeFixed decodes n values of a column of fixed width to PLAIN encoding.
func DecodeFixed(col Column, enc format.Encoding, raw, dict []byte, n int) (out []byte, err error) {
	defer func() {
		if p := recover(); p != nil { // the library panics on invalid bytes, which may have a valid checksum
			err = fmt.Errorf("decode: %v", p)
		}
	}()
	want := n * col.Width
	switch {
	case dict != nil && enc != format.RLEDictionary:
		return nil, fmt.Errorf("%w: encoding %v behind a dictionary", file.ErrUnsupported, enc)
	case enc == format.Plain:
		out = raw
	case enc == format.DeltaBinaryPacked && col.Type == format.Int32:
		var v []int32
		v, err = new(delta.BinaryPackedEncoding).DecodeInt32(make([]int32, 0, n), raw)
		out = bytesOf(v)
	case enc == format.DeltaBinaryPacked && col.Type == format.Int64:
		var v []int64
		v, err = new(delta.BinaryPackedEncoding).DecodeInt64(make([]int64, 0, n), raw)
		out = bytesOf(v)
	case enc == format.ByteStreamSplit && col.Type == format.Double && len(raw) == want:
		var v []float64
		v, err = new(bytestreamsplit.Encoding).DecodeDouble(make([]float64, 0, n), raw)
		out = bytesOf(v)
	case enc == format.RLEDictionary && col.Width == 8:
		var room [4 << 10]uint32 // on the stack
		var places []uint32
		if places, err = DecodePlaces(room[:0], raw, len(dict)/8, n); err != nil {
			return nil, err
		}
		out = make([]byte, want)
		for i, p := range places {
			binary.LittleEndian.PutUint64(out[8*i:], binary.LittleEndian.Uint64(dict[8*p:]))
		}
	default:
		return nil, fmt.Errorf("%w: encoding %v", file.ErrUnsupported, enc)
	}
	if err == nil && len(out) != want {
		err = fmt.Errorf("%d bytes for %d values of %d", len(out), n, col.Width)
	}
	return out, err
}

func bytesOf[T int32 | int64 | float64](v []T) []byte {
	if len(v) == 0 {
		return nil
	}
	var x T
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(v))), len(v)*int(unsafe.Sizeof(x)))
}

// DecodePlaces appends n decoded places in a dictionary to dst. Each must be below limit.
func DecodePlaces(dst []uint32, b []byte, limit, n int) ([]uint32, error) {
	if len(b) == 0 || b[0] > 32 {
		return nil, fmt.Errorf("a page of %d bytes has no width", len(b))
	}
	places, err := decodeHybrid(dst, b[1:], int(b[0]), n)
	if err != nil {
		return nil, err
	}
	most := uint32(0)
	for _, p := range places {
		most = max(most, p)
	}
	if n > 0 && int64(most) >= int64(min(limit, math.MaxInt32)) {
		return nil, fmt.Errorf("place %d of %d", most, limit)
	}
	return places, nil
}
