package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/shard"
	"github.com/minitrue/minitrue/shard/peer"
)

// Path is where a node answers with the facts of all nodes, its own first.
const Path = "/api/v1/status/checkup"

const (
	peerPath = "/peer/v1/checkup"
	patience = 5 * time.Second // for another node
)

// Facts describe a node. A number is 0 if the system does not tell it.
type Facts struct {
	Node  string `json:"node"`
	Error string `json:"error,omitempty"` // why the node told nothing
	Down  bool   `json:"down,omitempty"`  // gossip does not hear it

	Version     string             `json:"version"`
	Time        time.Time          `json:"time"` // by its clock, when the whole answer was sent
	DataDir     string             `json:"data_dir"`
	DiskFree    int64              `json:"disk_free"` // bytes
	DiskSize    int64              `json:"disk_size"`
	Quarantine  int                `json:"quarantine"`  // damaged blocks
	Loopback    bool               `json:"loopback"`    // only its own machine reaches it
	Open        []string           `json:"open"`        // protocols that need no login
	MQTT        []string           `json:"mqtt"`        // addresses of its own broker
	Broker      string             `json:"broker"`      // URL of the broker that it reads
	Unreachable map[string]string  `json:"unreachable"` // errors, by peer address of a node that is up
	DeviceLabel string             `json:"device_label"`
	LabelValues map[string]int     `json:"label_values"` // for the labels with most values
	Observer    bool               `json:"observer"`     // it owns no data
	Backup      *backup.Status     `json:"backup"`       // nil: it has no schedule
	Gauges      map[string]float64 `json:"gauges"`       // those of /metrics, added up by name
}

// Handler collects facts in a node.
type Handler struct {
	Own   func() Facts // without Time and Unreachable
	View  func() *shard.View
	Peers *peer.Client
}

// Register adds the path for the tool, and the one for other nodes.
func (h Handler) Register(mux *http.ServeMux, door *peer.Server) {
	door.Handle(peerPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(h.own(r.Context()))
	}))
	mux.HandleFunc("GET "+Path, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": h.all(r.Context())})
	})
}

// others calls f for all other nodes side by side.
func (h Handler) others(ctx context.Context, limit time.Duration, f func(context.Context, shard.Member)) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var work sync.WaitGroup
	v := h.View()
	for i, m := range v.Members {
		if i != v.Self {
			work.Go(func() { f(ctx, m) })
		}
	}
	work.Wait()
}

func (h Handler) own(ctx context.Context) Facts {
	var mu sync.Mutex
	f := h.Own()
	f.Unreachable = map[string]string{}
	h.others(ctx, patience, func(ctx context.Context, m shard.Member) {
		if !m.Up {
			return
		}
		if err := h.Peers.Hello(ctx, m); err != nil {
			mu.Lock()
			defer mu.Unlock()
			f.Unreachable[m.Peer] = err.Error()
		}
	})
	f.Time = time.Now()
	return f
}

// all returns the facts of all nodes. It moves each clock on by the age of its answer.
func (h Handler) all(ctx context.Context) []Facts {
	var mu sync.Mutex
	all := []Facts{h.own(ctx)}
	received := []time.Time{time.Now()}
	h.others(ctx, 4*patience, func(ctx context.Context, m shard.Member) {
		f := Facts{Node: m.DisplayName()}
		resp, err := h.Peers.Post(ctx, m, peerPath, nil, nil)
		if err == nil {
			err = errors.Join(json.NewDecoder(resp.Body).Decode(&f), resp.Body.Close())
		}
		if f.Down = !m.Up; err != nil {
			f.Error = err.Error()
		}
		mu.Lock()
		defer mu.Unlock()
		all, received = append(all, f), append(received, time.Now())
	})
	for i := range all {
		all[i].Time = all[i].Time.Add(time.Since(received[i]))
	}
	slices.SortFunc(all[1:], func(a, b Facts) int { return strings.Compare(a.Node, b.Node) })
	return all
}
