package view

import (
	"slices"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/head"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/chunk/store/tombstone"
	"github.com/minitrue/minitrue/shard"
)

// View is what one reader sees. It does not change until Close.
type View struct {
	Recovered  func(error) bool // handles an error from reading; true means: take a new view and try again
	Cache      *block.Cache     // of the blocks
	Ages       *retention.Cache
	Tables     []*Table
	Registries []*head.Registry // of the tables, from new to old; almost always one
	Blocks     []*block.Block
	Coarse     []*block.Block // downsampled blocks; readers see them only after coarsen

	Own   *shard.Set                      // the partitions that this node keeps; nil means all
	Masks map[*block.Block]tombstone.Mask // what deletes hide; immutable
	Seq   uint64                          // number of the latest delete in Masks

	Expected *block.AwayError // stubs may be missing up to its MaxTime; nil means none

	Policy *retention.Policy // as Store.policy
	Cuts   retention.Cuts    // samples before these times have expired
	shown  retention.Cuts    // Cuts, or earlier where buckets are not made yet

	bounds map[*block.Block][]bounds // of the downsampled blocks in use, by class
	after  []int64                   // if bounds is set: by class, the time up to which buckets replace samples
}

// Retain keeps all tables and blocks alive until Close.
func (v *View) Retain() {
	for _, t := range v.Tables {
		t.users.Add(1)
		if n := len(v.Registries); n == 0 || v.Registries[n-1] != t.Registry {
			v.Registries = append(v.Registries, t.Registry)
		}
	}
	for _, b := range v.Blocks {
		b.Retain()
	}
	for _, b := range v.Coarse {
		b.Retain()
	}
}

// Clone returns the same view for another reader, who closes it too.
func (v *View) Clone() *View {
	own := *v
	own.Registries = nil
	own.Tables, own.Blocks, own.Coarse = slices.Clone(v.Tables), slices.Clone(v.Blocks), slices.Clone(v.Coarse)
	own.Retain()
	return &own
}

// ActiveSeries returns the number of series in the newest registry.
func (v *View) ActiveSeries() int {
	if len(v.Registries) == 0 {
		return 0 // the store is closed
	}
	return v.Registries[0].Count()
}

// ReleaseMemory releases the memtables. A long reader that needs only blocks should call it, so
// that flushed memtables are freed.
func (v *View) ReleaseMemory() {
	for _, t := range v.Tables {
		t.Release()
	}
	v.Tables, v.Registries = nil, nil
}

func (v *View) Close() {
	v.ReleaseMemory()
	for _, b := range v.Blocks {
		if _, coarse := v.bounds[b]; !coarse {
			b.Release()
		}
	}
	for _, b := range v.Coarse {
		b.Release()
	}
	v.Blocks, v.Coarse = nil, nil
}
