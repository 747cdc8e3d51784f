package store

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/shard"
)

// SendBuckets writes the downsampled blocks of some partitions, for [Store.ReceiveBuckets] of
// another node. That node cannot make these buckets itself, because their samples may have expired.
//
//	stream: 1 │ a block as tar │ 1 │ a block as tar │ … │ 0
func (s *Store) SendBuckets(ctx context.Context, parts *shard.Set, w io.Writer) error {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	for _, b := range v.Coarse {
		err := s.inScratch(func(dir string) error {
			m, err := compact.Merge(ctx, []*block.Block{b}, dir, compact.MergeOptions{Deleted: v.DeletedOf, Keep: parts})
			if err == nil {
				_, err = w.Write([]byte{1})
			}
			if err != nil {
				return err
			}
			files := tar.NewWriter(w)
			return errors.Join(files.AddFS(os.DirFS(blockPath(dir, m.ULID))), files.Close())
		})
		if err != nil && !errors.Is(err, block.ErrEmpty) {
			s.recovered(err) // the next attempt does without a damaged block
			return fmt.Errorf("send buckets: %w", err)
		}
	}
	_, err := w.Write([]byte{0})
	return err
}

// ReceiveBuckets stores the buckets of [Store.SendBuckets] durably. Of two buckets for one time,
// the one with more samples stays, so it is idempotent.
//
// It calls guard for each change. guard must keep deletes out meanwhile, and fail if this store has
// applied a delete that the sender had not.
func (s *Store) ReceiveBuckets(ctx context.Context, r io.Reader, guard func(change func() error) error) error {
	for {
		var more [1]byte
		_, err := io.ReadFull(r, more[:])
		if err == nil && more[0] == 0 {
			return nil
		}
		if err == nil {
			err = s.inScratch(func(dir string) error { return s.receiveBlock(ctx, r, dir, guard) })
		}
		if err != nil {
			return fmt.Errorf("receive buckets: %w", err)
		}
	}
}

func (s *Store) receiveBlock(ctx context.Context, r io.Reader, scratch string, guard func(func() error) error) error {
	dir, err := unpack(r, scratch)
	if err != nil {
		return err
	}
	b, err := block.Open(dir, block.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer b.Release()
	s.compactMu.Lock()
	defer s.compactMu.Unlock()
	for _, job := range compact.PlanReceived(s.metas(), b.Meta()) {
		if err := guard(func() error { return s.downsampleJob(ctx, job, 1, b) }); err != nil {
			return err
		}
	}
	return nil
}

// unpack writes a block below root, and returns its folder.
func unpack(r io.Reader, root string) (string, error) {
	dir, files := filepath.Join(root, "new"), tar.NewReader(r)
	err := os.Mkdir(dir, disk.DirMode)
	for err == nil {
		var h *tar.Header
		var f *os.File
		if h, err = files.Next(); err == nil {
			f, err = os.Create(filepath.Join(dir, filepath.Base(h.Name)))
		}
		if err == nil {
			_, err = io.Copy(f, files)
			err = errors.Join(err, f.Close())
		}
	}
	if !errors.Is(err, io.EOF) {
		return "", err
	}
	m, err := block.ReadMeta(dir)
	if err != nil {
		return "", err
	}
	return blockPath(root, m.ULID), os.Rename(dir, blockPath(root, m.ULID))
}

// inScratch calls f with a temporary folder. After a crash, the next start removes it.
func (s *Store) inScratch(f func(dir string) error) error {
	dir := filepath.Join(s.dir, SnapshotsDir, ulid.Make().String()+halfMade)
	if err := os.MkdirAll(dir, disk.DirMode); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return f(dir)
}
