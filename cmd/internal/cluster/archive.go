package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/archive"
)

// pathStubs takes a set of partitions, and answers with an [archive.Answer] in JSON.
const pathStubs = "/peer/v1/stubs"

// openArchive creates the archiver, if there is a bucket.
func (n *Node) openArchive() (err error) {
	if n.o.Archive == nil {
		if slices.ContainsFunc(n.store.Blocks(), block.Meta.Stub) {
			return errors.New("old samples of this node are in a bucket: put the section archive back into the file of --config")
		}
		return nil
	}
	guard := func() func(func() error) error { return n.repair.Guard() }
	n.archiver, err = archive.New(n.store, archive.Cluster{View: n.Gossip.View, Ask: n.askStubs, Guard: guard}, *n.o.Archive)
	return err
}

// runArchive runs the archiver when this node has applied the deletes that it missed.
func (n *Node) runArchive(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.ready:
		return n.archiver.Run(ctx)
	}
}

// takeStubs implements Stubs of [repair.Options].
func (n *Node) takeStubs(ctx context.Context, m shard.Member, parts *shard.Set) error {
	if n.archiver == nil {
		return nil
	}
	return n.archiver.TakeOver(ctx, m, parts)
}

func (n *Node) sendStubs(w http.ResponseWriter, _ *http.Request, parts *shard.Set) {
	answer, err := n.archiver.Answer(parts)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(answer) // the peer asks again
}

func (n *Node) askStubs(ctx context.Context, m shard.Member, parts *shard.Set) (*archive.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	answer := &archive.Answer{}
	resp, err := n.Client.Post(ctx, m, pathStubs, parts.AppendTo(nil), nil)
	if unknownPath(err) {
		return answer, nil // the peer has no bucket
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return answer, json.NewDecoder(resp.Body).Decode(answer)
}
