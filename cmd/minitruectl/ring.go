package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/table"
)

// ring is the answer to /api/v1/cluster.
type ring struct {
	Self        string   `json:"self"`
	Epoch       string   `json:"epoch"`
	Replication int      `json:"replication_factor"`
	Consistency string   `json:"write_consistency"`
	Held        string   `json:"held_consistency"`
	Nodes       []member `json:"nodes"`
	Change      *change  `json:"change"`
	Copying     copying  `json:"copying"`
	Warnings    []string `json:"warnings"`

	Hints map[string]int64 `json:"hints"`
}

type member struct {
	ID         string  `json:"id"`
	Name       string  `json:"name"`
	State      string  `json:"state"`
	Up         bool    `json:"up"`
	Observer   bool    `json:"observer,omitempty"`
	Zone       string  `json:"zone"`
	HTTP       string  `json:"http"`
	Gossip     string  `json:"gossip"`
	Partitions int     `json:"partitions"`
	Share      float64 `json:"share"`
}

type change struct {
	Node    string   `json:"node"`
	State   string   `json:"state"`
	Copies  int      `json:"copies"`
	Waiting []string `json:"waiting"`
}

// copying is the progress of the requested node in copying partitions that it gains.
type copying struct {
	Total      int    `json:"total"`
	Done       int    `json:"done"`
	Samples    int64  `json:"samples"`
	Bytes      int64  `json:"bytes"`
	WaitingFor string `json:"waiting_for"`
}

// clusterClient sends requests about the cluster to one node.
type clusterClient struct{ url string }

func newRing() *cobra.Command {
	k := &clusterClient{}
	c := group("ring", "Look at a cluster and change it",
		k.status(),
		k.leave(),
		k.remove(),
		k.forget(),
		k.set(),
		newRingKey(),
	)
	c.PersistentFlags().StringVar(&k.url, "url", "http://127.0.0.1:8080", "of any node of the cluster")
	return c
}

func (k *clusterClient) status() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Print the nodes, what each owns, and what is under way",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var r ring
			if err := k.ask(c.Context(), http.MethodGet, "/api/v1/cluster", nil, &r); err != nil {
				return err
			}
			if asJSON {
				return table.JSON(c.OutOrStdout(), r)
			}
			return r.print(c.OutOrStdout())
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "as JSON")
	return c
}

func (k *clusterClient) leave() *cobra.Command {
	var wait, gone bool
	c := &cobra.Command{
		Use:   "leave NODE...",
		Short: "Move the data of nodes to the others, and then let them go",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, nodes []string) (err error) {
			if gone {
				nodes, err = k.members(c.Context(), nodes)
			}
			for i := 0; i < len(nodes) && err == nil; i++ {
				err = k.post(c, "leave", url.Values{"node": {nodes[i]}})
			}
			for wait && len(nodes) > 0 && err == nil {
				if err = throttle.Sleep(c.Context(), time.Second); err == nil {
					nodes, err = k.members(c.Context(), nodes)
				}
			}
			return err
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, "end only when the nodes have left; --url must be a node that stays")
	c.Flags().BoolVar(&gone, "ignore-unknown", false, "skip nodes that are not in the cluster, for scripts that may run twice")
	return c
}

// members returns those of the names or IDs that are in the cluster.
func (k *clusterClient) members(ctx context.Context, nodes []string) ([]string, error) {
	var r ring
	err := k.ask(ctx, http.MethodGet, "/api/v1/cluster", nil, &r)
	return slices.DeleteFunc(nodes, func(node string) bool {
		return !slices.ContainsFunc(r.Nodes, func(m member) bool { return m.Name == node || m.ID == node })
	}), err
}

func (k *clusterClient) forget() *cobra.Command {
	return &cobra.Command{
		Use:   "forget NODE",
		Short: "Take a dead node out: the others make the copies that it had",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return k.post(c, "forget", url.Values{"node": args})
		},
	}
}

