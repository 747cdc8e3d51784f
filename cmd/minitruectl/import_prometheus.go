package main

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/endpoint"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/promdata"
)

func newImportPrometheus() *cobra.Command {
	var (
		to  target
		sel selection
		src promdata.Source
	)
	c := &cobra.Command{
		Use:   "prometheus",
		Short: "Import a data folder of Prometheus's server: blocks and write-ahead log",
		Long: `Import a data folder of Prometheus's server, blocks and write-ahead log, native histograms too; exemplars and metadata are not in what
it keeps of the past. The server must be stopped, or the folder be a snapshot (POST /api/v1/admin/tsdb/snapshot). Nothing is written to it.` + importHelp,
		Example: "  minitruectl import prometheus --dir /var/lib/prometheus --url http://127.0.0.1:8080 --state import.json",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			sets, err := sel.matchers()
			if err != nil {
				return err
			}
			if len(sets) > 1 {
				return errors.New("import prometheus: --match can be given once: import the rest in a second run")
			}
			if src.MinTime, src.MaxTime, err = sel.times(); err != nil {
				return err
			}
			src.Matchers = sets[0]
			return to.load(c, src)
		},
	}
	c.Flags().StringVar(&src.Dir, "dir", "", "the data folder (--storage.tsdb.path of the server)")
	c.Flags().DurationVar(&src.Window, "window", 24*time.Hour, "how much time is read at once")
	_ = c.MarkFlagRequired("dir") // the flag exists
	sel.add(c)
	to.add(c)
	return c
}

func newImportRemoteRead() *cobra.Command {
	var (
		to     target
		sel    selection
		from   string
		window time.Duration
	)
	c := &cobra.Command{
		Use:   "remote-read",
		Short: "Import from a server that speaks remote_read",
		Long: `Import from a server that speaks remote_read: Prometheus, Thanos, Mimir, or another node. It is read in windows of time, from old to new, and what
the server knows of metric families goes with the samples.` + importHelp,
		Example: `  minitruectl import remote-read --from http://prometheus:9090 --start 2026-01-01T00:00:00Z --match '{job="node"}'`,
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			src, err := remoteSource(c, from, window, sel)
			if err != nil {
				return fmt.Errorf("import remote-read: %w", err)
			}
			return to.load(c, src)
		},
	}
	c.Flags().StringVar(&from, "from", "", "the server to read from; without a path it is /api/v1/read")
	c.Flags().DurationVar(&window, "window", 6*time.Hour, "how much time is read at once")
	_ = c.MarkFlagRequired("from") // the flag exists
	sel.add(c)
	to.add(c)
	return c
}

func remoteSource(c *cobra.Command, from string, window time.Duration, sel selection) (fetch.Source, error) {
	src, err := windows(c, window, sel)
	if err != nil {
		return src, err
	}
	server, err := serverOf(from, http.DefaultTransport) // the login is only for the destination
	if err != nil {
		return src, err
	}
	src.Server = server
	if src.About, err = server.Metadata(c.Context()); err != nil {
		fmt.Fprintln(c.ErrOrStderr(), "metadata of metrics is not imported:", err)
	}
	return src, nil
}

// windows returns a source for a selection, without its server.
func windows(c *cobra.Command, window time.Duration, sel selection) (fetch.Source, error) {
	sets, err := sel.matchers()
	if err != nil {
		return fetch.Source{}, err
	}
	mint, maxt, err := sel.times()
	switch {
	case err != nil:
		return fetch.Source{}, err
	case len(sets) > 1:
		return fetch.Source{}, errors.New("--match can be given once: import the rest in a second run")
	case mint == math.MinInt64:
		return fetch.Source{}, errors.New("say by --start where the samples begin: reading goes window by window from there")
	case window < time.Minute:
		return fetch.Source{}, errors.New("--window is at least a minute")
	}
	return fetch.Source{
		Query: fetch.Query{MinTime: mint, MaxTime: min(maxt, time.Now().UnixMilli()), Matchers: sets[0]}, Window: window, Tries: 5,
		Log:   func(s string) { fmt.Fprintln(c.ErrOrStderr(), "reading again:", s) },
		Sleep: throttle.Sleep,
	}, nil
}

// serverOf returns the server at a URL.
func serverOf(url string, transport http.RoundTripper) (fetch.Server, error) {
	read, err := endpoint.URL(url, "/api/v1/read")
	if err != nil {
		return fetch.Server{}, err
	}
	api, err := endpoint.URL(url, "")
	if err != nil {
		return fetch.Server{}, err
	}
	const suffix = "/api/v1/read"
	if n := len(api) - len(suffix); n > 0 && api[n:] == suffix {
		api = api[:n]
	}
	return fetch.Server{Read: read, API: api, Client: &http.Client{Transport: transport}}, nil
}
