package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/prometheus/common/model"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/throttle"
)

// Node is the node of a scheduler.
type Node struct {
	Dir      string                                                 // its data folder
	Snapshot func(ctx context.Context, name string) (string, error) // see [store.Store.Snapshot]
	Part     func() (Part, error)                                   // without Round; an error delays the backup
	Logger   *slog.Logger
	Now      func() time.Time // nil means time.Now
}

// Task is the state of backups, or of trial restores.
type Task struct {
	Last  time.Time `json:"last,omitzero"`   // of the last success
	Due   time.Time `json:"due"`             // of the next one; it stays in the past until a success
	Error string    `json:"error,omitempty"` // of the last attempt
}

// Status is the state of a scheduler. A file in the data folder keeps it.
type Status struct {
	Backup Task   `json:"backup"`
	Trial  Task   `json:"trial"`
	Newest string `json:"newest,omitempty"` // id of the last backup
	Place  string `json:"place"`            // URI of the bucket
}

const (
	statusFile = "backup.json"
	trialDir   = "backup-trial.tmp" // a backup skips names with this ending
	longest    = time.Hour          // pause after an error
	// Other nodes prune the same bucket. They must spare an upload that takes days.
	grace = 7 * 24 * time.Hour
)

// Scheduler makes the backups of a node, thins them out, and tries to restore them. Nodes do not
// talk about backups. They go by their clocks, so their backups form a [Round].
type Scheduler struct {
	schedule Schedule
	node     Node
	status   atomic.Pointer[Status]
	tried    string // id of the backup of the last trial; only Run uses it
}

// NewScheduler returns a scheduler. The first backup and the first trial are due at once.
func NewScheduler(schedule Schedule, n Node) *Scheduler {
	if n.Now == nil {
		n.Now = time.Now
	}
	s := &Scheduler{schedule: schedule.withDefaults(), node: n}
	var st Status
	now := n.Now()
	raw, _ := os.ReadFile(filepath.Join(n.Dir, statusFile)) // without it, a backup comes early
	if json.Unmarshal(raw, &st) != nil || st.Place != schedule.URI() || st.Backup.Last.After(now) {
		st = Status{Backup: Task{Due: now}, Trial: Task{Due: now}, Place: schedule.URI()}
	}
	s.set(st)
	return s
}

// Status returns the current state. It is safe for concurrent use.
func (s *Scheduler) Status() Status { return *s.status.Load() }

// set works out when the tasks are due, and stores the state.
func (s *Scheduler) set(st Status) {
	for task, every := range map[*Task]model.Duration{&st.Backup: s.schedule.Every, &st.Trial: s.schedule.TrialEvery} {
		if d := time.Duration(every); !task.Last.IsZero() {
			task.Due = task.Last.Truncate(d).Add(d)
		}
	}
	s.status.Store(&st)
	raw, err := json.Marshal(st)
	if err == nil {
		err = disk.WriteFile(disk.OS, filepath.Join(s.node.Dir, statusFile), raw)
	}
	if err != nil {
		s.node.Logger.Warn("cannot note the time of the last backup; a restart makes one more", "err", err)
	}
}

// Run does the tasks until ctx ends. It retries a backup with growing pauses.
func (s *Scheduler) Run(ctx context.Context) error {
	for backoff := time.Second; ; {
		s.step(ctx)
		task := s.Status().Backup
		pause := min(task.Due.Sub(s.node.Now()), time.Minute) // the clock may jump
		if task.Error != "" {
			pause, backoff = backoff, min(2*backoff, longest)
		} else {
			backoff = time.Second
		}
		if throttle.Sleep(ctx, pause) != nil || ctx.Err() != nil {
			return nil
		}
	}
}

// step does the tasks that are due. A failed trial waits for the next backup, because each trial
// downloads everything.
func (s *Scheduler) step(ctx context.Context) {
	st := s.Status()
	do := func(name string, task *Task, f func(*Bucket) error) {
		began := s.node.Now()
		bucket, err := s.schedule.Open()
		if err == nil {
			err = errors.Join(f(New(bucket, Options{Workers: 1, Grace: grace, Now: s.node.Now})), bucket.Close())
		}
		switch {
		case err == nil:
			task.Last, task.Error = began, ""
			s.node.Logger.Info("the "+name+" is done", "backup", st.Newest, "duration", s.node.Now().Sub(began))
		case ctx.Err() == nil:
			task.Error = err.Error()
			s.node.Logger.Error("the "+name+" failed; the node tries again later", "err", err)
		}
		s.set(st)
	}
	if !s.node.Now().Before(st.Backup.Due) {
		do("backup", &st.Backup, func(b *Bucket) error { return s.backUp(ctx, b, &st.Newest) })
	}
	if !s.node.Now().Before(st.Trial.Due) && st.Newest != "" && (st.Trial.Error == "" || s.tried != st.Newest) {
		s.tried = st.Newest
		do("trial restore", &st.Trial, func(b *Bucket) error { return s.try(ctx, b, st.Newest) })
	}
}

// backUp makes a backup and sets its id. The backup has the identity of the node, so a restored
// node finds its place in the cluster.
func (s *Scheduler) backUp(ctx context.Context, b *Bucket, id *string) error {
	part, err := s.node.Part()
	if err != nil {
		return err
	}
	part.Round = s.node.Now().Truncate(time.Duration(s.schedule.Every)).UTC()
	b.part = part
	err = WithSnapshot(s.node.Dir, func() (string, error) {
		path, err := s.node.Snapshot(ctx, SnapshotPrefix+"scheduled")
		return filepath.Base(path), err
	}, func(path string) error {
		if err := copyFiles(s.node.Dir, path, "node.json", "cluster.bin"); err != nil {
			return err
		}
		m, _, err := b.Create(ctx, path, Source(s.node.Dir))
		if err == nil {
			*id = m.ID.String()
		}
		return err
	})
	if err != nil {
		return err
	}
	keep := s.schedule.Keep
	keep.Cluster = part.Cluster
	if _, err := b.Prune(ctx, keep); err != nil && ctx.Err() == nil {
		s.node.Logger.Warn("cannot remove old backups; the next backup tries again", "err", err)
	}
	return nil
}

// try restores a backup into the scratch folder. A restore checks every file and every chunk.
func (s *Scheduler) try(ctx context.Context, b *Bucket, id string) error {
	m, err := b.manifest(ctx, manifests+id+".json")
	if err != nil {
		return fmt.Errorf("read backup %s: %w", id, err)
	}
	root := cmp.Or(s.schedule.Scratch, s.node.Dir)
	dir := filepath.Join(root, sum([]byte(m.Part.Node))[:8]+"-"+trialDir) // nodes may share the root
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, disk.DirMode)); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	// A full disk would stop writes. Not every system tells its room.
	if free, _, err := disk.Room(dir); err == nil && free < 2*m.Bytes() {
		return fmt.Errorf("the backup has %d MiB, more than half of the room in %s: name another folder under backup: scratch", m.Bytes()>>20, root)
	}
	return b.Restore(ctx, m, filepath.Join(dir, "data"))
}
