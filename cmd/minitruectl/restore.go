package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/send"
	"github.com/minitrue/minitrue/cmd/internal/table"
)

const restoreHelp = `Make a data folder from a backup, or send a backup to a running cluster.

The folder must be empty or not exist. Its name ends in .restoring until everything is verified.
After an interruption the same command goes on. A scheduled backup of a cluster has a folder for
each node: --node chooses one. That node then fetches newer samples from the others.

With --url, the samples of all nodes go to a running cluster of any size. The folder of --scratch
needs room for the backup of one node.`

// restorer is a run of restore.
type restorer struct {
	from                   bucketFlags
	to                     target
	dir, at, node, scratch string
}

func newRestore() *cobra.Command {
	var r restorer
	c := &cobra.Command{
		Use:   "restore",
		Short: "Make a data folder from a backup, or send a backup to a cluster",
		Long:  restoreHelp + bucketHelp,
		Example: `  minitruectl restore --from /mnt/backups --data-dir ./data
  minitruectl restore --from hall --config s3.yaml --node n1 --data-dir ./data --at 2026-01-02T00:00:00Z
  minitruectl restore --from /mnt/backups --url http://127.0.0.1:8080`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return r.run(c) },
	}
	r.from.add(c, "from")
	f := c.Flags()
	f.StringVar(&r.dir, "data-dir", "./data", "the folder to make")
	f.StringVar(&r.at, "at", backup.Latest, "latest, the id of a backup, or a time (RFC 3339): the newest backup that is not later")
	f.StringVar(&r.node, "node", "", "the name of the node, in a backup of a cluster")
	f.StringVar(&r.to.url, "url", "", "any node of a running cluster that gets all samples")
	f.StringVar(&r.to.state, "state", "", "with --url: a file that remembers the nodes that are done")
	f.StringVar(&r.scratch, "scratch", ".", "with --url: the folder for temporary files")
	c.MarkFlagsMutuallyExclusive("url", "data-dir")
	c.MarkFlagsMutuallyExclusive("url", "node")
	return c
}

func (r *restorer) run(c *cobra.Command) error {
	b, err := r.from.open(c, "restore")
	if err != nil {
		return err
	}
	round, err := b.Find(c.Context(), r.at)
	if err != nil {
		return err
	}
	if r.to.url != "" {
		return r.send(c, &roundSource{bucket: b, round: round, scratch: r.scratch})
	}
	m, err := round.Of(r.node)
	if err != nil {
		return err
	}
	if err := r.from.o.Meter.While(func() error { return b.Restore(c.Context(), m, r.dir) }); err != nil {
		return err
	}
	t := table.New(c.OutOrStdout())
	t.Row("backup", "%s of %s", m.ID, m.Created.Format(time.RFC3339))
	t.Row("restored", "%s: %d files, %.1f MiB, %d blocks, %d samples, all of them verified", r.dir, len(m.Files), table.Mebi(m.Bytes()), m.Blocks, m.Samples)
	return t.Flush()
}

// send sends all samples. It returns an error if the cluster still lacks data afterwards.
func (r *restorer) send(c *cobra.Command, src *roundSource) error {
	fmt.Fprintf(c.OutOrStdout(), "backup %s of %s has %d data folders\n", src.round[0].ID, src.round[0].Created.Format(time.RFC3339), len(src.round))
	r.to.o = send.Options{Lanes: 4, Batch: 5000}
	err := r.to.load(c, src)
	if names, complete := src.round.Missing(); !complete {
		err = errors.Join(err, fmt.Errorf("samples may be missing, because the backup lacks the nodes %s: restore an earlier backup too", strings.Join(names, ", ")))
	}
	if src.statistics {
		err = errors.Join(err, errors.New("the statistics of --retention-5m and --retention-1h were not sent: for times before the oldest sample, restore each node with --node"))
	}
	return err
}

// roundSource reads the backups of all nodes, one after the other. Positions count backups.
type roundSource struct {
	bucket     *backup.Bucket
	round      backup.Round
	scratch    string
	statistics bool // a backup has downsampled blocks
}

func (s *roundSource) Name() string { return "backup " + s.round[0].ID.String() }

func (s *roundSource) Read(ctx context.Context, from int64, emit func(*flow.Run) error, mark func(int64) error) error {
	for i := from; i < int64(len(s.round)); i++ {
		if err := s.read(ctx, s.round[i], emit); err != nil {
			return err
		}
		if err := mark(i + 1); err != nil {
			return err
		}
	}
	return nil
}

// read sends one backup day by day. The blocks of the cluster then cover short times.
func (s *roundSource) read(ctx context.Context, m backup.Manifest, emit func(*flow.Run) error) (err error) {
	tmp, err := os.MkdirTemp(s.scratch, "minitrue-restore-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	dir := filepath.Join(tmp, "data")
	if err := s.bucket.Restore(ctx, m, dir); err != nil || m.Blocks == 0 {
		return err
	}
	blocks, _ := filepath.Glob(filepath.Join(dir, "blocks", "*"))
	for _, path := range blocks {
		meta, _ := block.ReadMeta(path) // the restore has checked it
		s.statistics = s.statistics || meta.Resolution > 0
	}
	folder, err := openFolder(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.close()) }()
	about, _ := folder.Metadata(ctx) // it is in memory
	all := []*labels.Matcher{labels.MustNewMatcher(labels.MatchNotEqual, model.MetricNameLabel, "")}
	window := max((24 * time.Hour).Milliseconds(), m.MaxTime/50_000-m.MinTime/50_000) // a time may be absurd
	return flow.Windows(m.MinTime, m.MaxTime, window, func(mint, maxt int64) error {
		return folder.Samples(series.AllowResolution(ctx, 0), fetch.Query{MinTime: mint, MaxTime: maxt, Matchers: all}, func(r *flow.Run) error {
			r.About = fetch.Describe(about, r.Labels.Get(model.MetricNameLabel))
			return emit(r)
		})
	})
}
