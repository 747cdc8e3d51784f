package compact

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/shard"
)

// Stubs are stubs, each with some of its partitions. No partition may come twice.
type Stubs map[*block.Block]*shard.Set

// Join writes one stub below root with the series of the partitions. It does not read the bucket.
func (s Stubs) Join(ctx context.Context, root string, origin block.Origin, o MergeOptions) (block.Meta, error) {
	var m merger
	if err := m.begin(ctx, root, o, 0); err != nil {
		return block.Meta{}, fmt.Errorf("join stubs: %w", err)
	}
	m.chunk = (*block.Block).Stored
	m.emit = func(one block.Series) error {
		m.in = m.in[:0]
		for _, c := range m.from {
			if s[m.ins[c.input].b].Has(one.Partition) {
				m.in = append(m.in, c.Chunk)
			}
		}
		return m.w.AppendStub(one, m.in)
	}
	m.keep = &shard.Set{}
	for b, parts := range s {
		m.keep.Union(parts)
		m.ins = append(m.ins, input{b: b, n: uint32(b.Meta().Series), mint: math.MinInt64, maxt: math.MaxInt64})
	}
	if err := m.run(ctx); err != nil {
		return block.Meta{}, errors.Join(fmt.Errorf("join stubs: %w", err), m.w.Abort())
	}
	return m.w.Commit(origin)
}

// Digests returns the digests of the partitions.
func (s Stubs) Digests(ctx context.Context) (block.Digests, error) {
	var all []block.Digests
	for b, parts := range s {
		d, err := b.Digests(ctx)
		if err != nil {
			return d, err
		}
		all = append(all, d.Within(parts))
	}
	return block.SumDigests(all...), nil
}
