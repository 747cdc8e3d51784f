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

// aboutPartitions is a handler for a request that is a set of partitions.
type aboutPartitions func(http.ResponseWriter, *http.Request, *shard.Set)

func (handle aboutPartitions) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, shard.Partitions)) // a part of a set is no set
	parts, err := shard.SetFromBytes(body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	handle(w, r, parts)
}

func (n *Node) sendBuckets(w http.ResponseWriter, r *http.Request, parts *shard.Set) {
	_ = http.NewResponseController(w).Flush() // the first block may take a while
	if err := n.store.SendBuckets(r.Context(), parts, w); err != nil {
		n.log.Warn("cannot send statistics of old data to a peer; it will ask again", "err", err)
	}
}

// unknownPath reports whether a peer has no handler for a request.
func unknownPath(err error) bool {
	status, ok := errors.AsType[*peer.StatusError](err)
	return ok && status.Code == http.StatusNotFound
}

// copyBuckets implements Buckets of [repair.Options].
func (n *Node) copyBuckets(ctx context.Context, m shard.Member, parts *shard.Set, guard func(func() error) error) error {
	resp, err := n.Client.Post(ctx, m, pathBuckets, parts.AppendTo(nil), nil)
	if unknownPath(err) {
		if n.o.Downsamples {
			return errors.New("its release cannot hand statistics of old data over: upgrade it")
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return n.store.Receive(ctx, resp.Body, guard)
}
