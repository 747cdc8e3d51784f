package rules

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/minitrue/minitrue/shard"
)

// Members knows the nodes of the cluster.
type Members interface{ View() *shard.View }

// Poster sends a request to another node. The caller closes the body of the answer.
type Poster interface {
	Post(ctx context.Context, m shard.Member, path string, body []byte, header http.Header) (*http.Response, error)
}

const (
	pathRunning = "/peer/v1/rules/running" // keys of the groups that a node runs
	pathGroups  = "/peer/v1/rules/groups"  // these groups with their state, see [RuleGroup]

	patience  = 2 * time.Second // with another node; after that, this node runs the group, too
	maxAnswer = 64 << 20        // bytes of an answer of another node

	fewNodes   = 12 // up to this size, each node asks all others
	mostMisses = 4  // checks that wait for the first node of a group; it may lack the file
	deputies   = 2  // nodes that stand in for a first node that is up and does not answer
)

// Register adds the paths for other nodes.
func (r *Runner) Register(door interface{ Handle(string, http.Handler) }) {
	answer := func(path string, data func() any) {
		door.Handle(path, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(data()) // on an error the other node is gone
		}))
	}
	answer(pathRunning, func() any { return r.keys() })
	answer(pathGroups, func() any { return r.own() })
}

// keys returns the keys of the groups that this node runs, and whether it has restored their
// alerts.
func (r *Runner) keys() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := map[string]bool{}
	for id, t := range r.running {
		if g, still := r.groups[id]; still {
			keys[g.key()] = t.restored.Load()
		}
	}
	return keys
}

// others is what the other nodes run.
type others struct {
	self  string                     // id of this node
	nodes []shard.Member             // that are up, with this one
	runs  map[string]map[string]bool // keys of groups, by id of the node; see keys

	later map[string]bool // keys of groups that stay as they are: their first node is about to run them
	left  map[string]bool // keys of groups that this node leaves to the deputies
}

// survey asks the other nodes which groups they run. A node that does not answer runs none.
func (r *Runner) survey(ctx context.Context, groups map[string]Group) others {
	o := others{runs: map[string]map[string]bool{}}
	if r.o.Members == nil || len(groups) == 0 {
		return o
	}
	v := r.o.Members.View()
	if v.Self >= 0 {
		o.self = v.Members[v.Self].ID
	}
	o.nodes = slices.DeleteFunc(slices.Clone(v.Members), func(m shard.Member) bool { return !m.Up && m.ID != o.self })
	if len(v.Members) <= fewNodes || !r.surveyFirsts(ctx, &o, groups) {
		r.askRuns(ctx, &o, o.nodes)
	}
	return o
}

// surveyFirsts asks only the first node of each group, so that the cost does not grow with the
// cluster. It reports whether that is enough. A node begins no group while it joins. Nor does it
// just after its start, when it would take itself for the first node of all groups.
func (r *Runner) surveyFirsts(ctx context.Context, o *others, groups map[string]Group) (enough bool) {
	nodes := slices.DeleteFunc(slices.Clone(o.nodes), func(m shard.Member) bool { return m.State == shard.Joining || m.Observer })
	r.checks++
	member := r.checks > mostMisses && slices.ContainsFunc(nodes, func(m shard.Member) bool { return m.ID == o.self })
	firsts, asked := map[string]string{}, map[string]shard.Member{}
	o.later, o.left = map[string]bool{}, map[string]bool{}
	for _, g := range groups {
		if key := g.key(); !member {
			o.later[key] = true
		} else {
			m := slices.MaxFunc(nodes, func(a, b shard.Member) int { return cmp.Compare(rank(key, a.ID), rank(key, b.ID)) })
			firsts[key], asked[m.ID] = m.ID, m
		}
	}
	r.askRuns(ctx, o, slices.Collect(maps.Values(asked)))
	own, misses := r.keys(), map[string]int{}
	enough = true
	for key, first := range firsts {
		switch _, runs := o.runs[first][key]; {
		case first == o.self:
			enough = enough && own[key] // until then, another node may run it too
		case o.runs[first] == nil && before(nodes, key, o.self) > deputies:
			o.left[key] = true // if all stood in for a busy node, they would make it busier
		case !runs:
			misses[key] = r.misses[key] + 1
			o.later[key] = misses[key] <= mostMisses
			enough = enough && o.later[key]
		}
	}
	r.misses = misses
	return enough
}

// askRuns asks some nodes which groups they run.
func (r *Runner) askRuns(ctx context.Context, o *others, nodes []shard.Member) {
	var mu sync.Mutex // guards o.runs
	r.askAll(ctx, nodes, o.self, pathRunning, func(m shard.Member, body []byte) error {
		var runs map[string]bool
		err := json.Unmarshal(body, &runs)
		mu.Lock()
		defer mu.Unlock()
		o.runs[m.ID] = runs
		return err
	})
}

// askAll asks nodes except this one, all at once. take gets their answers, from several goroutines.
func (r *Runner) askAll(ctx context.Context, nodes []shard.Member, self, path string, take func(shard.Member, []byte) error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range nodes {
		if m.ID == self {
			continue
		}
		wg.Go(func() {
			resp, err := r.o.Peers.Post(ctx, m, path, nil, nil)
			if err == nil {
				var body []byte
				body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
				resp.Body.Close()
				if err == nil {
					err = take(m, body)
				}
			}
			if err != nil && ctx.Err() != context.Canceled {
				r.o.Logger.Debug("a node does not say which rules it evaluates", "peer", m.DisplayName(), "err", err)
			}
		})
	}
	wg.Wait()
}

// mine reports whether this node runs a group: no node before it in the order of the group does. If
// this node has restored the alerts, it goes on until the other node has, too.
func (o others) mine(g Group, restored bool) bool {
	key := g.key()
	own := rank(key, o.self)
	for _, m := range o.nodes {
		theirs, run := o.runs[m.ID][key]
		if m.ID != o.self && rank(key, m.ID) > own && run && (theirs || !restored) {
			return false
		}
	}
	return !o.left[key]
}

// run reports whether another node runs a group.
func (o others) run(g Group) bool {
	for id, runs := range o.runs {
		if _, run := runs[g.key()]; run && id != o.self {
			return true
		}
	}
	return false
}

// before counts the nodes that come before one in the order of a group.
func before(nodes []shard.Member, key, id string) (n int) {
	for _, m := range nodes {
		if rank(key, m.ID) > rank(key, id) {
			n++
		}
	}
	return n
}

// rank orders the nodes for a group, highest first. Each group has another order, so the groups
// spread over all nodes.
func rank(key, node string) uint64 { return xxhash.Sum64String(key + "\x00" + node) }
