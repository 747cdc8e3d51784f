package days

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/klauspost/compress/s2"

	"github.com/minitrue/minitrue/chunk"
)

const (
	hour    = 3_600_000 // ms
	day     = 24 * hour
	columns = 10
)

// Run is the statistics of consecutive chunks.
type Run struct {
	chunk.Stats
	From, To uint32 // its chunks are [From, To) of those of the series
}

// hourOf returns the hour of the day at a time (ms).
func hourOf(t int64) int { return int(uint64(t) / hour % 24) }

// Worth reports whether a series needs runs: it has more than a week of floats, in about a chunk an
// hour or more.
func Worth(chunks []chunk.Chunk) bool {
	n := len(chunks)
	return n >= 8*20 && chunks[0].MinTime >= 0 && chunks[n-1].MaxTime-chunks[0].MinTime > 7*day &&
		int64(n) >= (chunks[n-1].MaxTime-chunks[0].MinTime)/day*20 &&
		!slices.ContainsFunc(chunks, func(c chunk.Chunk) bool { return c.Encoding != chunk.Dense || c.Stale > 0 })
}

// Writer writes a file. Out must remember its errors.
type Writer struct {
	Out   io.Writer
	Block [16]byte

	size        uint64
	directory   []byte
	runs        []Run
	raw, record []byte
}

// Add adds a series that is worth it. Ordinals must ascend.
func (w *Writer) Add(ord uint32, chunks []chunk.Chunk) {
	le := binary.LittleEndian
	for h := range 24 {
		w.cut(chunks, h)
		w.encode()
		key := uint64(ord)*24 + uint64(h)
		w.record = append(append(w.record[:0], 0, 0, 0, 0), s2.EncodeBetter(nil, w.raw)...)
		le.PutUint32(w.record, checksum(w.Block, key, w.record[4:]))
		_, _ = w.Out.Write(w.record)
		w.size += uint64(len(w.record))
		w.directory = le.AppendUint64(le.AppendUint64(w.directory, key), w.size)
	}
}

// cut sets runs to those for an hour.
func (w *Writer) cut(chunks []chunk.Chunk, h int) {
	w.runs = w.runs[:0]
	end := int64(-1)
	for i := range chunks {
		if t := chunks[i].MinTime; t >= end {
			if end = t - t%day + int64(h)*hour; end <= t {
				end = t - t%day + day
			}
			w.runs = append(w.runs, Run{From: uint32(i)})
		}
		r := &w.runs[len(w.runs)-1]
		r.Add(chunks[i].Stats)
		r.To = uint32(i + 1)
	}
}

func (w *Writer) encode() {
	n, bits, last := len(w.runs), math.Float64bits, int64(0)
	w.raw = slices.Grow(w.raw[:0], 8*columns*n)[:8*columns*n]
	for i, r := range w.runs {
		for c, x := range [columns]uint64{uint64(r.To - r.From), uint64(r.MinTime - last), uint64(r.MaxTime - r.MinTime), r.Samples,
			bits(r.Total()), bits(r.Min), bits(r.Max), bits(r.First), bits(r.Last), bits(r.Increase)} {
			binary.LittleEndian.PutUint64(w.raw[8*(c*n+i):], x)
		}
		last = r.MaxTime
	}
}

// Finish ends the file.
func (w *Writer) Finish() {
	_, _ = w.Out.Write(binary.LittleEndian.AppendUint64(w.directory, uint64(len(w.directory)/16)))
}

func checksum(block [16]byte, key uint64, packed []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(binary.LittleEndian.AppendUint64(block[:], key), table), table, packed)
}

// File is a file in memory. The zero value has no runs.
type File struct {
	Data  []byte
	Block [16]byte
	Start int64 // of the block, ms
}

// record returns the compressed runs of a key, or nil.
func (f *File) record(key uint64) []byte {
	le, size := binary.LittleEndian, len(f.Data)-8
	if size < 0 || le.Uint64(f.Data[size:]) > uint64(size/16) {
		return nil
	}
	n := int(le.Uint64(f.Data[size:]))
	directory := f.Data[size-16*n:]
	i := sort.Search(n, func(i int) bool { return le.Uint64(directory[16*i:]) >= key })
	if i == n || le.Uint64(directory[16*i:]) != key {
		return nil
	}
	from, to := uint64(0), le.Uint64(directory[16*i+8:])
	if i > 0 {
		from = le.Uint64(directory[16*i-8:])
	}
	if from > to || to-from < 4 || to > uint64(size) || le.Uint32(f.Data[from:]) != checksum(f.Block, key, f.Data[from+4:to]) {
		return nil
	}
	return f.Data[from+4 : to]
}

// scratch is the memory of a walk.
type scratch struct {
	raw  []byte
	runs []Run
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// runs returns the runs of a series for an hour. There are none if they are missing or damaged.
// They are valid until s is used again.
func (f *File) runs(s *scratch, ord uint32, h int) []Run {
	packed := f.record(uint64(ord)*24 + uint64(h))
	if packed == nil {
		return nil
	}
	raw, err := s2.Decode(s.raw[:cap(s.raw)], packed)
	if err != nil {
		return nil
	}
	n := len(raw) / 8 / columns
	runs, before := slices.Grow(s.runs[:0], n)[:n], &Run{}
	s.raw, s.runs = raw, runs
	for i := range runs {
		whole := func(c int) uint64 { return binary.LittleEndian.Uint64(raw[8*(c*n+i):]) }
		float := func(c int) float64 { return math.Float64frombits(whole(c)) }
		r := &runs[i]
		r.From, r.To, r.MinTime = before.To, before.To+uint32(whole(0)), before.MaxTime+int64(whole(1))
		r.MaxTime, r.Samples = r.MinTime+int64(whole(2)), whole(3)
		r.Sum, r.Min, r.Max, r.First, r.Last, r.Increase = float(4), float(5), float(6), float(7), float(8), float(9)
		before = r
	}
	return runs
}

// Walk calls take with consecutive runs of a series from mint on (ms). until returns the end of the
// window that has a time. Walk stops where no run fits its window, and returns the next chunk, or 0
// if it has not found the first one. done reports that no chunk up to maxt is left.
func (f *File) Walk(ord uint32, mint, maxt int64, until func(t int64) int64, take func(*Run)) (next uint32, done bool) {
	if f.Data == nil {
		return 0, false
	}
	s, h := scratches.Get().(*scratch), hourOf(mint)
	defer scratches.Put(s)
	if mint <= f.Start {
		h = hourOf(until(f.Start) + 1)
	}
	runs := f.runs(s, ord, h)
	for len(runs) > 0 && runs[0].MaxTime < mint {
		runs = runs[1:]
	}
	if len(runs) == 0 || runs[0].MinTime < mint {
		return 0, false
	}
	for ; len(runs) > 0 && runs[0].MinTime <= maxt; runs = runs[1:] {
		from, t := runs[0].From, runs[0].MinTime
		last := min(until(t), maxt)
		if (last+1)/day == t/day && (last+1)%hour == 0 && hourOf(last+1) != h { // the window ends at another hour today
			h = hourOf(last + 1)
			runs = slices.DeleteFunc(f.runs(s, ord, h), func(r Run) bool { return r.From < from })
		}
		if len(runs) == 0 || runs[0].From != from || runs[0].MaxTime > last {
			return from, false
		}
		take(&runs[0])
	}
	return 0, true
}
