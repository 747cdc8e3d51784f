package chunk

import (
	"fmt"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// Encoding is the encoding of a chunk. Its values are in files.
type Encoding uint8

// Prometheus's encodings keep their numbers and their bytes, so that remote_read can send the
// chunks as they are. Numbers from 64 on belong to this project.
const (
	XOR            = Encoding(chunkenc.EncXOR)
	Histogram      = Encoding(chunkenc.EncHistogram)
	FloatHistogram = Encoding(chunkenc.EncFloatHistogram)
	Dense          = Encoding(64) // two columns of floats; see package dense
	Downsampled    = Encoding(65) // statistics of buckets instead of samples
)

func (e Encoding) String() string {
	switch e {
	case XOR, Histogram, FloatHistogram:
		return chunkenc.Encoding(e).String()
	case Dense:
		return "dense"
	case Downsampled:
		return "downsampled"
	}
	return fmt.Sprintf("encoding %d", uint8(e))
}

// IsHistogram reports whether samples of the encoding are histograms and not numbers.
func (e Encoding) IsHistogram() bool { return e == Histogram || e == FloatHistogram }

// Chunk is a run of samples of one series, in time order. No two samples have the same time. The
// function that returns a chunk says how long its bytes are valid.
type Chunk struct {
	Stats
	Encoding Encoding
	Times    []byte // Dense only: the times relative to MinTime
	Data     []byte // the samples; Dense: the values
	MaxPause int64  // no two adjacent samples are further apart (ms); 0 means unknown
}

// Need decides which chunks come with data, by their times (ms). A nil Need means all.
type Need func(mint, maxt int64) bool

// NeedNone is the [Need] of callers that use only statistics.
func NeedNone(int64, int64) bool { return false }

// Decode returns the chunk as a Prometheus chunk. It encodes Dense as XOR, and does not copy the
// others. It returns an error for an unknown encoding, or a chunk without a whole header.
func (c Chunk) Decode() (chunkenc.Chunk, error) {
	header := 2 // the count of samples
	switch c.Encoding {
	case XOR:
	case Histogram, FloatHistogram:
		header = 3 // and the flags of counter resets
	case Dense, Downsampled:
		return c.xor()
	default:
		return nil, fmt.Errorf("decode chunk: unknown %v", c.Encoding)
	}
	if len(c.Data) < header {
		return nil, fmt.Errorf("decode %v chunk: %d bytes are too short for a header", c.Encoding, len(c.Data))
	}
	return chunkenc.FromData(chunkenc.Encoding(c.Encoding), c.Data)
}

// xor encodes a Dense chunk as XOR.
func (c Chunk) xor() (chunkenc.Chunk, error) {
	var cols Columns
	if err := c.AppendTo(&cols); err != nil {
		return nil, err
	}
	x := chunkenc.NewXORChunk()
	app, err := x.Appender()
	if err != nil {
		return nil, err
	}
	for i, t := range cols.T {
		app.Append(0, t, cols.V[i])
	}
	return x, nil
}
