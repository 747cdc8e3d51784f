package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	_ "time/tzdata" // images and Windows have no time zones of their own

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/manual"
	"github.com/minitrue/minitrue/cmd/internal/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := newRoot().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "minitruectl:", login.Hide(err.Error()))
		os.Exit(1)
	}
}

// newRoot builds all commands.
func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:           "minitruectl",
		Short:         "Simulate sensors; verify, save, move and look into the data of MiniTrue",
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
	})
	root.AddCommand(
		newSimulate(),
		group("wal", "Look into a write-ahead log", newWALDump(), newWALRepair()),
		group("block", "Look into a block", newBlockInspect()),
		group("mqtt", "Find out what messages of devices become", newMQTTTry(), newMQTTReplay()),
		newCorrect(),
		newRing(),
		newHealth(),
		newDoctor(),
		newPassword(),
		newVerify(),
		newBackup(),
		newRestore(),
		newImport(),
		newExport(),
	)
	login.Add(root)
	manual.Add(root)
	return root
}

func group(use, short string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short}
	c.AddCommand(children...)
	return c
}
