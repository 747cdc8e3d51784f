package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/prometheus/prometheus/tsdb/fileutil"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
)

// openStopped opens the data folder of a stopped node. It fails if a block cannot be opened. The
// store alone would move such a block aside and continue without its samples, and nobody would
// notice.
func openStopped(dir string, o store.Options) (*store.Store, error) {
	if _, err := upgrade.Look(dir); err != nil {
		return nil, err
	}
	lock, _, err := fileutil.Flock(filepath.Join(dir, "lock"))
	if err != nil {
		return nil, fmt.Errorf("the data folder %s is in use by another process: %w", dir, err)
	}
	if err := errors.Join(openable(filepath.Join(dir, "blocks")), lock.Release()); err != nil {
		return nil, err
	}
	return store.Open(dir, o)
}

// openable returns an error for the first block that cannot be opened. A damaged index is not an
// error, because the store can rebuild it.
func openable(blocks string) error {
	ids, err := block.List(blocks)
	if err != nil {
		return err
	}
	for _, id := range ids {
		dir := filepath.Join(blocks, id.String())
		b, err := block.Open(dir, block.Options{})
		if err == nil {
			err = b.Close()
		}
		if err == nil {
			continue
		}
		return fmt.Errorf("%w: its samples would be left out; minitruectl verify says what to do, or move %s away to go on without them", err, dir)
	}
	return nil
}

// tellAside lists the damaged blocks that were moved aside. Their samples are missing from backups
// and exports.
func tellAside(w io.Writer, what, dir string) {
	aside, _ := filepath.Glob(filepath.Join(dir, "quarantine", "*")) // the pattern is valid
	for _, path := range aside {
		fmt.Fprintf(w, "%s: the samples in %s are left out, because this block is damaged; see minitruectl verify\n", what, path)
	}
}
