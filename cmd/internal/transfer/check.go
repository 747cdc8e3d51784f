package transfer

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/table"
)

const probes = 1000

// Checker is a sink that picks 1,000 float samples at random, to read them back afterwards. It uses
// reservoir sampling (Vitter's algorithm R).
type Checker struct {
	Sink
	seen   int64
	picked []probe
}

type probe struct {
	labels labels.Labels
	series.Sample
}

// Send implements [Sink].
func (c *Checker) Send(r *flow.Run) error {
	for _, s := range r.Floats {
		if c.seen++; c.seen <= probes {
			c.picked = append(c.picked, probe{r.Labels, s})
		} else if i := rand.Int64N(c.seen); i < probes {
			c.picked[i] = probe{r.Labels, s}
		}
	}
	return c.Sink.Send(r)
}

// Checked is the result of a check.
type Checked struct {
	Equal   int    `json:"equal"`           // bit for bit
	Other   int    `json:"other"`           // the server has another value for that time
	Missing int    `json:"missing"`         // the server has no value for that time
	First   string `json:"first,omitempty"` // the first sample that is not equal
	Error   string `json:"error,omitempty"` // why the check ended early
}

// Check reads the picked samples back.
func (c *Checker) Check(ctx context.Context, from fetch.Reader) (result Checked) {
	for _, p := range c.picked {
		q := fetch.Query{MinTime: p.T, MaxTime: p.T}
		p.labels.Range(func(l labels.Label) {
			q.Matchers = append(q.Matchers, labels.MustNewMatcher(labels.MatchEqual, l.Name, l.Value))
		})
		// The closest series counts. A server may add labels of its own.
		count, fewest := &result.Missing, math.MaxInt
		err := from.Samples(ctx, q, func(r *flow.Run) error {
			if r.Labels.Len() < fewest {
				count, fewest = &result.Other, r.Labels.Len()
				if len(r.Floats) > 0 && math.Float64bits(r.Floats[0].V) == math.Float64bits(p.V) {
					count = &result.Equal
				}
			}
			return nil
		})
		if err != nil {
			result.Error = login.Hide(err.Error())
			break
		}
		if *count++; count != &result.Equal && result.First == "" {
			result.First = fmt.Sprintf("%s %v at %s", p.labels, p.V, table.Stamp(p.T))
		}
	}
	return result
}

func (c Checked) String() string {
	switch {
	case c.Error != "":
		return "cannot read samples back: " + c.Error
	case c.Other+c.Missing == 0:
		return fmt.Sprintf("read %d random samples back: all are equal", c.Equal)
	}
	return fmt.Sprintf("read %d random samples back: %d are missing, and the server has another value for %d; the first is %s",
		c.Equal+c.Other+c.Missing, c.Missing, c.Other, c.First)
}
