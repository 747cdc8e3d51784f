package fanout

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/shard"
)

// Membership knows the nodes of the cluster.
type Membership interface {
	View() *shard.View // never nil
}

// Options configure [New]. The zero value is usable.
type Options struct {
	// Hedge is the silence of a node after which another one is asked as well. 0 means three times
	// the median, and at least 50 ms.
	Hedge    time.Duration
	Logger   *slog.Logger           // nil discards
	Failures *prometheus.CounterVec // by peer; nil counts unseen
	Hedges   prometheus.Counter     // nil counts unseen
}

// Nodes knows how the nodes of the cluster have answered so far. All rounds share it.
type Nodes struct {
	o       Options
	members Membership
	tracker tracker
}

// New returns nodes of which nothing is known yet.
func New(members Membership, o Options) *Nodes {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Failures == nil {
		o.Failures = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "failures"}, []string{"peer"})
	}
	if o.Hedges == nil {
		o.Hedges = prometheus.NewCounter(prometheus.CounterOpts{Name: "hedges"})
	}
	return &Nodes{o: o, members: members}
}

// CountFailure counts and logs that a node did not answer.
func (ns *Nodes) CountFailure(m *shard.Member, kind string, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	ns.o.Failures.WithLabelValues(m.DisplayName()).Inc()
	ns.o.Logger.Debug("a node did not answer a query", "peer", m.DisplayName(), "kind", kind, "err", err)
}

// Round is a series of jobs with one view of the cluster. A node that fails in one job is not asked
// by the next.
type Round struct {
	nodes *Nodes
	view  *shard.View

	failed []atomic.Pointer[error] // by node; these are not asked again
	trust  []atomic.Int32          // by node: trustUnknown to avoided
}

// NewRound returns a round with a view.
func (ns *Nodes) NewRound(v *shard.View) *Round {
	n := len(v.Members)
	return &Round{nodes: ns, view: v, failed: make([]atomic.Pointer[error], n), trust: make([]atomic.Int32, n)}
}

// Fail notes that a node has failed.
func (r *Round) Fail(node int, err error) { r.failed[node].Store(&err) }

// failure returns the error of a node, or nil.
func (r *Round) failure(node int) error {
	if err := r.failed[node].Load(); err != nil {
		return *err
	}
	return nil
}

// up reports whether a node can be asked.
func (r *Round) up(n int) bool {
	return (n == r.view.Self || r.view.Members[n].Up) && r.failure(n) == nil
}
