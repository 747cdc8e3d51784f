package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/prometheus/prometheus/tsdb/fileutil"
	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/cmd/internal/bucket"
	"github.com/minitrue/minitrue/cmd/internal/progress"
	"github.com/minitrue/minitrue/cmd/internal/table"
)

const bucketHelp = `

BUCKET is a folder. With --config FILE it is the bucket that the file describes, in the form that Thanos has, and BUCKET, if there
is one, a prefix in it:

  type: S3            # or GCS, AZURE, FILESYSTEM
  config: {bucket: backups, endpoint: s3.eu-central-1.amazonaws.com, access_key: …, secret_key: …}

GCS is in released programs and images. Your own build has it with go build -tags gcs.`

// bucketFlags select a bucket.
type bucketFlags struct {
	place, config string
	o             backup.Options
}

func (f *bucketFlags) add(c *cobra.Command, name string) {
	c.Flags().StringVar(&f.place, name, "", "BUCKET: a folder, or a prefix in the bucket of --config")
	c.Flags().StringVar(&f.config, "config", "", "objstore configuration of the bucket (YAML)")
	c.Flags().IntVar(&f.o.Workers, "workers", 4, "files at a time")
}

func (f *bucketFlags) open(c *cobra.Command, what string) (*backup.Bucket, error) {
	b, err := bucket.Open(f.place, f.config)
	if err != nil {
		return nil, err
	}
	f.o.Meter = progress.Bytes(c.ErrOrStderr(), what)
	return backup.New(b, f.o), nil
}

func newBackup() *cobra.Command {
	var (
		to              bucketFlags
		dir, url, label string
	)
	c := &cobra.Command{
		Use:   "backup",
		Short: "Copy a data folder into a bucket, and look after the copies there",
		Long: `Copy a data folder into a bucket: files that the bucket has are not uploaded again.

Of a running node give --url and --data-dir: the node makes a snapshot in its data folder, from which the backup is
made. Without --url the node must be stopped: what is in its log is written to blocks first. After an interruption the same
command goes on.` + bucketHelp,
		Example: `  minitruectl backup --url http://127.0.0.1:8080 --data-dir ./data --to /mnt/backups
  minitruectl backup --data-dir ./data --to node-1 --config s3.yaml`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			b, err := to.open(c, "backup")
			if err != nil {
				return err
			}
			defer tellAside(c.ErrOrStderr(), "backup", dir)
			if url == "" {
				return backupStopped(c, b, to.o.Meter, dir, label)
			}
			return backupRunning(c, b, to.o.Meter, url, dir)
		},
	}
	to.add(c, "to")
	c.Flags().StringVar(&dir, "data-dir", "./data", "the data folder")
	c.Flags().StringVar(&url, "url", "", "of the node that has the data folder open; empty when it is stopped")
	c.Flags().StringVar(&label, "device-label", "device_id", "that of the node, by which it places series, of a stopped node")
	c.AddCommand(newBackupList(), newBackupVerify(), newBackupPrune())
	return c
}

// backupStopped flushes the log into blocks and backs up the folder. It locks the folder meanwhile,
// so that no node can open it.
func backupStopped(c *cobra.Command, b *backup.Bucket, m *progress.Meter, dir, label string) error {
	if _, err := os.Stat(filepath.Join(dir, "blocks")); err != nil {
		return fmt.Errorf("backup: %s is not a data folder: %w", dir, err)
	}
	if err := flush(c.Context(), dir, label); err != nil {
		return fmt.Errorf("backup: %w; if the node is running, also give its --url", err)
	}
	lock, _, err := fileutil.Flock(filepath.Join(dir, "lock"))
	if err != nil {
		return fmt.Errorf("backup: the data folder %s is in use now: give the --url of the node: %w", dir, err)
	}
	return errors.Join(upload(c, b, m, dir, dir), lock.Release())
}

func flush(ctx context.Context, dir, label string) error {
	s, err := openStopped(dir, store.Options{DeviceLabel: label})
	if err != nil {
		return err
	}
	return errors.Join(s.Flush(ctx), s.Close())
}

// backupRunning backs up a snapshot of the node.
func backupRunning(c *cobra.Command, b *backup.Bucket, m *progress.Meter, url, dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "blocks")); err != nil {
		return fmt.Errorf("backup: %s is not a data folder: give the --data-dir of the node at %s: %w", dir, url, err)
	}
	return backup.WithSnapshot(dir, func() (string, error) { return snapshot(c.Context(), url) },
		func(from string) error { return upload(c, b, m, from, dir) })
}

// snapshot asks a node to create a snapshot and returns its name.
func snapshot(ctx context.Context, url string) (string, error) {
	body, err := ask(ctx, http.MethodPost, url, "/api/v1/admin/tsdb/snapshot", nil, nil)
	if refused := new(refusedError); errors.As(err, &refused) {
		return "", fmt.Errorf("%w: stop the node and leave --url out if it cannot make snapshots", err)
	}
	if err != nil {
		return "", fmt.Errorf("ask for a snapshot: %w", err)
	}
	var answer struct{ Data struct{ Name string } }
	if err := json.Unmarshal(body, &answer); err != nil {
		return "", fmt.Errorf("ask %s for a snapshot: %w", url, err)
	}
	if name := answer.Data.Name; name != "" && name == filepath.Base(name) && filepath.IsLocal(name) {
		return name, nil
	}
	return "", fmt.Errorf("%s answers that the snapshot is called %q", url, answer.Data.Name)
}

func upload(c *cobra.Command, b *backup.Bucket, m *progress.Meter, from, dir string) error {
	var made backup.Manifest
	var cost backup.Created
	err := m.While(func() (err error) {
		made, cost, err = b.Create(c.Context(), from, backup.Source(dir))
		return err
	})
	if err != nil {
		return err
	}
	t := table.New(c.OutOrStdout())
	t.Row("backup", "%s", made.ID)
	t.Row("holds", "%d files, %.1f MiB, %d blocks, %d samples", len(made.Files), table.Mebi(made.Bytes()), made.Blocks, made.Samples)
	t.Row("uploaded", "%d files, %.1f MiB", cost.Uploaded, table.Mebi(cost.UploadedBytes))
	return t.Flush()
}
