package main

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	promrules "github.com/prometheus/prometheus/rules"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/ingest/vitals"
	"github.com/minitrue/minitrue/promql"
	"github.com/minitrue/minitrue/promql/notify"
	"github.com/minitrue/minitrue/promql/ready"
	"github.com/minitrue/minitrue/promql/rules"
	"github.com/minitrue/minitrue/shard"
)

// alerts evaluates rules, and tells of alerts:
//
//	rule files ──▶ Runner ──▶ Notifier ──▶ Alertmanager, webhooks, ntfy, e-mail
//	                 └─────────┴──▶ ingest.Pipeline
type alerts struct {
	*rules.Runner
	notifier *notify.Notifier
	vitals   *vitals.Recorder // nil if this node stores no samples
}

// readRules reads the rule files of a configuration, and adds the alerts that need none.
func (f *flags) readRules(c config.File) ([]rules.Group, error) {
	groups, err := rules.Read(filepath.Dir(f.Config), c.RuleFiles, f.parser())
	for _, g := range ready.Groups(c.Alerts, f.DeviceLabel) {
		groups = append(groups, rules.Group{File: "ready", RuleGroup: g})
	}
	return groups, err
}

func (f *flags) parser() parser.Parser {
	return parser.NewParser(parser.Options{EnableExperimentalFunctions: f.enabled(experimental)})
}

// wireAlerts creates the parts. A node that stores no samples, with a nil door, only knows the
// alerts of the others.
func (g *graph) wireAlerts(door rules.Appender, f *flags, log *slog.Logger, reg prometheus.Registerer) {
	evaluate := func(ctx context.Context, query string, at time.Time) (prom.Vector, error) {
		return g.api.Evaluate(ctx, query, at)
	}
	if !f.queries() { // there is no API
		evaluate = promql.NewAPI(promql.Options{
			Queryable: g.node.Reader, Timeout: f.QueryTimeout, Memory: f.queryMemory, MaxSamples: f.QueryMaxSamples,
			Lookback: f.Lookback, Pace: f.Lookback == 0, DelayedNames: f.enabled(delayedNames), Experimental: f.enabled(experimental), Logger: log,
		}).Evaluate
	}
	here := url.URL{Scheme: "http", Host: net.JoinHostPort(f.Advertise, strconv.Itoa(f.Port))}
	g.alerts = &alerts{notifier: notify.New(notify.Options{
		Query: evaluate, Appender: door, Leads: func() bool { return leads(g.node.Gossip.View()) }, Logger: log, Registerer: reg,
	})}
	g.alerts.Runner = rules.New(rules.Options{
		Query: evaluate, Queryable: g.node.Reader, Appender: door, Parser: f.parser(), URL: &here,
		Notify: func(_ context.Context, expr string, list ...*promrules.Alert) {
			g.alerts.notifier.Notify(messages(list, here.String()+"/api/v1/query?query="+url.QueryEscape(expr)))
		},
		Members: g.node.Gossip, Peers: g.node.Client, Logger: log, Registerer: reg,
	})
	g.alerts.Register(g.node.Door)
	if door != nil {
		g.alerts.vitals = vitals.New(door, vitals.Options{
			Devices: g.inbox.Devices, Label: f.DeviceLabel, View: g.node.Gossip.View, Node: f.NodeID, Dir: f.DataDir, BackupDue: g.backupDue, Logger: log,
		})
		g.alerts.set(f.ruleGroups, f.config.Notify)
	}
}

func (a *alerts) set(groups []rules.Group, ways []notify.Way) {
	a.notifier.Set(ways)
	a.Set(groups)
}

func (a *alerts) run(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return a.notifier.Run(ctx) })
	all.Go(func() error { return a.Run(ctx) })
	if a.vitals != nil {
		all.Go(func() error { return a.vitals.Run(ctx) })
	}
	return all.Wait()
}

// messages returns alerts as the notifier wants them. An alert that is not renewed ends after twice
// the time that Prometheus gives it, so that another node can take its rule over.
func messages(list []*promrules.Alert, link string) []notify.Alert {
	out := make([]notify.Alert, len(list))
	for i, a := range list {
		out[i] = notify.Alert{
			Labels: a.Labels, Annotations: a.Annotations, StartsAt: a.FiredAt, URL: link,
			Ended: !a.ResolvedAt.IsZero(), EndsAt: a.ResolvedAt,
		}
		if !out[i].Ended {
			out[i].EndsAt = a.ValidUntil.Add(a.ValidUntil.Sub(a.LastSentAt))
		}
	}
	return out
}

// leads reports whether this node is the first that is up and stores samples.
func leads(v *shard.View) bool {
	for i, other := range v.Members {
		if i == v.Self || other.Up && !other.Observer {
			return i == v.Self
		}
	}
	return true
}
