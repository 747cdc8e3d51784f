package main

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
	"github.com/minitrue/minitrue/ingest/device"
)

// readConfig reads the file of --config, and sets the flags in it.
func (f *flags) readConfig(s *pflag.FlagSet) (err error) {
	if f.config, err = config.Read(f.Config); err != nil {
		return fmt.Errorf("--config: %w", err)
	}
	if err := f.config.SetFlags(s); err != nil {
		return fmt.Errorf("--config: %s: %w", f.Config, err)
	}
	return nil
}

// settleConfig checks the parts of the file that depend on flags.
func (f *flags) settleConfig() (err error) {
	if f.ruleGroups, err = f.readRules(f.config); err != nil {
		return err
	}
	f.keep, err = f.rules(f.config)
	return err
}

// checkConfig does the work of --check-config, after settle. It opens no port and writes no file.
func (f *flags) checkConfig(w io.Writer) error {
	if err := device.New(device.Options{}).Apply(f.config.MQTT.Rules); err != nil {
		return fmt.Errorf("--config: %w", err)
	}
	plan, err := upgrade.Look(f.DataDir)
	if err != nil {
		return err
	}
	fmt.Fprintln(w, "The configuration is good.")
	for _, s := range plan.Steps {
		fmt.Fprintf(w, "The next start converts %s: %s.\nTo go back, %s.\n", f.DataDir, s.What, s.Back)
	}
	return nil
}
