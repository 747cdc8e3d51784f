package repair

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/storage"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Store is the storage of this node. The context limits calls to the partitions of [shard.Only].
// Digests describe samples as queries read them: merged, and without deleted samples.
type Store interface {
	Digester
	Appender
	// Querier reads samples. Its Select returns only series of the partitions in its context.
	Querier(mint, maxt int64) (storage.Querier, error)
	// Own tells the store which partitions this node must keep; nil means all. The store may drop
	// the samples of all others.
	Own(parts *shard.Set)
}

// Digester returns digests of stored samples.
type Digester interface {
	// Digests returns the digests of the windows that overlap [mint, maxt] (ms) and have samples,
	// sorted.
	Digests(ctx context.Context, mint, maxt int64) ([]shard.Leaf, error)
	// SeriesDigests returns the digests of the series that have samples in a window, sorted by ID.
	SeriesDigests(ctx context.Context, window int64) ([]series.SeriesDigest, error)
}

// Appender stores samples of a peer durably.
type Appender interface {
	// AppendMissing may remove from the batch the samples that are stored already. Repair fetches
	// whole pieces of time and whole series, so most samples of a batch may be.
	AppendMissing(ctx context.Context, b *series.Batch) error
}

// Membership is this node's view of its cluster. Activate and Left finish the change of the ring
// with that epoch. They fail when the ring has another epoch by then.
type Membership interface {
	View() *shard.View
	Activate(ctx context.Context, epoch uint64) error // this node has copied what it will own
	Left(ctx context.Context, epoch uint64) error     // the others have what this node owned
}

// Exchange sends a question to a peer, where [Repairer.Answer] answers it.
type Exchange interface {
	Ask(ctx context.Context, m shard.Member, q Question) (*Answer, error)
}

// Fetcher reads a peer's samples in [mint, maxt] (ms, inclusive) of some partitions. It reads only
// the series with those ids; nil means all. The peer need not own the partitions any more. Batches
// are of bounded size, and each may not keep a batch after it returns.
type Fetcher interface {
	Fetch(ctx context.Context, m shard.Member, parts *shard.Set, ids []series.ID, mint, maxt int64, each func(*series.Batch) error) error
}

// Options of a repairer. The zero value is usable.
type Options struct {
	// Interval lies between two comparisons with the same peer, for up to 12 peers; 0 means 10s.
	Interval time.Duration
	// Rate limits the bytes a second that are fetched from peers, before compression; 0 means 8
	// MiB.
	Rate   int64
	Settle time.Duration // younger samples may still be on their way to some replicas; 0 means 30s
	Grace  time.Duration // the longest time that a write can take; 0 means 6s

	// Sources returns how many of a partition's owners must be copied, so that every acknowledged
	// write is found. nil means the number for writes at quorum: 2 of 3.
	Sources func(owners int) int
	// Deletes returns the digest of the delete records that this node has applied; nil means that
	// there are no deletes.
	Deletes func() series.Digest
	// Oldest returns the time (ms) before which retention may have dropped samples here; nil means
	// that retention drops nothing.
	Oldest func() int64
	// Buckets copies the downsampled data of partitions from a peer. It makes each change within
	// guard. nil means that there is no such data.
	Buckets func(ctx context.Context, m shard.Member, parts *shard.Set, guard func(change func() error) error) error
	// Blocks copies old samples of partitions from a peer in whole blocks, like Buckets. A walk
	// fetches the rest. nil means that it fetches all.
	Blocks func(ctx context.Context, m shard.Member, parts *shard.Set, guard func(change func() error) error) error
	// Stubs takes over the samples of partitions that a peer has in a bucket, so that they need no
	// copy. nil means that there is no bucket.
	Stubs func(ctx context.Context, m shard.Member, parts *shard.Set) error
	// Gained is called when this node has copied all that it gains in a change that no single node
	// can finish: a new number of replicas, or the removal of a node that is down. epoch names the
	// change. nil means that there are no such changes.
	Gained func(ctx context.Context, epoch uint64) error

	// Raised returns the name of a decision that writes must reach more owners than before, once
	// all nodes have applied it. "" means that there is none. This node then fetches what it lacks
	// of its partitions from the other owners, and calls Levelled. Until the name changes, Sources
	// is the number for writes before the decision. nil means that there are no such decisions.
	Raised   func() string
	Levelled func(ctx context.Context, decision string) error

	// Restored reports whether this node has lost samples that it acknowledged, see RestoredFile.
	// Recovered is called when it has them again. nil means that it never loses any.
	Restored  func() bool
	Recovered func() error

	Now        func() time.Time      // nil means time.Now
	Logger     *slog.Logger          // nil discards
	Registerer prometheus.Registerer // nil means that the metrics are not exported
}

func (o Options) withDefaults() Options {
	o.Interval = cmp.Or(o.Interval, 10*time.Second)
	o.Rate = cmp.Or(o.Rate, 8<<20)
	o.Settle = cmp.Or(o.Settle, 30*time.Second)
	o.Grace = cmp.Or(o.Grace, 6*time.Second)
	if o.Sources == nil {
		o.Sources = func(owners int) int { return owners - owners/2 }
	}
	if o.Deletes == nil {
		o.Deletes = func() series.Digest { return series.Digest{} }
	}
	if o.Oldest == nil {
		o.Oldest = func() int64 { return math.MinInt64 }
	}
	if o.Raised == nil {
		o.Raised = func() string { return "" }
	}
	if o.Levelled == nil {
		o.Levelled = func(context.Context, string) error { return nil }
	}
	if o.Restored == nil {
		o.Restored = func() bool { return false }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}
