package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/cmd/internal/gc"
	"github.com/minitrue/minitrue/cmd/internal/logger"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/manual"
	"github.com/minitrue/minitrue/cmd/internal/version"
)

func main() {
	if err := command().Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "minitrue:", login.Hide(err.Error()))
		os.Exit(1)
	}
}

// command returns the command line. The flags are in flags.go.
func command() *cobra.Command {
	f := defaults()
	c := &cobra.Command{
		Use:   "minitrue",
		Short: "A time-series store for sensors that speaks Prometheus and MQTT",
		Long: "minitrue runs a node: it accepts Prometheus remote_write and JSON readings over MQTT, keeps\n" +
			"them durably, and answers PromQL, remote_read and POST /query.",
		Args:          cobra.NoArgs,
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := f.settle(c.Flags()); err != nil {
				return err
			}
			if f.CheckConfig {
				return f.checkConfig(c.OutOrStdout())
			}
			ctx, stop := begin(c.Context())
			defer stop()
			return run(ctx, f, f.logger())
		},
	}
	f.register(c.Flags())
	c.SetGlobalNormalizationFunc(dashes)
	manual.Add(c)
	c.AddCommand(addOnCommand())
	return c
}

// dashes lets underscores and dashes in names of flags mean the same.
func dashes(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
}

// begin prepares the process for a node. The context ends with the first signal.
func begin(of context.Context) (ctx context.Context, stop func()) {
	gc.Tune()
	ctx, stop = signal.NotifyContext(of, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	return ctx, stop
}

func (f *flags) logger() *slog.Logger {
	return logger.New(os.Stderr, f.LogFormat, f.level).With("node", f.NodeID)
}

// promqlVersion returns the version of the Prometheus engine and API in this program. The module
// v0.316.0 is Prometheus 3.16.0. Grafana uses it to choose its requests.
func promqlVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, m := range info.Deps {
		var minor, patch int
		if n, _ := fmt.Sscanf(m.Version, "v0.%d.%d", &minor, &patch); m.Path == "github.com/prometheus/prometheus" && n == 2 {
			return fmt.Sprintf("%d.%d.%d", minor/100, minor%100, patch)
		}
	}
	return ""
}
