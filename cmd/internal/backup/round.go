package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
)

// Part says that a backup is the part of one node in a scheduled backup of its cluster.
type Part struct {
	Cluster string            `json:"cluster"` // UUID
	Round   time.Time         `json:"round"`   // when the backup was due; the same on all nodes
	Node    string            `json:"node"`    // UUID
	Nodes   map[string]string `json:"nodes"`   // names of all nodes with data, by UUID
	// So many parts may be missing. The others still have every acknowledged sample.
	Spare int `json:"spare"`
}

// Name returns the name of the node, or "" for a backup that a person made.
func (p Part) Name() string { return p.Nodes[p.Node] }

// Round has the backups that the nodes of a cluster made together, oldest first. A backup that a
// person made is a round by itself.
type Round []Manifest

// Rounds groups backups. Both lists have the oldest first.
func Rounds(all []Manifest) (rounds []Round) {
	index := map[string]int{}
	for _, m := range all {
		key := fmt.Sprint(m.Part.Cluster, m.Part.Round.UnixMilli())
		// A node that was restored or replaced may make a second backup. That begins a new round.
		again := func(other Manifest) bool { return other.Part.Name() == m.Part.Name() }
		if i, ok := index[key]; ok && !slices.ContainsFunc(rounds[i], again) {
			rounds[i] = append(rounds[i], m)
			continue
		}
		index[key] = len(rounds)
		rounds = append(rounds, Round{m})
	}
	return rounds
}

// Missing returns the sorted names of the nodes without a part. complete reports whether the other
// parts have all of their samples.
func (r Round) Missing() (names []string, complete bool) {
	missing, spare := map[string]string{}, r[0].Part.Spare
	for _, m := range r {
		maps.Copy(missing, m.Part.Nodes)
		spare = min(spare, m.Part.Spare)
	}
	for _, m := range r {
		delete(missing, m.Part.Node)
	}
	return slices.Sorted(maps.Values(missing)), len(missing) <= spare
}

func (r Round) incomplete() bool {
	_, complete := r.Missing()
	return !complete
}

// Of returns the part of a node, by its name. A round of one node needs no name.
func (r Round) Of(node string) (Manifest, error) {
	var names []string
	for _, m := range r {
		if m.Part.Name() == node || node == "" && len(r[len(r)-1].Part.Nodes) == 1 {
			return m, nil
		}
		names = append(names, m.Part.Name())
	}
	if r[0].Part.Cluster == "" {
		return Manifest{}, fmt.Errorf("backup %s has one data folder: leave --node out", r[0].ID)
	}
	slices.Sort(names)
	return Manifest{}, fmt.Errorf("backup %s has the nodes %s: choose one with --node, or send all of them to a running cluster with --url", r[0].ID, strings.Join(names, ", "))
}

// Latest selects the newest backup in Find.
const Latest = "latest"

// Find returns a round: the one with the id of a backup, the newest complete one, or the newest
// complete one up to a time.
func (b *Bucket) Find(ctx context.Context, at string) (Round, error) {
	all, broken, err := b.List(ctx)
	if err != nil {
		return nil, err
	}
	rounds := Rounds(all)
	if id, err := ulid.ParseStrict(at); err == nil {
		if i := slices.IndexFunc(broken, func(x Broken) bool { return strings.Contains(x.Object, at) }); i >= 0 {
			return nil, fmt.Errorf("backup %s is damaged: %w", at, broken[i].Err)
		}
		rounds = slices.DeleteFunc(rounds, func(r Round) bool {
			return !slices.ContainsFunc(r, func(m Manifest) bool { return m.ID == id })
		})
	} else if rounds, err = upTo(rounds, at); err != nil {
		return nil, err
	}
	if len(rounds) == 0 {
		return nil, fmt.Errorf("there is no complete backup %s among the %d in %s: see minitruectl backup list", at, len(all), b.bucket.Name())
	}
	return rounds[len(rounds)-1], nil
}

// upTo returns the complete rounds up to a time, or all of them for Latest. They must be of one
// cluster. After a disaster, the newest backup may be that of the new, empty cluster.
func upTo(rounds []Round, at string) ([]Round, error) {
	when, err := time.Parse(time.RFC3339, at)
	if at != Latest && err != nil {
		return nil, fmt.Errorf("backup %q: want %q, the id of a backup, or a time such as 2026-01-02T15:04:05Z", at, Latest)
	}
	rounds = slices.DeleteFunc(rounds, func(r Round) bool { return r.incomplete() || at != Latest && r[len(r)-1].Created.After(when) })
	newest := map[string]string{}
	for _, r := range rounds {
		if m := r[0]; m.Part.Cluster != "" {
			newest[m.Part.Cluster] = fmt.Sprintf("\n  --at %s (%s, node %s has %d samples)", m.ID, m.Created.Format(time.RFC3339), m.Part.Name(), m.Samples)
		}
	}
	if len(newest) > 1 {
		return nil, fmt.Errorf("%d clusters have backups here. Choose the newest backup of one:%s", len(newest), strings.Join(slices.Sorted(maps.Values(newest)), ""))
	}
	return rounds, nil
}
