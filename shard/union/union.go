package union

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/selection"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard/replica"
)

// Answer is the answer of one node to a scan: a selection from this node, or a result from
// another one.
type Answer struct {
	Local  selection.Selection
	Remote *replica.ScanResult
}

// Release closes the selection, or returns the memory of the result.
func (f Answer) Release() {
	if f.Local != nil {
		f.Local.Close()
	}
	if f.Remote != nil {
		f.Remote.Release()
	}
}

// Selection is a [selection.Selection] over the answers of several nodes. A series may be in
// several answers of other nodes. It is in at most one selection of this node, because these have
// different partitions.
type Selection struct {
	locals  []selection.Selection
	remotes []*replica.ScanResult
	rows    []row
	next    []place // further places of the rows
	coarse  bool
	cut     int64
}

// row is one series.
type row struct {
	local  place
	remote place // the first of a linked list
}

// place is the position of a series in an answer.
type place struct {
	in   int32 // index of the answer; −1 means none
	i    int32 // index of the series
	next int32 // index in merged.next; −1 means none
}

var nowhere = place{in: -1, next: -1}

// Of returns one selection of all answers. Of samples before the cut (ms), other nodes may have
// sent only statistics.
func Of(all []Answer, cut int64) selection.Selection {
	m := &Selection{cut: cut}
	for _, f := range all {
		if f.Local != nil {
			m.locals = append(m.locals, f.Local)
			m.coarse = m.coarse || f.Local.Coarse()
		}
		if f.Remote != nil {
			m.remotes = append(m.remotes, f.Remote)
			m.coarse = m.coarse || f.Remote.Coarse
		}
	}
	if len(m.remotes) == 0 && len(m.locals) == 1 {
		return m.locals[0]
	}
	known := map[series.ID]int32{}
	for r, s := range m.remotes {
		for i, id := range s.IDs {
			m.addRemote(known, id, int32(r), int32(i))
		}
	}
	for l, s := range m.locals {
		m.addLocal(known, int32(l), s)
	}
	return m
}

func (m *Selection) addRemote(known map[series.ID]int32, id series.ID, in, i int32) {
	at, ok := known[id]
	if !ok {
		known[id] = int32(len(m.rows))
		m.rows = append(m.rows, row{local: nowhere, remote: place{in, i, -1}})
		return
	}
	first := &m.rows[at].remote
	m.next = append(m.next, place{in, i, first.next})
	first.next = int32(len(m.next) - 1)
}

func (m *Selection) addLocal(known map[series.ID]int32, in int32, s selection.Selection) {
	for i := range int32(s.Len()) {
		if at, ok := known[s.ID(int(i))]; ok {
			m.rows[at].local = place{in, i, -1}
			continue
		}
		m.rows = append(m.rows, row{local: place{in, i, -1}, remote: nowhere})
	}
}

// eachPlace yields the answers of other nodes that have a series.
func (m *Selection) eachPlace(r *row, yield func(s *replica.ScanResult, i int)) {
	for p := r.remote; p.in >= 0; p = m.next[p.next] {
		yield(m.remotes[p.in], int(p.i))
		if p.next < 0 {
			return
		}
	}
}

// Len implements [selection.Selection].
func (m *Selection) Len() int { return len(m.rows) }

// Coarse implements [selection.Selection].
func (m *Selection) Coarse() bool { return m.coarse }

// ID implements [selection.Selection].
func (m *Selection) ID(i int) series.ID {
	r := &m.rows[i]
	if r.local.in >= 0 {
		return m.locals[r.local.in].ID(int(r.local.i))
	}
	return m.remotes[r.remote.in].IDs[r.remote.i]
}

// Labels implements [selection.Selection].
func (m *Selection) Labels(i int, b *labels.ScratchBuilder) labels.Labels {
	r := &m.rows[i]
	if r.local.in >= 0 {
		return m.locals[r.local.in].Labels(int(r.local.i), b)
	}
	return m.remotes[r.remote.in].Labels(int(r.remote.i), b)
}

// AppendValues implements [selection.Selection].
func (m *Selection) AppendValues(dst []byte, i int, names ...string) []byte {
	r := &m.rows[i]
	if r.local.in >= 0 {
		return m.locals[r.local.in].AppendValues(dst, int(r.local.i), names...)
	}
	return m.remotes[r.remote.in].AppendValues(dst, int(r.remote.i), names...)
}

