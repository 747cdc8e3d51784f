package influxdata

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/ingest/line"
)

const markEvery = 100_000 // lines

// ReadExport reads line protocol with times, plain or with gzip. Positions count the lines, and
// then the series in the spool. A file that is cut short is an error, and the spool is not sent.
func ReadExport(ctx context.Context, r io.Reader, o Options, from int64, emit format.Emit, mark format.Mark) error {
	lines, err := scan(r)
	if err != nil {
		return err
	}
	later, err := newSpool(o.Unit)
	if err != nil {
		return err
	}
	defer later.close()
	c, position := NewConverter(o), int64(0)
	for lines.Scan() && lines.Err() == nil {
		text := bytes.TrimSpace(lines.Bytes())
		switch position++; {
		case len(text) == 0 || text[0] == '#' || bytes.HasPrefix(text, []byte("CREATE DATABASE ")):
		case needsOrder(text) && later.add(text):
		case position > from:
			err = c.line(text, emit)
		}
		if err == nil && position%markEvery == 0 {
			err = c.Mark(max(position, from), emit, mark)
		}
		if err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return errors.Join(fmt.Errorf("read line %d of the export: %w", position+1, err), c.Flush(emit))
	}
	for _, key := range later.keys() {
		if position++; position <= from {
			continue
		}
		if err := later.each(key, func(text []byte) error { return cmp.Or(ctx.Err(), c.line(text, emit)) }); err != nil {
			return err
		}
		if err := c.Mark(position, emit, mark); err != nil {
			return err
		}
	}
	return c.Mark(position, emit, mark)
}

// needsOrder reports whether a line may have a text, or a field of an entity.
func needsOrder(text []byte) bool {
	return bytes.Contains(text, []byte(`="`)) || bytes.Contains(text, []byte(",entity_id="))
}

// scan returns a scanner of lines. A text in a line may have line endings.
func scan(r io.Reader) (_ *bufio.Scanner, err error) {
	buffered := bufio.NewReader(r)
	r = buffered
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
		if r, err = gzip.NewReader(r); err != nil {
			return nil, fmt.Errorf("read the export: %w", err)
		}
	}
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 64<<10), format.MaxLine)
	s.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		first, rest, unclosed := line.Cut(data)
		if len(data) == 0 || !atEnd && (unclosed || len(first) == len(data)) {
			return 0, nil, nil
		}
		return len(data) - len(rest), first, nil
	})
	return s, nil
}
