package backup

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/prometheus/common/model"
	"github.com/thanos-io/objstore"
)

// Schedule is the section backup in the file of --config.
type Schedule struct {
	To     string   `yaml:"to,omitempty"`     // a folder, or a prefix in the bucket
	Bucket *Storage `yaml:"bucket,omitempty"` // object storage, in the form that Thanos uses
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
	switch k := s.Keep; {
	case s.To == "" && s.Bucket == nil:
		return errors.New("say where backups go, such as to: /mnt/backups")
	case s.Bucket == nil && !filepath.IsAbs(s.To):
		return fmt.Errorf("to: %q is not the whole path of a folder, such as /mnt/backups; object storage goes under bucket", s.To)
	case min(k.Last, k.Daily, k.Weekly, k.Monthly) < 0:
		return errors.New("keep: a number is negative")
	case s.Bucket != nil:
		return s.Bucket.check()
	}
	return nil
}

func (s Schedule) open() (objstore.Bucket, error) {
	if s.Bucket == nil {
		return openFolder(s.To)
	}
	return s.Bucket.open(s.To)
}

// fingerprint changes when backups go to another place.
func (s Schedule) fingerprint() string { return sum(fmt.Append(nil, s.To, s.Bucket))[:8] }
