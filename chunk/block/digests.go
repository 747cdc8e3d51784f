package block

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"sort"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Digests are the digests of a block's samples, sorted by window and partition. Digests of no
// samples are left out.
type Digests struct{ raw []byte }

// digestSize is the size of an encoded digest: int64 window, uint16 partition, 16 bytes of digest.
const digestSize = 8 + 2 + 16

func appendDigest(raw []byte, l digest) []byte {
	raw = binary.BigEndian.AppendUint64(raw, uint64(l.window))
	raw = binary.BigEndian.AppendUint16(raw, l.partition)
	return l.sum.AppendTo(raw)
}

// Len returns the number of digests.
func (d Digests) Len() int { return len(d.raw) / digestSize }

// At returns digest i.
func (d Digests) At(i int) (window int64, partition uint16, sum series.Digest) {
	be, b := binary.BigEndian, d.raw[i*digestSize:]
	return int64(be.Uint64(b)), be.Uint16(b[8:]), series.Digest{Hi: be.Uint64(b[10:]), Lo: be.Uint64(b[18:])}
}

// Windows yields the digests of one window after the other.
func (d Digests) Windows() iter.Seq2[int64, Digests] {
	return func(yield func(int64, Digests) bool) {
		for rest := d; rest.Len() > 0; {
			w, _, _ := rest.At(0)
			one := rest.Between(w, w)
			if !yield(w, one) {
				return
			}
			rest.raw = rest.raw[len(one.raw):]
		}
	}
}

// Between returns the digests of the windows [first, last].
func (d Digests) Between(first, last int64) Digests {
	at := func(w int64, after bool) int {
		return sort.Search(d.Len(), func(i int) bool {
			have, _, _ := d.At(i)
			return have > w || have == w && !after
		})
	}
	return Digests{d.raw[at(first, false)*digestSize : at(last, true)*digestSize]}
}

// digest is a digest with its window and partition.
type digest struct {
	window    int64
	partition uint16
	sum       series.Digest
}

// SumDigests returns the digests of several blocks together. No sample may be in two of them.
func SumDigests(ds ...Digests) Digests {
	var all []digest
	for _, d := range ds {
		for i := range d.Len() {
			w, p, sum := d.At(i)
			all = append(all, digest{w, p, sum})
		}
	}
	slices.SortFunc(all, func(a, b digest) int {
		return cmp.Or(cmp.Compare(a.window, b.window), cmp.Compare(a.partition, b.partition))
	})
	var raw []byte
	for i, l := range all {
		if i+1 < len(all) && all[i+1].window == l.window && all[i+1].partition == l.partition {
			all[i+1].sum = all[i+1].sum.Plus(l.sum)
			continue
		}
		raw = appendDigest(raw, l)
	}
	return Digests{raw}
}

// DigestsOf returns the digests of leaves.
func DigestsOf(leaves []shard.Leaf) Digests {
	var d Digests
	for _, l := range leaves {
		d.raw = appendDigest(d.raw, digest{chunk.Window(l.Window), l.Partition, l.Digest})
	}
	return SumDigests(d) // sorts them
}

// Within returns the digests of some partitions.
func (d Digests) Within(parts *shard.Set) (in Digests) {
	for i := range d.Len() {
		if w, p, sum := d.At(i); parts.Has(p) {
			in.raw = appendDigest(in.raw, digest{w, p, sum})
		}
	}
	return in
}

// ByPartition adds up the windows of each partition.
func (d Digests) ByPartition() map[uint16]series.Digest {
	sums := map[uint16]series.Digest{}
	for i := range d.Len() {
		_, p, sum := d.At(i)
		sums[p] = sums[p].Plus(sum)
	}
	return sums
}
