package rules

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/minitrue/minitrue/shard"
)

// hall is a large cluster of runners that ask each other.
type hall struct {
	members []shard.Member
	runners map[string]*Runner
	asked   atomic.Int64
}

type seat struct {
	*hall
	self int
}

func (s seat) View() *shard.View { return &shard.View{Members: s.members, Self: s.self} }

func (h *hall) Post(_ context.Context, m shard.Member, _ string, _ []byte, _ http.Header) (*http.Response, error) {
	h.asked.Add(1)
	text, err := json.Marshal(h.runners[m.ID].keys())
	return &http.Response{Body: io.NopCloser(bytes.NewReader(text))}, err
}

// check lets each node decide about a group, and returns those that run it.
func (h *hall) check(ctx context.Context, g Group) (by []int) {
	h.asked.Store(0)
	for i, m := range h.members {
		r := h.runners[m.ID]
		if o := r.survey(ctx, r.groups); m.Up && len(r.groups) > 0 && !o.later[g.key()] {
			mine := o.mine(g, len(r.running) > 0)
			if clear(r.running); mine {
				r.running[g.id()], by = &task{}, append(by, i)
				r.running[g.id()].restored.Store(true)
			}
		}
	}
	return by
}

// In a large cluster, each node asks one other. Another node takes over from one that dies, or that
// loses the file.
func TestOneOfManyNodesRunsAGroup(t *testing.T) {
	h, g := &hall{runners: map[string]*Runner{}}, Group{File: "rules.yml"}
	for i := range 50 {
		id := fmt.Sprint(i)
		h.members = append(h.members, shard.Member{Node: shard.Node{ID: id, State: shard.Active}, Up: true})
		h.runners[id] = New(Options{Members: seat{h, i}, Peers: h})
		h.runners[id].Set([]Group{g})
	}
	after := func(checks int) (by []int) {
		for range checks {
			by = h.check(t.Context(), g)
		}
		if t.Helper(); len(by) != 1 {
			t.Fatalf("the group runs on %v", by)
		}
		return by
	}
	if h.members[after(mostMisses + 2)[0]].Up = false; h.asked.Load() != 49 {
		t.Errorf("a check takes %d requests", h.asked.Load())
	}
	h.runners[h.members[after(1)[0]].ID].Set(nil)
	after(mostMisses + 2)
}
