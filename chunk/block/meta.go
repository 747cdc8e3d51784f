package block

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block/file"
)

// Version is the format version of this package. It reads no other.
//
// Version 1 was never released.
const Version = 2

// The files of a block.
const (
	MetaFile   = "meta.json"
	SeriesFile = "series.parquet"
	ChunksFile = "chunks.parquet"
	IndexFile  = "index"
	DaysFile   = "days" // derived, and may be missing
)

// Meta describes a block. Readers ignore unknown fields. If a reader must know a new feature, its
// name is in Needs, and older versions refuse the block.
type Meta struct {
	ULID    ulid.ULID            `json:"ulid"`
	Version int                  `json:"version"`
	MinTime int64                `json:"minTime"` // ms, of the first sample
	MaxTime int64                `json:"maxTime"` // ms, of the last sample
	Series  uint64               `json:"series"`
	Chunks  uint64               `json:"chunks"`
	Samples uint64               `json:"samples"`
	Needs   []string             `json:"needs,omitempty"` // features that a reader must know
	Files   map[string]file.Meta `json:"files"`
	Packs   Packs                `json:"packs,omitempty"` // where the samples of a stub are
	Origin
}

// Origin says where the samples of a block come from.
type Origin struct {
	Level      int         `json:"level"`                // 0 after a flush, and one more after each merge
	Parents    []ulid.ULID `json:"parents,omitempty"`    // the blocks that were merged into this one
	Seq        uint64      `json:"seq,omitempty"`        // the latest delete that is applied to the block
	Generation uint64      `json:"generation,omitempty"` // number of its flush; the greatest one after a merge
	Resolution int64       `json:"resolution,omitempty"` // length of its buckets in ms; 0 means samples
	Covers     []Coverage  `json:"covers,omitempty"`     // for buckets: the times that they cover
}

// Coverage is a range of time whose samples are in buckets, except those of flushes after
// Generation.
type Coverage struct {
	Start      int64  `json:"start"` // ms; exclusive
	End        int64  `json:"end"`   // ms; inclusive
	Generation uint64 `json:"generation"`
}

// Bytes returns the size of the block's files, without meta.json.
func (m Meta) Bytes() int64 {
	var n int64
	for _, f := range m.Files {
		n += f.Size
	}
	return n
}

// signed is the content of meta.json: Meta and a CRC-32C. The checksum covers the bytes of the file
// with eight zeros in place of its digits. So it also covers fields that this version does not
// know.
type signed struct {
	Meta
	Checksum string `json:"crc32c"`
}

const unsigned = "00000000"

func encodeMeta(m Meta) ([]byte, error) {
	b, err := json.MarshalIndent(signed{m, unsigned}, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode meta: %w", err)
	}
	b = append(b, '\n')
	i := bytes.LastIndex(b, []byte(unsigned))
	copy(b[i:], file.Hex(crc32.Checksum(b, file.Castagnoli)))
	return b, nil
}

// ReadMeta reads the meta.json of a block, even if other files are damaged.
func ReadMeta(dir string) (Meta, error) {
	raw, err := os.ReadFile(filepath.Join(dir, MetaFile))
	if err != nil {
		return Meta{}, err
	}
	return decodeMeta(raw)
}

func decodeMeta(b []byte) (Meta, error) {
	var s signed
	if err := json.Unmarshal(b, &s); err != nil {
		return Meta{}, err
	}
	i := bytes.LastIndex(b, []byte(s.Checksum))
	if len(s.Checksum) != len(unsigned) || i < 0 {
		return Meta{}, fmt.Errorf("it has no checksum")
	}
	zeroed := slices.Clone(b)
	copy(zeroed[i:], unsigned)
	if got := file.Hex(crc32.Checksum(zeroed, file.Castagnoli)); got != s.Checksum {
		return Meta{}, fmt.Errorf("checksum mismatch: %s, it says %s", got, s.Checksum)
	}
	m := s.Meta
	switch {
	case m.Version != Version:
		return Meta{}, fmt.Errorf("%w: format version %d, this program reads version %d", file.ErrUnsupported, m.Version, Version)
	case len(m.Needs) > 0 && !slices.Equal(m.Needs, []string{needsPacks}):
		return Meta{}, fmt.Errorf("%w: it needs %q", file.ErrUnsupported, m.Needs)
	case m.MinTime > m.MaxTime:
		return Meta{}, fmt.Errorf("its time range %d to %d is empty", m.MinTime, m.MaxTime)
	}
	return m, nil
}
