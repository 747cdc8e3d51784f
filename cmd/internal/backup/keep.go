package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
)

// Keep selects the rounds to keep. One matching rule is enough. The zero value keeps none.
type Keep struct {
	Last    int `yaml:"last,omitempty"`    // so many of the newest backups
	Daily   int `yaml:"daily,omitempty"`   // the last backup of so many days (UTC)
	Weekly  int `yaml:"weekly,omitempty"`  // the last backup of so many weeks
	Monthly int `yaml:"monthly,omitempty"` // the last backup of so many months

	Within  time.Duration `yaml:"-"` // keep all younger backups
	Cluster string        `yaml:"-"` // if set, keep all backups that this cluster did not schedule
	Damaged bool          `yaml:"-"` // remove unreadable manifests, and objects that only they need
	DryRun  bool          `yaml:"-"` // remove nothing
}

// kept returns the ids of the backups to keep. The rules apply to each cluster by itself.
func (k Keep) kept(all []Manifest, now time.Time) map[ulid.ULID]bool {
	clusters := map[string][]Round{}
	var keep []Round
	for _, r := range Rounds(all) {
		cluster := r[0].Part.Cluster
		clusters[cluster] = append(clusters[cluster], r)
		if now.Sub(r[0].Created) < k.Within || k.Cluster != "" && cluster != k.Cluster {
			keep = append(keep, r)
		}
	}
	for _, rounds := range clusters {
		keep = append(keep, k.thin(rounds)...)
		// An incomplete round must not push out a complete one.
		keep = append(keep, k.thin(slices.DeleteFunc(rounds, Round.incomplete))...)
	}
	ids := map[ulid.ULID]bool{}
	for _, m := range slices.Concat(keep...) {
		ids[m.ID] = true
	}
	return ids
}

// thin returns the rounds that the counts keep. A day, week or month without a round does not
// count.
func (k Keep) thin(rounds []Round) []Round {
	keep := slices.Clone(rounds[max(0, len(rounds)-max(0, k.Last)):])
	for _, rule := range []struct {
		count  int
		period func(time.Time) string
	}{
		{k.Daily, func(t time.Time) string { return t.Format(time.DateOnly) }},
		{k.Weekly, func(t time.Time) string { return fmt.Sprint(t.ISOWeek()) }},
		{k.Monthly, func(t time.Time) string { return t.Format("2006-01") }},
	} {
		seen := map[string]bool{}
		for _, r := range slices.Backward(rounds) {
			if period := rule.period(r[0].Created); !seen[period] && len(seen) < rule.count {
				seen[period], keep = true, append(keep, r)
			}
		}
	}
	return keep
}
