package rules

import (
	"context"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	prom "github.com/prometheus/prometheus/rules"
	"github.com/prometheus/prometheus/storage"
)

const (
	// The first three are those of Prometheus.
	interval  = time.Minute // of groups that name none
	tolerance = time.Hour   // after a longer outage, alerts start afresh
	resend    = time.Minute // between two notifications of an alert

	check = 5 * time.Second // between two looks at what other nodes run
)

// Options of a runner.
type Options struct {
	Query     prom.QueryFunc    // evaluates an expression
	Queryable storage.Queryable // has ALERTS_FOR_STATE
	Appender  Appender          // takes the results; nil: this node runs no group
	Notify    prom.NotifyFunc   // gets the alerts that fire or end; nil: nobody does
	URL       *url.URL          // of this node, for templates; nil means none
	Parser    parser.Parser

	Members Members // nil: there are no other nodes
	Peers   Poster  // reaches them; nil only if Members is

	Logger     *slog.Logger          // nil discards
	Registerer prometheus.Registerer // nil means that the metrics are not exported
}

// Runner runs the groups that fall to this node.
type Runner struct {
	o       Options
	metrics *prom.Metrics
	changed chan struct{}  // has a value when Set has new groups
	misses  map[string]int // by key: checks in a row without the first node; used by Run only
	checks  int            // of a large cluster, so far; used by Run only

	mu      sync.Mutex       // guards the fields below
	groups  map[string]Group // by id
	version int              // of groups
	running map[string]*task // by id
}

// task is a group that this node runs, or ran until its file changed.
type task struct {
	*loader
	manager *prom.Manager
	cancel  context.CancelFunc
	version int       // of groups, when the manager last got the group
	removed time.Time // when the group was removed from the files; zero: it was not

	restored atomic.Bool // it has the alerts of the node before; see keys
	voice    voice
}

// New returns a runner without groups.
func New(o Options) *Runner {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Notify == nil {
		o.Notify = func(context.Context, string, ...*prom.Alert) {}
	}
	if o.URL == nil {
		o.URL = &url.URL{}
	}
	return &Runner{o: o, metrics: prom.NewGroupMetrics(o.Registerer), changed: make(chan struct{}, 1), running: map[string]*task{}}
}

// Set replaces all groups. Groups that stay the same go on, and changed ones keep their alerts.
func (r *Runner) Set(groups []Group) {
	r.mu.Lock()
	r.version++
	r.groups = make(map[string]Group, len(groups))
	for _, g := range groups {
		r.groups[g.id()] = g
	}
	r.mu.Unlock()
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Run runs groups until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	tick := time.NewTicker(check)
	defer tick.Stop()
	for r.o.Appender != nil {
		r.settle(ctx)
		select {
		case <-ctx.Done():
			r.stopAll()
			return nil
		case <-tick.C:
		case <-r.changed:
		}
	}
	<-ctx.Done()
	return nil
}

// settle starts and stops groups, so that this node runs those that fall to it. Only Run calls it.
func (r *Runner) settle(ctx context.Context) {
	r.mu.Lock()
	groups, version := r.groups, r.version
	running := maps.Clone(r.running)
	r.mu.Unlock()
	others := r.survey(ctx, groups)
	for id, g := range groups {
		t := running[id]
		switch mine := others.mine(g, t != nil && t.restored.Load()); {
		case others.later[g.key()]:
		case mine && t == nil:
			r.start(ctx, g, version, len(others.nodes) > 1)
		case mine:
			if t.version != version {
				t.Group, t.version, t.removed = g, version, time.Time{}
				r.update(t, g.File)
			}
			t.restored.Store(t.hasRestored())
			t.voice.share(!t.restored.Load() && others.run(g))
		case t != nil:
			r.stop(t)
		}
	}
	for id, t := range running {
		if _, still := groups[id]; still {
			continue
		}
		if t.removed.IsZero() {
			t.removed = time.Now()
			r.update(t)
		}
		// Until then, the manager may still end the series of the group.
		if time.Since(t.removed) > 3*t.interval() {
			r.stop(t)
		}
	}
}

// hasRestored reports whether the group was evaluated, and has restored its alerts.
func (t *task) hasRestored() bool {
	for _, g := range t.manager.RuleGroups() {
		if g.GetLastEvaluation().IsZero() || slices.ContainsFunc(g.AlertingRules(), func(a *prom.AlertingRule) bool { return !a.Restored() }) {
			return false
		}
	}
	return true
}

func (l *loader) interval() time.Duration {
	if l.Interval != 0 {
		return time.Duration(l.Interval)
	}
	return interval
}

// start gives a group a manager. Its alerts are restored, as after a restart of Prometheus. If
// there are other nodes, one of them may run it, too, until the next check.
func (r *Runner) start(ctx context.Context, g Group, version int, others bool) {
	ctx, cancel := context.WithCancel(ctx)
	t := &task{loader: &loader{g, r.o.Parser}, cancel: cancel, version: version, voice: voice{notify: r.o.Notify, shared: others}}
	t.manager = prom.NewManager(&prom.ManagerOptions{
		Context: ctx, QueryFunc: r.o.Query, Queryable: r.o.Queryable, AppendableV2: appendable{r.o.Appender}, NotifyFunc: t.voice.say,
		ExternalURL: r.o.URL, GroupLoader: t.loader, Parser: r.o.Parser,
		// Sensors go on while no node evaluates a rule. So there is no ForGracePeriod.
		OutageTolerance: tolerance, ResendDelay: resend,
		Logger: slog.New(calm{r.o.Logger.Handler()}), Metrics: r.metrics,
	})
	r.update(t, g.File)
	go t.manager.Run()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running[g.id()] = t
	r.o.Logger.Info("this node evaluates a group of rules", "file", g.File, "group", g.Name)
}

// update gives the manager its group again, or takes it away if there is no file.
func (r *Runner) update(t *task, files ...string) {
	if err := t.manager.Update(interval, files, labels.EmptyLabels(), r.o.URL.String(), nil); err != nil {
		r.o.Logger.Error("cannot evaluate a group of rules", "file", t.File, "group", t.Name, "err", err)
	}
}

// stop ends a group here. Its series go on at another node.
func (r *Runner) stop(t *task) {
	r.mu.Lock()
	delete(r.running, t.id())
	r.mu.Unlock()
	t.cancel()
	t.manager.Stop()
	r.forget(prom.GroupKey(t.File, t.Name))
}

func (r *Runner) stopAll() {
	for _, t := range r.tasks() {
		r.stop(t)
	}
}

func (r *Runner) tasks() []*task {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.running))
}

// forget removes the metrics of a group. Another node has them now.
func (r *Runner) forget(group string) {
	m := r.metrics
	for _, v := range []interface{ DeleteLabelValues(...string) bool }{
		m.IterationsMissed, m.IterationsScheduled, m.EvalTotal, m.EvalFailures, m.GroupInterval, m.GroupLastEvalTime,
		m.GroupLastDuration, m.GroupLastRuleDurationSum, m.GroupLastRestoreDuration, m.GroupRules, m.GroupSamples,
	} {
		v.DeleteLabelValues(group)
	}
}

// calm leaves out what each manager says about its start and its end.
type calm struct{ slog.Handler }

func (c calm) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && c.Handler.Enabled(ctx, l)
}

func (c calm) WithAttrs(as []slog.Attr) slog.Handler { return calm{c.Handler.WithAttrs(as)} }
func (c calm) WithGroup(name string) slog.Handler    { return calm{c.Handler.WithGroup(name)} }
