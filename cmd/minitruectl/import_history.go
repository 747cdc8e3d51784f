package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/cmd/internal/endpoint"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/hassdata"
	"github.com/minitrue/minitrue/cmd/internal/influxdata"
)

func newImportInflux() *cobra.Command {
	var (
		to     target
		server = influxdata.Server{Options: influxdata.Options{None: &to.none}}
	)
	c := &cobra.Command{
		Use:   "influx [FILE]",
		Short: "Import from InfluxDB 1 or 2: an export, or over HTTP",
		Long: `Import from InfluxDB 1 or 2. Samples get the same names as lines that a node receives live.

FILE is line protocol, as influx_inspect export and influxd inspect export-lp write it, with or
without gzip. Without FILE it reads standard input. The folder in TMPDIR needs room for the texts
and for the data of Home Assistant.

With --from it asks a running server. The environment variable INFLUX_TOKEN has the token of
version 2. For version 1, write --from http://USER:PASSWORD@HOST:8086.` + importHelp,
		Example: `  minitruectl import influx export.lp.gz
  minitruectl import influx --from http://influx:8086 --database home --state import.json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if server.URL == "" {
				return importFile(c, args, &to, "influx", func(r io.Reader, from int64, emit format.Emit, mark format.Mark) error {
					return influxdata.ReadExport(c.Context(), r, server.Options, from, emit, mark)
				})
			}
			if len(args) > 0 {
				return errors.New("import influx: give FILE or --from, not both")
			}
			if server.URL, err = endpoint.URL(server.URL, "/query"); err != nil {
				return err
			}
			server.Token = os.Getenv("INFLUX_TOKEN")
			return to.load(c, server)
		},
	}
	f := c.Flags()
	f.StringVar(&server.URL, "from", "", "the server to read from; without a path it is /query")
	f.StringVar(&server.Database, "database", "", "with --from: the database, or the bucket of version 2")
	f.StringVar(&server.Policy, "retention-policy", "", "with --from: another retention policy than the default one")
	f.DurationVar(&server.Unit, "precision", time.Nanosecond, "the unit of the timestamps in FILE, such as 1s")
	f.StringVar(&server.DeviceLabel, "device-label", "device_id", "the same as on the node")
	c.MarkFlagsRequiredTogether("from", "database")
	to.add(c)
	return c
}

func newImportHomeAssistant() *cobra.Command {
	var (
		to  target
		end string
		o   = hassdata.Options{Options: influxdata.Options{None: &to.none}}
	)
	c := &cobra.Command{
		Use:   "home-assistant FILE",
		Short: "Import the states and long-term statistics of Home Assistant",
		Long: `Import home-assistant_v2.db. Samples get the same names and units as those that Home Assistant
sends live. Hourly statistics fill the time before the first state of each entity.` + importHelp,
		Example: "  minitruectl import home-assistant home-assistant_v2.db --url http://127.0.0.1:8080",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if o.End, err = instant(end, math.MaxInt64); err != nil {
				return fmt.Errorf("--end: %w", err)
			}
			return importFile(c, args, &to, strings.TrimSpace("home-assistant "+end), func(_ io.Reader, from int64, emit format.Emit, mark format.Mark) error {
				return hassdata.Read(c.Context(), args[0], o, from, emit, mark)
			})
		},
	}
	c.Flags().StringVar(&end, "end", "", "the last time, such as the day on which live readings began: 2026-01-02")
	c.Flags().StringVar(&o.DeviceLabel, "device-label", "device_id", "the same as on the node")
	to.add(c)
	return c
}

func newImportVictoria() *cobra.Command {
	var (
		to     target
		sel    selection
		from   string
		window time.Duration
	)
	c := &cobra.Command{
		Use:     "victoriametrics",
		Short:   "Import from a running VictoriaMetrics",
		Long:    "Import from a running VictoriaMetrics, in windows of time from old to new. Names stay as they are." + importHelp,
		Example: "  minitruectl import victoriametrics --from http://victoria:8428 --state import.json",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			sel.start = cmp.Or(sel.start, "0") // an empty window takes a millisecond
			src, err := windows(c, window, sel)
			if err != nil {
				return fmt.Errorf("import victoriametrics: %w", err)
			}
			export, err := endpoint.URL(from, "/api/v1/export")
			if err != nil {
				return err
			}
			src.Server = fetch.Victoria{Export: export, None: &to.none}
			return to.load(c, src)
		},
	}
	c.Flags().StringVar(&from, "from", "", "the server to read from; without a path it is /api/v1/export")
	c.Flags().DurationVar(&window, "window", 7*24*time.Hour, "how much time is read at once")
	_ = c.MarkFlagRequired("from") // the flag exists
	sel.add(c)
	to.add(c)
	return c
}
