package config

import (
	"github.com/prometheus/common/model"

	"github.com/minitrue/minitrue/cmd/internal/bucket"
)

// Archive is the bucket for old samples.
type Archive struct {
	bucket.Place `yaml:",inline"`
	// Time between two looks for old and changed samples; default 1h.
	Every model.Duration `yaml:"every,omitempty"`
	// How long unused objects stay; default 2d. Clocks of nodes must differ by much less.
	KeepUnused model.Duration `yaml:"keep_unused,omitempty"`
}
