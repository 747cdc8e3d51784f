package request

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/minitrue/minitrue/chunk/budget"
)

// Memory of the decoders, as charged to the budget.
const (
	inflateMemory = 64 << 10
	zstdWindow    = 8 << 20 // RFC 8878 recommends that decoders support this window
)

// Plain reads a whole body and decodes it according to its Content-Encoding. The decoded body may
// have at most limit bytes. It goes into buf, whose memory is reused.
func Plain(r *http.Request, buf []byte, limit int64, l *budget.Lease) ([]byte, error) {
	body, err := Open(r, limit, l)
	if err != nil {
		return buf[:0], err
	}
	defer body.Close()
	return readAll(body, buf, 0, limit, decodedTooLarge(limit), l)
}

// Open streams a body and decodes it according to its Content-Encoding: none, gzip, deflate, zstd
// or snappy. A snappy body is one block and must be completely in memory, so limit applies to it.
// Streams in the other encodings may have any length. Read errors are an [*Error].
func Open(r *http.Request, limit int64, l *budget.Lease) (io.ReadCloser, error) {
	encoding := strings.ToLower(strings.TrimSpace(r.Header.Get("Content-Encoding")))
	if encoding == "snappy" {
		return openSnappy(r, limit, l)
	}
	if err := awaitQuota(r); err != nil {
		return nil, err
	}
	var open func(io.Reader) (io.ReadCloser, error)
	var memory int64 = inflateMemory
	switch encoding {
	case "", "identity", "none":
		return stream{io.NopCloser(r.Body), "plain"}, nil
	case "gzip", "x-gzip":
		open = func(in io.Reader) (io.ReadCloser, error) { return gzip.NewReader(in) }
	case "deflate":
		open = zlib.NewReader
	case "zstd":
		open, memory = openZstd, zstdWindow
	default:
		return nil, Errorf(http.StatusUnsupportedMediaType, "the content encoding %.100q is not supported: send gzip, deflate, zstd, snappy or none", encoding)
	}
	if err := l.Take(memory); err != nil {
		return nil, err
	}
	in, err := open(bufio.NewReader(r.Body))
	if err != nil {
		return nil, Bad("the body is not in the encoding %s: %v", encoding, err)
	}
	return stream{in, encoding}, nil
}

func openZstd(in io.Reader) (io.ReadCloser, error) {
	d, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindow))
	if err != nil {
		return nil, err
	}
	return d.IOReadCloser(), nil
}

func openSnappy(r *http.Request, limit int64, l *budget.Lease) (io.ReadCloser, error) {
	body, err := Read(r, nil, limit, l)
	if err != nil {
		return nil, err
	}
	plain, err := Snappy(nil, body, limit, l)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(plain)), nil
}

// A stream turns the errors of a decoder into answers for the sender.
type stream struct {
	io.ReadCloser
	encoding string
}

func (s stream) Read(b []byte) (int, error) {
	n, err := s.ReadCloser.Read(b)
	if err != nil && err != io.EOF {
		err = Bad("the %s body cannot be read to its end: %v", s.encoding, err)
	}
	return n, err
}
