package cluster

import (
	"context"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/shard/gossip"
)

// deleteRecords can be written on a full disk, too.
type deleteRecords struct {
	*gossip.Membership
	store *store.Store
}

func (r deleteRecords) Put(records map[string][]byte) error {
	return r.store.InReserve(func() error { return r.Membership.Put(records) })
}

// Digest returns the digest of the cluster's samples in [from, to) (ms). Both begin a window.
func (n *Node) Digest(ctx context.Context, from, to int64) (series.Digest, error) {
	return n.repair.Digest(ctx, from, to)
}
