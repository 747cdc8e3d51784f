package block

import (
	"fmt"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/pace"
)

// Seldom returns the ordinals of the series that may report seldom at their end, ascending; see
// [pace.Tail]. It reads the times once, and the cache keeps the result.
func (b *Block) Seldom() ([]uint32, error) {
	d, err := b.cache.get(&b.seldom, func() (*decoded, error) {
		var found []uint32
		var g group
		for ord := range b.index.Series {
			seldom, err := b.endsSeldom(&g, ord)
			if err != nil {
				return nil, fmt.Errorf("find series that report seldom: %w", err)
			}
			if seldom {
				found = append(found, ord)
			}
		}
		return &decoded{places: found}, b.Err()
	})
	if err != nil {
		return nil, err
	}
	return d.places, nil
}

func (b *Block) endsSeldom(g *group, ord uint32) (bool, error) {
	var tail pace.Tail
	for from, to := b.index.RowsOf(ord); from < to && !tail.Done(); to-- {
		c, err := b.times(g, to-1)
		if err != nil || b.Stub() {
			return len(c.Times) > 0, err
		}
		tail.Prepend(&c)
	}
	return tail.Seldom(), nil
}

// times returns the chunk of a row with its counts and times. g keeps the row group between calls.
func (b *Block) times(g *group, row uint32) (c chunk.Chunk, err error) {
	if g.rowGroup == nil || row-g.first >= uint32(g.n) {
		if *g, err = b.rows.group(row, 1<<colEncoding|1<<colMinTime|1<<colMaxTime|1<<colSamples|1<<colStale); err != nil {
			return c, err
		}
	}
	r := g.row(row)
	if r.Encoding == chunk.XOR {
		return b.Stored(r)
	}
	c.Stats, c.Encoding = r.Stats, r.Encoding
	c.Times, err = b.rows.timesOf(g.rowGroup, row-g.first)
	return c, err
}
