package request

import (
	"errors"
	"io"
	"net/http"

	"github.com/golang/snappy"

	"github.com/minitrue/minitrue/chunk/budget"
)

// Read reads a body of at most limit bytes into buf and reuses buf's memory. It decodes nothing.
func Read(r *http.Request, buf []byte, limit int64, l *budget.Lease) ([]byte, error) {
	tooLarge := Errorf(http.StatusRequestEntityTooLarge, "the compressed body is larger than %d bytes: send fewer series or samples at once", limit)
	if r.ContentLength > limit {
		return buf[:0], tooLarge
	}
	if err := awaitQuota(r); err != nil {
		return buf[:0], err
	}
	return readAll(r.Body, buf, int(min(r.ContentLength+1, 1<<20)), limit, tooLarge, l)
}

// readAll reads at most limit bytes into buf. Memory grows with the bytes that arrive, because a
// header may promise any length. first is the size of the first read.
func readAll(from io.Reader, buf []byte, first int, limit int64, tooLarge error, l *budget.Lease) ([]byte, error) {
	want := max(512, first)
	for buf = buf[:0]; ; want = 512 {
		var err error
		if buf, err = budget.Room(l, buf, want); err != nil {
			return buf, err
		}
		n, err := from.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		switch {
		case int64(len(buf)) > limit:
			return buf, tooLarge
		case errors.Is(err, io.EOF):
			return buf, nil
		case err != nil:
			return buf, bodyError(err)
		}
	}
}

// bodyError returns the answer for an error from reading a body. It leaves an [*Error] unchanged.
func bodyError(err error) error {
	var e *Error
	if errors.As(err, &e) {
		return err
	}
	return Bad("the body ends early: %v", err)
}

// snappyRatio is more than the highest possible compression of a snappy block. Its densest element
// copies 64 bytes and takes 3.
const snappyRatio = 22

// Snappy decodes a snappy block into buf and reuses buf's memory. It trusts the length in the
// header only up to the limit, and only if the body is long enough for it.
func Snappy(buf, body []byte, limit int64, l *budget.Lease) ([]byte, error) {
	if len(body) == 0 {
		return buf[:0], Bad("the body is empty: send a snappy-compressed protobuf message")
	}
	n, err := snappy.DecodedLen(body)
	switch {
	case err != nil && !errors.Is(err, snappy.ErrTooLarge):
		return buf[:0], Bad("the body is not a snappy block: %v", err)
	case err != nil || int64(n) > limit:
		return buf[:0], decodedTooLarge(limit)
	case n > snappyRatio*len(body):
		return buf[:0], Bad("the body is not a snappy block: it promises %d bytes in %d", n, len(body))
	}
	if buf, err = budget.Room(l, buf[:0], n); err != nil {
		return buf, err
	}
	out, err := snappy.Decode(buf[:n], body)
	if err != nil {
		return buf[:0], Bad("the body is not a snappy block: %v", err)
	}
	return out, nil
}

func decodedTooLarge(limit int64) error {
	return Errorf(http.StatusRequestEntityTooLarge, "the decompressed body is larger than %d bytes: send fewer series or samples at once", limit)
}
