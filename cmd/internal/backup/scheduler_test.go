package backup

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/bucket"
)

// scheduled returns a node with samples. Its clock is now.
func scheduled(t *testing.T, now *time.Time) Node {
	t.Helper()
	dir := dataFolder(t)
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return Node{
		Dir: dir, Snapshot: s.Snapshot, Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return *now },
		Part: func() (Part, error) { return Part{Cluster: "c", Node: "1", Nodes: map[string]string{"1": "a"}}, nil },
	}
}

// Backups thin out over the weeks. Restarts cause no backups, and a person's backup stays.
func TestSchedule(t *testing.T) {
	now := time.Date(2026, 1, 25, 9, 0, 0, 0, time.UTC)
	plan, n := Schedule{Place: bucket.Place{To: t.TempDir()}, Keep: Keep{Daily: 2, Weekly: 2, Monthly: 2}}, scheduled(t, &now)
	folder, _ := plan.Open()
	b := New(folder, Options{Now: n.Now})
	create(t, b, dataFolder(t))
	backups, trials := map[time.Time]bool{}, map[time.Time]bool{}
	for range 2 * 18 {
		s := NewScheduler(plan, n)
		s.step(t.Context())
		st := s.Status()
		if st.Backup.Error+st.Trial.Error != "" || !st.Backup.Due.After(now) || !st.Trial.Due.After(now) {
			t.Fatalf("at %v: %+v", now, st)
		}
		backups[st.Backup.Last], trials[st.Trial.Last] = true, true
		now = now.Add(12 * time.Hour)
	}
	all, _, err := b.List(t.Context())
	var days []string
	for _, m := range all {
		days = append(days, m.Created.Format("01-02"))
	}
	if want := "[01-25 01-31 02-08 02-10 02-11]"; err != nil || fmt.Sprint(days) != want || len(backups) != 18 || len(trials) != 4 {
		t.Errorf("%d backups and %d trials leave %v, want %s: %v", len(backups), len(trials), days, want, err)
	}
	sound(t, b)
}

// A task stays due as long as it fails.
func TestScheduleWithFaults(t *testing.T) {
	now := time.Date(2026, 1, 25, 9, 0, 0, 0, time.UTC)
	first, plan, n := now, Schedule{Place: bucket.Place{To: filepath.Join(t.TempDir(), "disk")}}, scheduled(t, &now)
	week := func(err error) Status {
		if err != nil {
			t.Fatal(err)
		}
		s := NewScheduler(plan, n)
		now = now.AddDate(0, 0, 7)
		s.step(t.Context())
		return s.Status()
	}
	week(os.WriteFile(plan.To, nil, 0o600))
	if st := week(nil); st.Backup.Error == "" || !st.Backup.Due.Equal(first) {
		t.Errorf("without a folder: %+v", st)
	}
	if st := week(os.Remove(plan.To)); st.Backup.Error != "" || !st.Trial.Last.Equal(now) {
		t.Errorf("with a folder: %+v", st)
	}
	objects, _ := filepath.Glob(plan.To + "/blocks/*/chunks*")
	content, _ := os.ReadFile(objects[0])
	content[10] ^= 1
	if st := week(os.WriteFile(objects[0], content, 0o600)); !strings.Contains(st.Trial.Error, "damaged") || st.Trial.Due.After(now) {
		t.Errorf("with a flipped bit: %+v", st)
	}
	if left, _ := filepath.Glob(n.Dir + "/*" + trialDir); len(left) > 0 {
		t.Errorf("a trial leaves %v", left)
	}
}

func TestRoundsOfACluster(t *testing.T) {
	for _, row := range []struct {
		name, rounds string // each word has the nodes that made their part; upper case is another cluster
		latest, kept string // kept by Last: 1
	}{
		{"all nodes", "abc cab", "cab", "cab"},
		{"one node is spare", "abc ac", "ac", "ac"},
		{"two nodes are down", "abc bc a c", "bc", "bcc"},
		{"a node makes a second backup", "abca", "abc", "abca"},
		{"a new cluster", "abc ABC", "", "abcABC"},
	} {
		var all []Manifest
		for day, word := range strings.Fields(row.rounds) {
			for _, node := range word {
				p := Part{Cluster: "old", Round: time.Unix(int64(day), 0), Node: string(node), Nodes: map[string]string{"a": "a", "b": "b", "c": "c"}, Spare: 1}
				if unicode.IsUpper(node) {
					p.Cluster, p.Nodes = "new", map[string]string{"A": "a", "B": "b", "C": "c"}
				}
				all = append(all, Manifest{ID: ulid.Make(), Part: p})
			}
		}
		latest, kept, ids := "", "", Keep{Last: 1}.kept(all, time.Now())
		if rounds, err := upTo(Rounds(all), Latest); err == nil {
			for _, m := range rounds[len(rounds)-1] {
				latest += m.Part.Node
			}
		}
		for _, m := range all {
			if ids[m.ID] {
				kept += m.Part.Node
			}
		}
		if latest != row.latest || kept != row.kept {
			t.Errorf("%s: the latest is %q, and %q are kept", row.name, latest, kept)
		}
	}
}