// Err implements [selection.Selection].
func (m *Selection) Err() error {
	for _, s := range m.locals {
		if err := s.Err(); err != nil {
			return err
		}
	}
	return nil
}

// Close implements [selection.Selection].
func (m *Selection) Close() {
	for _, s := range m.locals {
		s.Close()
	}
	m.locals, m.remotes, m.rows, m.next = nil, nil, nil, nil
}

// Cut implements [selection.Summed].
func (m *Selection) Cut() int64 { return m.cut }

// Older implements [selection.Summed]. Equal replicas have sent the same statistics.
func (m *Selection) Older(i int, rows []chunk.Stats) (found bool) {
	m.eachPlace(&m.rows[i], func(s *replica.ScanResult, i int) {
		found = s.SumsOf(i, rows) || found
	})
	return found
}

// Chunks implements [selection.Selection].
func (m *Selection) Chunks(dst []chunk.Chunk, buf *[]byte, i int, need chunk.Need) ([]chunk.Chunk, error) {
	r := &m.rows[i]
	if m.coarse {
		return m.bucketChunks(dst, buf, r, need)
	}
	if r.remote.in < 0 {
		return m.locals[r.local.in].Chunks(dst, buf, int(r.local.i), need)
	}
	var few [16]chunk.Chunk
	all := few[:0]
	lo, hi := int64(math.MaxInt64), int64(math.MinInt64)
	m.eachPlace(r, func(s *replica.ScanResult, i int) {
		cs := s.ChunksOf(i)
		if len(cs) > 0 {
			lo, hi = min(lo, cs[0].MinTime), max(hi, cs[len(cs)-1].MaxTime)
		}
		all = append(all, cs...)
	})
	if r.local.in >= 0 {
		// Chunks that may overlap those of other nodes need data.
		ours := need
		if need != nil {
			ours = func(mint, maxt int64) bool {
				return need(mint, maxt) || mint <= hi && maxt >= lo
			}
		}
		var err error
		if all, err = m.locals[r.local.in].Chunks(all, buf, int(r.local.i), ours); err != nil {
			return dst, err
		}
	}
	from := len(dst)
	dst, err := mergeChunks(dst, all)
	if err != nil {
		return nil, err
	}
	return dst, dropData(dst[from:], need)
}

// Joined implements [selection.Joiner]. Chunks of several nodes are not joined.
func (m *Selection) Joined(dst []chunk.Chunk, buf *[]byte, i int, w *selection.Windows) ([]chunk.Chunk, error) {
	if r := &m.rows[i]; !m.coarse && r.remote.in < 0 {
		return w.Chunks(dst, buf, m.locals[r.local.in], int(r.local.i))
	}
	return m.Chunks(dst, buf, i, w.Need)
}

// mergeChunks appends the union of several replicas' chunks to dst, disjoint and in time order.
// Chunks that overlap must have data. The function sorts all.
func mergeChunks(dst, all []chunk.Chunk) ([]chunk.Chunk, error) {
	slices.SortStableFunc(all, byTime)
	return chunk.Regroup(dst, distinct(all), overlapping)
}

func byTime(a, b chunk.Chunk) int {
	switch {
	case a.MinTime < b.MinTime, a.MinTime == b.MinTime && a.MaxTime < b.MaxTime:
		return -1
	case a.MinTime == b.MinTime && a.MaxTime == b.MaxTime:
		return 0
	}
	return 1
}

// overlapping returns how many of the first chunks overlap each other.
func overlapping(chunks []chunk.Chunk) int {
	n, end := 1, chunks[0].MaxTime
	for n < len(chunks) && chunks[n].MinTime <= end {
		end = max(end, chunks[n].MaxTime)
		n++
	}
	return n
}

// dropData removes the data of float chunks for which statistics are enough.
func dropData(chunks []chunk.Chunk, need chunk.Need) error {
	if need == nil {
		return nil
	}
	for i := range chunks {
		c := &chunks[i]
		if c.Encoding.IsHistogram() || c.Data == nil || need(c.MinTime, c.MaxTime) {
			continue
		}
		if math.IsNaN(c.First) { // chunks with data may lack statistics
			var err error
			if c.Stats, err = c.Measure(); err != nil {
				return err
			}
		}
		c.Times, c.Data = nil, nil
	}
	return nil
}
