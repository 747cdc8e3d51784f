package main

import (
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/cmd/internal/addon"
	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/remote/access"
)

// addOnCommand returns the commands for docker/homeassistant.
func addOnCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "add-on", Short: "Run a node as an add-on of Home Assistant", Hidden: true, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			options, err := addon.ReadOptions()
			if err != nil {
				return err
			}
			ctx, stop := begin(c.Context())
			defer stop()
			token, hash := access.NewToken()
			for err = addon.Begin(token); err == nil && ctx.Err() == nil; {
				err = runAddOn(ctx, options, access.User{Name: "add-on", Role: access.Admin, Token: hash})
			}
			return errors.Join(err, addon.End())
		},
	}
	c.AddCommand(&cobra.Command{
		Use: "save", Short: "Prepare the data for a backup", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return addon.Save(c.Context()) },
	})
	return c
}

// runAddOn runs a node until ctx ends, or until Home Assistant has another broker.
func runAddOn(ctx context.Context, o addon.Options, saver access.User) error {
	const file = "/config/minitrue.yml"
	f, s := defaults(), pflag.NewFlagSet("add-on", pflag.ContinueOnError)
	s.SetNormalizeFunc(dashes)
	f.register(s)
	args := []string{"--listen=0.0.0.0", "--port=8080", "--mqtt-listen=none", "--data-dir=" + addon.Live}
	if _, err := os.Stat(file); err == nil {
		args = append(args, "--config="+file)
	}
	if o.Retention != "" {
		args = append(args, "--retention="+o.Retention)
	}
	f.own, f.proxy = []access.User{saver}, addon.Ingress
	if err := errors.Join(os.Setenv("MINITRUE_PASSWORD", o.Password), s.Parse(args), f.settle(s)); err != nil {
		return err
	}
	log := f.logger()
	if f.Broker != "" { // the file names a broker
		return run(ctx, f, log)
	}
	broker, err := addon.FindBroker(ctx)
	if err != nil {
		log.Warn("Home Assistant has no MQTT broker yet; install the add-on Mosquitto, and the node reads it", "err", err)
	}
	f.Broker, f.config.MQTT.Broker = broker.URL(), config.Login{Username: broker.Username, Password: broker.Password}
	ctx, restart := context.WithCancel(ctx)
	defer restart()
	go func() {
		addon.UntilOtherBroker(ctx, broker)
		restart()
	}()
	return run(ctx, f, log)
}
