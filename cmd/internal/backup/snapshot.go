package backup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/prometheus/prometheus/tsdb/fileutil"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
	"github.com/minitrue/minitrue/cmd/internal/verify"
)

// SnapshotPrefix begins the names of the snapshots that backups make.
const SnapshotPrefix = "backup-"

// WithSnapshot calls use with a snapshot of a running node, and removes the snapshot afterwards.
// create makes the snapshot and returns its name. Snapshots of killed backups are removed first.
func WithSnapshot(dir string, create func() (string, error), use func(path string) error) (err error) {
	snapshots := filepath.Join(dir, store.SnapshotsDir)
	lock, _, err := fileutil.Flock(filepath.Join(dir, verify.BackupLock))
	if err != nil {
		return fmt.Errorf("another backup of %s is under way: %w", dir, err)
	}
	defer func() { err = errors.Join(err, lock.Release()) }()
	left, err := filepath.Glob(filepath.Join(snapshots, SnapshotPrefix+"*"))
	for _, path := range left {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return fmt.Errorf("remove the snapshots of earlier backups: %w", err)
	}
	name, err := create()
	if err != nil {
		return err
	}
	path := filepath.Join(snapshots, SnapshotPrefix+name)
	if err := os.Rename(filepath.Join(snapshots, name), path); err != nil {
		return fmt.Errorf("the node made the snapshot %s, but not in %s: give the --data-dir of that node: %w", name, dir, err)
	}
	if err = copyFiles(dir, path, upgrade.File); err == nil {
		err = use(path)
	}
	return errors.Join(err, os.RemoveAll(path))
}

// copyFiles copies small files to another folder, if they exist.
func copyFiles(from, to string, names ...string) error {
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(from, name))
		if err == nil {
			err = disk.WriteFile(disk.OS, filepath.Join(to, name), content)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Source returns the host and the absolute path of a folder, for [Manifest.Source].
func Source(dir string) string {
	host, _ := os.Hostname()
	abs, _ := filepath.Abs(dir)
	return cmp.Or(host, "unknown") + ":" + cmp.Or(abs, dir)
}
