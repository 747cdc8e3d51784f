package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/wal"
)

// SnapshotsDir is the folder for snapshots in a data folder.
const SnapshotsDir = "snapshots"

// halfMade is the suffix of an unfinished snapshot.
const halfMade = ".tmp"

var snapshotName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$`)

// Snapshot makes a data folder with everything that was appended before, and returns its path. It
// lies in the store's own folder, under the given name. It leaves out samples in a bucket.
//
// Snapshot hard-links the blocks, which takes no room, or copies them where links are not
// supported. After an error or a crash there is no snapshot. Appends and queries go on meanwhile.
// If two callers use the same name, one of them fails.
func (s *Store) Snapshot(ctx context.Context, name string) (string, error) {
	if !snapshotName.MatchString(name) || strings.HasSuffix(name, halfMade) {
		return "", fmt.Errorf("snapshot: the name %q is not letters, digits, dots, dashes and underscores, without %s at its end", name, halfMade)
	}
	root := filepath.Join(s.dir, SnapshotsDir)
	dir := filepath.Join(root, name)
	if _, err := os.Stat(dir); err == nil {
		return "", fmt.Errorf("snapshot: %s: %w", dir, os.ErrExist)
	}
	if err := s.Flush(ctx); err != nil {
		return "", fmt.Errorf("snapshot: %w", err)
	}
	tmp := dir + "." + ulid.Make().String() + halfMade // a folder of its own, in case another caller uses the same name
	err := s.link(ctx, tmp)
	if err == nil {
		if err = s.o.FS.Rename(tmp, dir); err != nil && exists(dir) {
			err = fmt.Errorf("%s: %w", dir, os.ErrExist)
		}
	}
	if err != nil {
		return "", errors.Join(fmt.Errorf("snapshot: %w", err), disk.RemoveAll(s.o.FS, tmp))
	}
	if err := s.o.FS.SyncDir(root); err != nil {
		return "", fmt.Errorf("snapshot: %w", err)
	}
	return dir, nil
}

// link links the blocks into a new folder. It writes the tombstones, metadata and exemplars from
// memory, because their files may be damaged.
//
// It holds the locks of merges, quarantine and deletes. So no block goes away, and blocks and
// tombstones match.
func (s *Store) link(ctx context.Context, to string) error {
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	s.damageMu.Lock()
	defer s.damageMu.Unlock()
	s.tombMu.Lock()
	defer s.tombMu.Unlock()
	blocks := filepath.Join(to, "blocks")
	if err := disk.MkdirAll(s.o.FS, blocks); err != nil {
		return err
	}
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	for _, b := range local(v) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := linkFiles(s.o.FS, b.Dir(), filepath.Join(blocks, filepath.Base(b.Dir()))); err != nil {
			return err
		}
	}
	if s.tombs.Seq > 0 || len(s.tombs.Applied) > 0 { // tombMu is held
		if err := s.tombs.Write(s.o.FS, to); err != nil {
			return err
		}
	}
	if err := s.writeRest(to); err != nil {
		return err
	}
	return errors.Join(s.o.FS.SyncDir(blocks), s.o.FS.SyncDir(to))
}

func linkFiles(fs disk.FS, from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := fs.Mkdir(to); err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".tmp") {
			continue // a derived file that is being written
		}
		if err := linkFile(fs, filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return fs.SyncDir(to)
}

// linkFile links a file, or copies it where the file system has no links.
func linkFile(fs disk.FS, from, to string) error {
	err := fs.Link(from, to)
	if err == nil || errors.Is(err, os.ErrNotExist) {
		return err
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := fs.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// cleanSnapshots removes unfinished snapshots.
func (s *Store) cleanSnapshots() error {
	half, err := filepath.Glob(filepath.Join(s.dir, SnapshotsDir, "*"+halfMade))
	if err != nil {
		return err
	}
	for _, dir := range half {
		if err := disk.RemoveAll(s.o.FS, dir); err != nil {
			return fmt.Errorf("remove an unfinished snapshot: %w", err)
		}
	}
	return nil
}

// writeRest writes metadata and exemplars to a log in the new folder. A start replays it like any
// other log.
func (s *Store) writeRest(to string) (err error) {
	about, exemplars := s.metadata.all(), s.exemplars.All()
	if len(about) == 0 && len(exemplars) == 0 {
		return nil
	}
	w, err := wal.Open(filepath.Join(to, "wal"), wal.Options{FS: s.o.FS, Logger: s.o.Logger}, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	var rec, key []byte
	write := func(typ wal.Type, atLeast int) {
		if len(rec) >= atLeast && len(rec) > 0 && err == nil {
			_, err = w.Append(typ, rec)
			rec = rec[:0]
		}
	}
	for _, m := range about {
		rec = wal.AppendMetadata(rec, m)
		write(wal.Metadata, keyBytes)
	}
	write(wal.Metadata, 0)
	refs := map[series.ID]uint32{}
	for _, e := range exemplars {
		if refs[e.ID] > 0 {
			continue
		}
		refs[e.ID] = uint32(len(refs) + 1)
		key = series.AppendKey(key[:0], e.SeriesLabels)
		rec = wal.AppendSeries(rec, refs[e.ID], key)
		write(wal.Series, keyBytes)
	}
	write(wal.Series, 0)
	for _, e := range exemplars {
		rec = wal.AppendExemplar(rec, refs[e.ID], e.Exemplar)
		write(wal.Exemplars, keyBytes)
	}
	write(wal.Exemplars, 0)
	if err == nil {
		err = w.SyncAll()
	}
	if err != nil {
		return fmt.Errorf("write metadata and exemplars: %w", err)
	}
	return nil
}
