package union

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/peer"
	"github.com/minitrue/minitrue/shard/replica"
	"github.com/minitrue/minitrue/shard/wire"
)

// FuzzMerge reads and decodes whatever series another node answers with.
func FuzzMerge(f *testing.F) {
	a, err := chunk.Encode(nil, chunk.Slice([]series.Sample{{T: 1, V: 1}, {T: 2, V: 2}, {T: 9, V: -0.5}}))
	if err != nil {
		f.Fatal(err)
	}
	entry := wire.AppendBytes(nil, series.AppendKey(nil, labels.FromStrings("__name__", "m", "device_id", "d")))
	good := append(wire.AppendChunk(entry, &a[0]), 0)
	f.Add([]byte{1, 0}, good)
	var payloads [][]byte
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		out := peer.NewFrameWriter(w)
		for _, p := range payloads {
			_ = out.Write(p)
		}
		_ = out.Close(nil)
	}))
	f.Cleanup(server.Close)
	client := peer.NewClient(peer.ClientOptions{Epoch: func() uint64 { return 1 }})
	f.Cleanup(client.Close)
	node := shard.Member{Peer: strings.TrimPrefix(server.URL, "http://")}
	f.Fuzz(func(t *testing.T, head, body []byte) {
		payloads = [][]byte{head, body}
		req := &replica.Request{Parts: shard.All()}
		lease := budget.Writes(1 << 20).Lease()
		s, err := replica.NewClient(client, "device_id", func(int) {}).Scan(context.Background(), node, req, &lease, func() {})
		if err != nil {
			if bytes.Equal(head, []byte{1, 0}) && bytes.Equal(body, good) {
				t.Fatal(err)
			}
			return
		}
		m := Of([]Answer{{Remote: s}}, 0)
		var b labels.ScratchBuilder
		for i := range m.Len() {
			m.Labels(i, &b)
			for _, need := range []chunk.Need{nil, func(lo, _ int64) bool { return lo < 2 }} {
				var buf []byte
				if cs, err := m.Chunks(nil, &buf, i, need); err == nil {
					decodeAll(cs)
				}
			}
		}
	})
}

// decodeAll decodes chunks as far as that is possible.
func decodeAll(cs []chunk.Chunk) {
	for _, c := range cs {
		if it, err := c.Iterator(nil); err == nil && c.Encoding != chunk.Downsampled {
			for vt := it.Next(); vt != chunkenc.ValNone; vt = it.Next() {
				if vt != chunkenc.ValFloat {
					it.AtFloatHistogram(nil)
				}
			}
		}
	}
}
