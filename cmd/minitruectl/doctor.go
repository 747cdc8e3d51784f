package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/cmd/internal/doctor"
	"github.com/minitrue/minitrue/cmd/internal/endpoint"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/table"
)

func newDoctor() *cobra.Command {
	var (
		node   clusterClient
		asJSON bool
	)
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Look for problems of a node or a cluster, and say what helps",
		Long: `Look at clocks, disks, file limits, ports, backups, labels and devices of all nodes. It changes
nothing. A problem is exit code 1. A note tells of something that may be on purpose.`,
		Example: "  MINITRUE_PASSWORD=secret minitruectl doctor --url http://192.168.1.5:8080",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			checkup, err := node.checkup(c)
			if err != nil {
				return err
			}
			found := doctor.Examine(checkup)
			if asJSON {
				err = table.JSON(c.OutOrStdout(), found)
			} else {
				printFindings(c.OutOrStdout(), found)
			}
			if slices.ContainsFunc(found, func(f doctor.Finding) bool { return f.Problem }) {
				return errors.New("doctor: there are problems")
			}
			fmt.Fprintln(c.ErrOrStderr(), "No problems found.")
			return err
		},
	}
	c.Flags().StringVar(&node.url, "url", "http://127.0.0.1:8080", "of any node of the cluster")
	c.Flags().BoolVar(&asJSON, "json", false, "print the findings as JSON")
	return c
}

// checkup collects the facts of all nodes, and tries the broker from here.
func (k *clusterClient) checkup(c *cobra.Command) (all doctor.Checkup, err error) {
	if all.URL, err = endpoint.Base(k.url); err != nil {
		return all, err
	}
	err = k.ask(c.Context(), http.MethodGet, doctor.Path, nil, &all.Nodes)
	if all.Now = time.Now(); errors.As(err, new(*net.OpError)) {
		return all, fmt.Errorf("%w: is the node running? Other machines reach it only with --listen 0.0.0.0", err)
	}
	if err != nil || len(all.Nodes) == 0 {
		return all, cmp.Or(err, fmt.Errorf("%s is no node of MiniTrue", all.URL))
	}
	base, _ := url.Parse(all.URL) // Base has made it
	for _, address := range all.Nodes[0].MQTT {
		_, port, _ := net.SplitHostPort(address)
		address = net.JoinHostPort(base.Hostname(), port)
		if conn, err := net.DialTimeout("tcp", address, 5*time.Second); err != nil {
			all.Closed = append(all.Closed, address)
		} else {
			_ = conn.Close()
		}
	}
	var alerts struct {
		Result []struct{ Metric map[string]string }
	}
	if err := k.ask(c.Context(), http.MethodGet, "/api/v1/query", url.Values{"query": {`ALERTS{alertstate="firing"}`}}, &alerts); err != nil {
		fmt.Fprintln(c.ErrOrStderr(), "Devices and alerts are not checked:", login.Hide(err.Error()))
	}
	for _, a := range alerts.Result {
		all.Alerts = append(all.Alerts, a.Metric)
	}
	return all, nil
}

func printFindings(w io.Writer, found []doctor.Finding) {
	for _, f := range found {
		kind := "note"
		if f.Problem {
			kind = "PROBLEM"
		}
		if f.Node != "" {
			f.What = "Node " + f.Node + ": " + f.What
		}
		fmt.Fprintf(w, "%-8s %s\n         %s\n         $ %s\n\n", kind, f.What, f.Why, f.Do)
	}
}
