package block

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/zeebo/xxh3"

	"github.com/minitrue/minitrue/chunk/block/index"
)

// Find returns the ordinal of the series with these labels. It is fastest when series are looked
// for in the order of the block.
func (b *Block) Find(ls labels.Labels) (ord uint32, ok bool, err error) {
	order := func(ord uint32) int {
		if err != nil || ord >= b.index.Series {
			return 1
		}
		var c int
		c, err = b.compare(ord, ls)
		return c
	}
	ord = b.found.Load() + 1
	if order(ord) != 0 {
		n := sort.Search(int(b.index.Series), func(i int) bool { return order(uint32(i)) >= 0 })
		ord = uint32(n)
		if order(ord) != 0 {
			return 0, false, b.because(err)
		}
	}
	b.found.Store(ord)
	return ord, err == nil, b.because(err)
}

// compare compares the labels of a series with others, like labels.Compare.
func (b *Block) compare(ord uint32, ls labels.Labels) (int, error) {
	type pair struct{ name, value string }
	var few [16]pair
	left := few[:0]
	ls.Range(func(l labels.Label) { left = append(left, pair{l.Name, l.Value}) })
	c := 0
	err := b.index.Each(ord, func(name int, value []byte) {
		switch {
		case c != 0:
		case len(left) == 0:
			c = 1
		default:
			c = cmp.Or(cmp.Compare(b.index.Names[name], left[0].name), cmp.Compare(index.Text(value), left[0].value))
			left = left[1:]
		}
	})
	if c == 0 && len(left) > 0 {
		c = -1
	}
	return c, err
}

// Postings returns the ordinals of the series that match all matchers, ascending. Without matchers
// it returns all series. A missing label counts as empty, as in PromQL.
func (b *Block) Postings(ms ...*labels.Matcher) ([]uint32, error) {
	text := matchersText(ms)
	key := b.serial ^ xxh3.HashString(text)
	if p, ok := b.cache.postings.Get(key); ok && p.serial == b.serial && p.matchers == text && b.Err() == nil {
		return slices.Clone(p.ords), nil
	}
	ords, err := b.index.Postings(ms)
	if err := b.because(err); err != nil {
		return nil, err
	}
	if b.cache.postings.Admit(key) {
		b.cache.postings.Put(key, postings{b.serial, text, slices.Clone(ords)}, int64(len(text)+4*len(ords)))
	}
	return ords, nil
}

// postings is a cached result of Postings.
type postings struct {
	serial   uint64
	matchers string
	ords     []uint32
}

// matchersText returns a text that is different for different matchers.
func matchersText(ms []*labels.Matcher) string {
	var b []byte
	for _, m := range ms {
		b = append(b, byte(m.Type))
		b = binary.AppendUvarint(b, uint64(len(m.Name)))
		b = append(b, m.Name...)
		b = binary.AppendUvarint(b, uint64(len(m.Value)))
		b = append(b, m.Value...)
	}
	return index.Text(b)
}
