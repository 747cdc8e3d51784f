package block

import (
	"encoding/binary"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block/days"
)

// columnsOf returns the columns that have some statistics. 0 means all of them.
func columnsOf(only chunk.Fields) columnSet {
	if only == 0 {
		return allColumns
	}
	want := columnSet(1<<colMinTime | 1<<colMaxTime | 1<<colSamples | 1<<colStale | 1<<colEncoding)
	if only&chunk.Sums != 0 {
		want |= 1 << colSum
	}
	if only&chunk.Extremes != 0 {
		want |= 1<<colMin | 1<<colMax
	}
	if only&chunk.Ends != 0 {
		want |= 1<<colFirst | 1<<colLast
	}
	return want
}

// Joined is Chunks for a reader of statistics. A row may stand for several chunks: until returns
// the time up to which the chunks after a time may be joined. A chunk that ends later has a row of
// its own, and [Block.Chunk] reads it. Rows have only some statistics; 0 means all.
func (b *Block) Joined(dst []Row, ord uint32, mint, maxt int64, only chunk.Fields, until func(t int64) int64) ([]Row, error) {
	from, to := b.index.RowsOf(ord)
	if err := b.Err(); err != nil || to-from <= fewRows {
		return b.Chunks(dst, ord, mint, maxt)
	}
	next, done := b.days.Walk(ord, mint, maxt, until, func(r *days.Run) {
		dst = append(dst, Row{Num: from + r.From, Stats: r.Stats, Encoding: chunk.Dense})
	})
	if done {
		return dst, nil
	}
	from, err := b.since(min(from+next, to), to, mint)
	want := columnsOf(only)
	for from < to && err == nil {
		var g group
		if g, err = b.rows.group(from, want); err != nil {
			break
		}
		end := min(to, g.first+uint32(g.n))
		for from < end {
			r := g.row(from)
			if r.MinTime > maxt {
				return dst, b.Err()
			}
			from++
			last := min(until(r.MinTime), maxt)
			if r.MaxTime > last { // its samples will be read, and they start with First
				if g, err = b.rows.group(r.Num, want|1<<colFirst); err != nil {
					return dst, err
				}
				r = g.row(r.Num)
			}
			from = g.join(&r, from, end, last)
			dst = append(dst, r)
		}
	}
	if err == nil {
		err = b.Err()
	}
	return dst, err
}

// join adds the rows from to end−1 to the row before them, as long as they end until last. It
// returns the first row that it leaves out.
func (g *group) join(r *Row, from, end uint32, last int64) uint32 {
	to := from
	for to < end && int64(g.u64(colMaxTime, to)) <= last {
		to++
	}
	if from == to {
		return to
	}
	samples, plain := g.count(from, to)
	if !plain || r.Stale > 0 || r.Encoding.IsHistogram() {
		for ; from < to && chunk.Encoding(g.u32(colEncoding, from)).IsHistogram() == r.Encoding.IsHistogram(); from++ {
			r.Add(g.row(from).Stats)
		}
		return from
	}
	r.Samples += samples
	r.MaxTime = int64(g.u64(colMaxTime, to-1))
	r.Join(&chunk.Joinable{
		Sum: g.values[colSum], Min: g.values[colMin], Max: g.values[colMax],
		First: g.values[colFirst], Last: g.values[colLast], Increase: g.values[colIncrease],
	}, int(from-g.first), int(to-g.first))
	return to
}

// count counts the samples of the rows from to end−1. It reports whether all are floats and none is
// a stale marker.
func (g *group) count(from, end uint32) (samples uint64, plain bool) {
	column := func(i int) []byte { return g.values[i][4*(from-g.first) : 4*(end-g.first)] }
	n, stale, encoding := column(colSamples), column(colStale), column(colEncoding)
	other := uint32(0)
	for len(n) >= 4 && len(stale) >= 4 && len(encoding) >= 4 {
		samples += uint64(binary.LittleEndian.Uint32(n))
		other |= binary.LittleEndian.Uint32(stale) | binary.LittleEndian.Uint32(encoding) ^ uint32(chunk.Dense)
		n, stale, encoding = n[4:], stale[4:], encoding[4:]
	}
	return samples, other == 0
}
