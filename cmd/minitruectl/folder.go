package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/fileutil"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/upgrade"
)

// dataFolder reads the data folder of a stopped node.
type dataFolder struct{ s *store.Store }

func openFolder(dir string) (*dataFolder, error) {
	if _, err := os.Stat(filepath.Join(dir, "blocks")); err != nil {
		return nil, fmt.Errorf("%s is not a data folder: %w", dir, err)
	}
	s, err := openStopped(dir, store.Options{})
	if err != nil {
		return nil, fmt.Errorf("%w; if the node is running, give its --url instead", err)
	}
	return &dataFolder{s}, nil
}

func (d *dataFolder) close() error { return d.s.Close() }

func (d *dataFolder) Samples(ctx context.Context, q fetch.Query, emit func(*flow.Run) error) (err error) {
	querier, err := d.s.Querier(q.MinTime, q.MaxTime)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, querier.Close()) }()
	set := querier.Select(ctx, true, &storage.SelectHints{Start: q.MinTime, End: q.MaxTime}, q.Matchers...)
	var it chunkenc.Iterator
	var buf flow.Buffer
	for set.Next() {
		one := set.At()
		it = one.Iterator(it)
		if err := buf.Each(one.Labels(), nil, it, q.MinTime, q.MaxTime, emit); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return set.Err()
}

func (d *dataFolder) Names(ctx context.Context, q fetch.Query) (names []string, err error) {
	querier, err := d.s.Querier(q.MinTime, q.MaxTime)
	if err != nil {
		return nil, err
	}
	names, _, err = querier.LabelValues(ctx, model.MetricNameLabel, nil, q.Matchers...)
	return names, errors.Join(err, querier.Close())
}

func (d *dataFolder) Metadata(context.Context) (map[string]*series.Metadata, error) {
	all := map[string]*series.Metadata{}
	d.s.Metadata(func(m series.Metadata) bool {
		all[m.Family] = &m
		return true
	})
	return all, nil
}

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
