package cluster

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/peer"
)

// pathBuckets takes a set of partitions, and answers with their downsampled blocks.
const pathBuckets = "/peer/v1/buckets"

func (n *Node) sendBuckets(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, shard.Partitions)) // a part of a set is no set
	parts, err := shard.SetFromBytes(body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = http.NewResponseController(w).Flush() // the first block may take a while
	if err := n.store.SendBuckets(r.Context(), parts, w); err != nil {
		n.log.Warn("cannot send statistics of old data to a peer; it will ask again", "err", err)
	}
}

// copyBuckets implements Buckets of [repair.Options].
func (n *Node) copyBuckets(ctx context.Context, m shard.Member, parts *shard.Set, guard func(func() error) error) error {
	resp, err := n.Client.Post(ctx, m, pathBuckets, parts.AppendTo(nil), nil)
	if status, ok := errors.AsType[*peer.StatusError](err); ok && status.Code == http.StatusNotFound {
		if n.o.Downsamples {
			return errors.New("its release cannot hand statistics of old data over: upgrade it")
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return n.store.ReceiveBuckets(ctx, resp.Body, guard)
}
