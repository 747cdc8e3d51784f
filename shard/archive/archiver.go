package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/shard"
)

// Options configure an archiver.
type Options struct {
	Dir    string // for its files on this node
	Bucket *Bucket
	Packs  *pack.Reader  // the one of the store
	After  time.Duration // the age at which samples move
	Every  time.Duration // time between two rounds; 0 means 1h
	Keep   time.Duration // how long unused objects stay; 0 means 48h

	Now        func() time.Time      // nil means time.Now
	Logger     *slog.Logger          // nil discards
	Registerer prometheus.Registerer // nil means no metrics
}

// Cluster is the other nodes.
type Cluster struct {
	View func() *shard.View
	// Ask calls [Archiver.Answer] of a node. It fails unless both have applied the same deletes.
	Ask func(ctx context.Context, m shard.Member, parts *shard.Set) (*Answer, error)
	// Guard returns a function that makes a change, unless this node has applied a delete since.
	Guard func() func(change func() error) error
}

// Archiver is one node's part in the archive.
type Archiver struct {
	o       Options
	store   *store.Store
	cluster Cluster

	sizes   map[ulid.ULID]int // partitions by pack; used by Round only
	waiting prometheus.Gauge
	failing *prometheus.GaugeVec

	introducing sync.Mutex // held while the first claim is written; before mu

	mu    sync.Mutex // guards state
	state state
}

// state is what a node remembers. A backup lacks it, as it lacks stubs.
type state struct {
	Claim    ulid.ULID `json:"claim"`    // name of this node's claim
	Renewals int       `json:"renewals"` // how often it has begun to write the claim
	Knows    shard.Set `json:"knows"`
	Expects  bool      `json:"expects"` // it owns partitions that it does not know
	Seq      uint64    `json:"seq"`     // the latest delete before it began to expect
}

// New returns an archiver that Run starts. Call it before the store gets a delete.
func New(s *store.Store, c Cluster, o Options) (*Archiver, error) {
	o.Every, o.Keep = cmp.Or(o.Every, time.Hour), cmp.Or(o.Keep, 48*time.Hour)
	if o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler)); o.Now == nil {
		o.Now = time.Now
	}
	a := &Archiver{o: o, store: s, cluster: c, sizes: map[ulid.ULID]int{}}
	text, err := os.ReadFile(a.stateFile())
	if errors.Is(err, fs.ErrNotExist) {
		err = a.beginAnew()
	} else if err == nil {
		err = json.Unmarshal(text, &a.state)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; if you remove the file, the node makes it again from the bucket", a.stateFile(), err)
	}
	a.tellStore(errUnread)
	a.register(promauto.With(o.Registerer))
	return a, os.RemoveAll(a.scratchRoot())
}

func (a *Archiver) register(with promauto.Factory) {
	a.waiting = with.NewGauge(prometheus.GaugeOpts{Name: "minitrue_archive_waiting_periods", Help: "Old periods that wait for another owner to write them."})
	a.failing = with.NewGaugeVec(prometheus.GaugeOpts{Name: "minitrue_archive_failing", Help: "Whether the last attempt at a task has failed."}, []string{"task"})
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "minitrue_archive_samples", Help: "Samples of this node that are in the bucket."}, func() (n float64) {
		for _, m := range a.store.Blocks() {
			if m.Stub() {
				n += float64(m.Samples)
			}
		}
		return n
	})
}

func (a *Archiver) stateFile() string { return filepath.Join(a.o.Dir, "state.json") }

func (a *Archiver) current() *state {
	a.mu.Lock()
	defer a.mu.Unlock()
	return new(a.state)
}

// update changes the state durably.
func (a *Archiver) update(change func(*state)) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := a.state
	if change(&next); next == a.state {
		return nil
	}
	text, err := json.Marshal(&next)
	if err == nil {
		err = a.store.InReserve(func() error {
			return errors.Join(disk.MkdirAll(disk.OS, a.o.Dir), disk.WriteFile(disk.OS, a.stateFile(), text))
		})
	}
	if err == nil {
		a.state = next
	}
	return err
}

// beginAnew makes this node a newcomer to the bucket.
func (a *Archiver) beginAnew() error {
	return a.update(func(s *state) { *s = state{Claim: ulid.Make(), Expects: true, Seq: a.store.Seq()} })
}

// Run inherits and does rounds until ctx ends.
func (a *Archiver) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	tasks.Go(func() { a.repeat(ctx, "inherit", 0, time.Second, a.Inherit) })
	// At its start, a node has not heard the others yet, and would write their packs too.
	tasks.Go(func() { a.repeat(ctx, "move", min(a.o.Every, time.Minute), a.o.Every, a.Round) })
	tasks.Wait()
	return nil
}

func (a *Archiver) repeat(ctx context.Context, name string, first, every time.Duration, task func(context.Context) error) {
	failing := a.failing.WithLabelValues(name)
	var logged time.Time
	for pause := first; throttle.Sleep(ctx, pause) == nil; pause = every {
		if err := task(ctx); err == nil || ctx.Err() != nil {
			failing.Set(0)
		} else if failing.Set(1); time.Since(logged) > time.Minute {
			logged = time.Now()
			a.o.Logger.Error("the archive cannot go on now; the node tries again", "task", name, "err", err)
		}
	}
}
