package backup

import (
	"cmp"
	"errors"
	"time"

	"github.com/prometheus/common/model"

	"github.com/minitrue/minitrue/cmd/internal/bucket"
)

// Schedule is the section backup in the file of --config.
type Schedule struct {
	bucket.Place `yaml:",inline"`
	// Time between two backups, counted from midnight UTC; default 1d.
	Every model.Duration `yaml:"every,omitempty"`
	// The backups that stay; default {daily: 7, weekly: 4, monthly: 12}.
	Keep Keep `yaml:"keep,omitempty"`
	// Time between two trial restores; default 1w.
	TrialEvery model.Duration `yaml:"trial_every,omitempty"`
	// A folder with room for a trial restore; default: the data folder.
	Scratch string `yaml:"scratch,omitempty"`
}

func (s Schedule) withDefaults() Schedule {
	const day = model.Duration(24 * time.Hour)
	s.Every, s.TrialEvery = cmp.Or(s.Every, day), cmp.Or(s.TrialEvery, 7*day)
	s.Keep = cmp.Or(s.Keep, Keep{Daily: 7, Weekly: 4, Monthly: 12})
	return s
}

// Check returns an error that says what is wrong. It does not touch the bucket.
func (s Schedule) Check() error {
	if k := s.Keep; min(k.Last, k.Daily, k.Weekly, k.Monthly) < 0 {
		return errors.New("keep: a number is negative")
	}
	return s.Place.Check()
}
