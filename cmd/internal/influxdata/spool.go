package influxdata

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/minitrue/minitrue/ingest/reading"
)

// span is the time of one series that is sorted in memory, in ms.
const span = 4 * 24 * 60 * 60 * 1000

// spool keeps lines in a temporary file, and returns those of a series in the order of time. An
// export has long stretches of one series, so few extents are in memory.
//
//	record: timestamp (varint) │ length (uvarint) │ fields
type spool struct {
	file    *os.File
	w       *bufio.Writer // keeps its first error for Flush
	size    int64
	unit    time.Duration
	extents map[string]map[int64][]extent // by measurement and tags, and by number of the span
}

// extent is some records that follow each other in the file.
type extent struct{ start, end int64 }

// record is a line without its measurement and tags.
type record struct {
	time   int64
	fields []byte
}

func newSpool(unit time.Duration) (*spool, error) {
	f, err := os.CreateTemp("", "minitrue-import-")
	if err != nil {
		return nil, fmt.Errorf("%w: set TMPDIR to a folder with room", err)
	}
	_ = os.Remove(f.Name()) // a kill then leaves nothing; Windows refuses, and close removes it
	return &spool{file: f, w: bufio.NewWriterSize(f, 256<<10), unit: unit, extents: map[string]map[int64][]extent{}}, nil
}

func (s *spool) close() {
	_ = s.file.Close()
	_ = os.Remove(s.file.Name())
}

// add keeps a line. It returns false if the line lacks one of its three parts.
func (s *spool) add(text []byte) bool {
	first, last := 1, bytes.LastIndexByte(text, ' ')
	for first < last && (text[first] != ' ' || text[first-1] == '\\') {
		first++
	}
	at, err := strconv.ParseInt(string(text[last+1:]), 10, 64)
	if err != nil || first >= last {
		return false
	}
	spans, fields := s.extents[string(text[:first])], bytes.TrimSpace(text[first:last])
	if spans == nil {
		spans = map[int64][]extent{}
		s.extents[string(text[:first])] = spans
	}
	n, _ := s.w.Write(append(binary.AppendUvarint(binary.AppendVarint(s.w.AvailableBuffer(), at), uint64(len(fields))), fields...))
	ms, _ := reading.Milliseconds(at, s.unit) // the converter reports a bad time
	if all := spans[ms/span]; len(all) > 0 && all[len(all)-1].end == s.size {
		all[len(all)-1].end += int64(n)
	} else {
		spans[ms/span] = append(all, extent{s.size, s.size + int64(n)})
	}
	s.size += int64(n)
	return true
}

func (s *spool) keys() []string { return slices.Sorted(maps.Keys(s.extents)) }

// each calls f with the lines of a series. Each line has all fields of one time.
func (s *spool) each(key string, f func(text []byte) error) error {
	if err := s.w.Flush(); err != nil {
		return fmt.Errorf("%w: set TMPDIR to a folder with room", err)
	}
	var text []byte
	for _, number := range slices.Sorted(maps.Keys(s.extents[key])) {
		records, err := s.read(s.extents[key][number])
		for len(records) > 0 && err == nil {
			at := records[0].time
			text = append(append(text[:0], key...), ' ')
			for ; len(records) > 0 && records[0].time == at; records = records[1:] {
				text = append(append(text, records[0].fields...), ',')
			}
			text[len(text)-1] = ' '
			text = strconv.AppendInt(text, at, 10)
			err = f(text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read returns the records in some extents, sorted by time.
func (s *spool) read(extents []extent) (all []record, err error) {
	for _, e := range extents {
		b := make([]byte, e.end-e.start)
		if _, err := s.file.ReadAt(b, e.start); err != nil {
			return nil, err
		}
		for len(b) > 0 {
			at, n := binary.Varint(b)
			length, m := binary.Uvarint(b[n:])
			all, b = append(all, record{at, b[n+m:][:length]}), b[n+m:][length:]
		}
	}
	slices.SortStableFunc(all, func(a, b record) int { return cmp.Compare(a.time, b.time) })
	return all, nil
}
