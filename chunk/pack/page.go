package pack

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/oklog/ulid/v2"
)

// Folder has all packs of a bucket.
const Folder = "packs/"

// Name returns the name of a pack's file in the bucket.
func Name(id ulid.ULID, file string) string { return Folder + id.String() + "/" + file }

// Ref is the place of a chunk.
type Ref [28]byte

func newRef(id ulid.ULID, object, offset, entry int) (r Ref) {
	copy(r[:], id[:])
	for i, n := range []int{object, offset, entry} {
		binary.BigEndian.PutUint32(r[16+4*i:], uint32(n))
	}
	return r
}

// Pack returns the pack that has the chunk.
func (r Ref) Pack() ulid.ULID { return ulid.ULID(r[:16]) }

func (r Ref) object() object { return object{r.Pack(), binary.BigEndian.Uint32(r[16:])} }
func (r Ref) offset() int64  { return int64(binary.BigEndian.Uint32(r[20:])) }
func (r Ref) entry() uint32  { return binary.BigEndian.Uint32(r[24:]) }
func (r Ref) page() [24]byte { return [24]byte(r[:24]) }

// object is one object of a pack.
type object struct {
	pack   ulid.ULID
	number uint32
}

func (o object) name() string { return Name(o.pack, fmt.Sprintf("%06d", o.number)) }

const (
	headerBytes = 8
	maxPage     = 64 << 20 // bounds the memory that damage can ask for
)

func checksum(page [24]byte, packed []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(page[:], table), table, packed)
}

// page has the times and the data of its entries in turns.
type page [][]byte

// readPage verifies and decodes the page of a chunk. size is its memory in bytes.
func readPage(z *zstd.Decoder, object io.ReaderAt, r Ref) (p page, size int64, err error) {
	var header [headerBytes]byte
	if _, err := object.ReadAt(header[:], r.offset()); err != nil {
		return nil, 0, err
	}
	packed := make([]byte, min(binary.BigEndian.Uint32(header[:]), maxPage))
	if _, err := object.ReadAt(packed, r.offset()+headerBytes); err != nil {
		return nil, 0, err
	}
	if checksum(r.page(), packed) != binary.BigEndian.Uint32(header[4:]) {
		return nil, 0, errors.New("checksum mismatch")
	}
	raw, err := z.DecodeAll(packed, nil)
	if err == nil {
		p, err = splitPage(raw)
	}
	return p, int64(cap(raw) + 24*cap(p)), err
}

func splitPage(raw []byte) (p page, err error) {
	for len(raw) > 0 {
		n, width := binary.Uvarint(raw)
		if width <= 0 || n > uint64(len(raw)-width) {
			return nil, errors.New("an entry does not fit its page")
		}
		end := width + int(n)
		p, raw = append(p, raw[width:end:end]), raw[end:]
	}
	return p, nil
}
