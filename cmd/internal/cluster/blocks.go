package cluster

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/shard"
)

// pathBlocks takes a blocksWanted in JSON, and answers with blocks of samples.
const pathBlocks = "/peer/v1/blocks"

type blocksWanted struct {
	Parts  shard.Set    `json:"partitions"`
	Filled store.Filled `json:"filled"`
}

func (n *Node) sendBlocks(w http.ResponseWriter, r *http.Request) {
	var q blocksWanted
	body, _ := io.ReadAll(io.LimitReader(r.Body, 16<<20)) // a part of it is no JSON
	if err := json.Unmarshal(body, &q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = http.NewResponseController(w).Flush() // the first block may take a while
	if err := n.store.SendBlocks(r.Context(), &q.Parts, q.Filled, w); err != nil {
		n.log.Warn("cannot send blocks to a peer; it will ask again", "err", err)
	}
}

// copyBlocks implements Blocks of [repair.Options].
func (n *Node) copyBlocks(ctx context.Context, m shard.Member, parts *shard.Set, guard func(func() error) error) error {
	filled, err := n.store.Filled(ctx, parts)
	if err != nil {
		return err
	}
	body, _ := json.Marshal(&blocksWanted{*parts, filled}) // it cannot fail
	resp, err := n.Client.Post(ctx, m, pathBlocks, body, nil)
	if unknownPath(err) {
		return nil // an older release sends single samples only
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return n.store.Receive(ctx, resp.Body, guard)
}