func (k *clusterClient) remove() *cobra.Command {
	var accept bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Take a dead node out at once and copy nothing: the last resort when more are gone than there are copies to spare",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return k.post(c, "remove", url.Values{"node": args, "accept_loss": {strconv.FormatBool(accept)}})
		},
	}
	c.Flags().BoolVar(&accept, "accept-loss", false, "give up samples that only this node has")
	return c
}

// post requests a change that continues in the background.
func (k *clusterClient) post(c *cobra.Command, path string, form url.Values) error {
	err := k.ask(c.Context(), http.MethodPost, "/api/v1/cluster/"+path, form, nil)
	if err == nil {
		fmt.Fprintln(c.OutOrStdout(), "under way: see minitruectl ring status")
	}
	return err
}

func (k *clusterClient) set() *cobra.Command {
	return &cobra.Command{
		Use:   "set NAME VALUE",
		Short: "Change replication-factor or write-consistency of the whole cluster",
		Args:  cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			return k.ask(c.Context(), http.MethodPost, "/api/v1/cluster/settings", url.Values{"name": args[:1], "value": args[1:]}, nil)
		},
	}
}

func newRingKey() *cobra.Command {
	return &cobra.Command{
		Use:   "key [FILE]",
		Short: "Make a new secret for --cluster-key-file, in a file that only you can read, or print it",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			out := c.OutOrStdout()
			if len(args) > 0 {
				f, err := os.OpenFile(args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
				if err != nil {
					return err
				}
				defer f.Close()
				out = f
			}
			_, err := fmt.Fprintln(out, rand.Text()+rand.Text())
			return err
		},
	}
}

// ask sends a request and decodes the data in the answer.
func (k *clusterClient) ask(ctx context.Context, method, path string, query url.Values, into any) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	body, err := ask(ctx, method, k.url, path, query, nil)
	var answer struct {
		Error string          `json:"error"`
		Data  json.RawMessage `json:"data"`
	}
	switch bad := json.Unmarshal(body, &answer); {
	case bad == nil && answer.Error != "":
		return errors.New(answer.Error)
	case err != nil:
		return err
	case bad != nil:
		return fmt.Errorf("%s answers what is not JSON: %.200s", k.url, body)
	case into == nil:
		return nil
	}
	return json.Unmarshal(answer.Data, into)
}

func (r *ring) print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\tHEALTH\tOWNS\tZONE\tHTTP\tGOSSIP\tHINTS")
	for _, m := range r.Nodes {
		health := "down"
		if m.Up {
			health = "up"
		}
		name := m.Name
		if m.ID == r.Self {
			name += " *"
		}
		owns := fmt.Sprintf("%d (%.1f%%)", m.Partitions, 100*m.Share)
		if m.Observer {
			owns = "nothing (queries)"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%.1f MiB\n",
			name, m.State, health, owns, m.Zone, m.HTTP, m.Gossip, table.Mebi(r.Hints[m.ID]))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(w, "\nepoch %s, %d copies, write consistency %s; * is the node that answers\n", r.Epoch, r.Replication, r.Consistency)
	if r.Held != "" && r.Held != r.Consistency {
		fmt.Fprintf(w, "what was written before is counted on as by %s, until every node has been up and has taken what it lacks\n", r.Held)
	}
	if c := r.Change; c != nil && c.Node != "" {
		fmt.Fprintf(w, "%s is %s; still copying: %s\n", c.Node, c.State, strings.Join(c.Waiting, ", "))
	} else if c != nil {
		fmt.Fprintf(w, "there will be %d copies; still copying: %s\n", c.Copies, strings.Join(c.Waiting, ", "))
	}
	if c := r.Copying; c.Total > 0 {
		fmt.Fprintf(w, "this node has copied %d of %d partitions, %d samples, %.1f MiB\n", c.Done, c.Total, c.Samples, table.Mebi(c.Bytes))
		if c.WaitingFor != "" {
			fmt.Fprintf(w, "it waits: %s\n", c.WaitingFor)
		}
	}
	for _, text := range r.Warnings {
		fmt.Fprintln(w, "warning:", text)
	}
	return nil
}
