// Package relaytest connects relays in memory, for tests.
package relaytest

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"

	"github.com/minitrue/minitrue/shard"
)

// Network has the nodes of a cluster. All are members from the start, and a test can cut them off.
type Network struct {
	ids []string

	mu    sync.Mutex // guards what follows
	doors map[string]http.Handler
	cut   map[string]bool
	sent  map[string]int
	runs  map[string]uint32
	news  chan struct{} // closed when runs changes
}

// New returns a network of nodes with these ids.
func New(ids ...string) *Network {
	return &Network{ids: ids, doors: map[string]http.Handler{}, cut: map[string]bool{}, sent: map[string]int{},
		runs: map[string]uint32{}, news: make(chan struct{})}
}

// Cut takes a node off the network, or brings it back.
func (n *Network) Cut(id string, off bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[id] = off
}

// Sent returns how many bytes have reached a node.
func (n *Network) Sent(id string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent[id]
}

// Node is the network as one of its nodes sees it.
type Node struct {
	*Network
	ID string
}

// View returns all nodes.
func (n Node) View() *shard.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	v := &shard.View{Self: slices.Index(n.ids, n.ID)}
	for _, id := range n.ids {
		v.Members = append(v.Members, shard.Member{Node: shard.Node{ID: id}, Name: id, Up: true, Run: n.runs[id]})
	}
	return v
}

// Changed returns a channel that is closed when a node starts.
func (n Node) Changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.news
}

// Handle makes the node answer requests. A node that starts again replaces its handler.
func (n Node) Handle(_ string, h http.Handler) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doors[n.ID] = h
	n.runs[n.ID]++
	close(n.news)
	n.news = make(chan struct{})
}

// Write sends a request to another node.
func (n Node) Write(ctx context.Context, m shard.Member, path string, body []byte, _ http.Header) ([]byte, error) {
	n.mu.Lock()
	h := n.doors[m.ID]
	away := h == nil || n.cut[m.ID] || n.cut[n.ID]
	if !away {
		n.sent[m.ID] += len(body)
	}
	n.mu.Unlock()
	if away {
		return nil, errors.New("connection refused")
	}
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, path, bytes.NewReader(body))
	r.Header.Set("X-Minitrue-Node", n.ID)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		return nil, errors.New(w.Body.String())
	}
	return w.Body.Bytes(), nil
}
