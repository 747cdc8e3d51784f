package store

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/store/view"
	"github.com/minitrue/minitrue/shard"
)

// SendBuckets writes the downsampled blocks of some partitions, for [Store.Receive] of
// another node. That node cannot make these buckets itself, because their samples may have expired.
//
//	stream: 1 │ a block as tar │ 1 │ a block as tar │ … │ 0
func (s *Store) SendBuckets(ctx context.Context, parts *shard.Set, w io.Writer) error {
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	return s.send(ctx, v, v.Coarse, parts, w)
}

// Filled is the number of partitions with samples, by window.
type Filled map[int64]int

// Filled returns the counts for some partitions.
func (s *Store) Filled(ctx context.Context, parts *shard.Set) (Filled, error) {
	leaves, err := s.Digests(shard.Within(ctx, parts), math.MinInt64, math.MaxInt64)
	f := Filled{}
	for _, l := range leaves {
		f[chunk.Window(l.Window)]++
	}
	return f, err
}

func (f Filled) during(m block.Meta) (sum int) {
	for w, n := range f {
		if chunk.Window(m.MinTime) <= w && w <= chunk.Window(m.MaxTime) {
			sum += n
		}
	}
	return sum
}

// SendBlocks is SendBuckets for samples. It sends a block if the other node lacks most of its time.
// That is much faster than a repair of single samples. It leaves out memory and stubs.
func (s *Store) SendBlocks(ctx context.Context, parts *shard.Set, theirs Filled, w io.Writer) error {
	ours, err := s.Filled(ctx, parts)
	if err != nil {
		return err
	}
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	lacking := slices.DeleteFunc(slices.Clone(v.Blocks), func(b *block.Block) bool {
		return b.Stub() || 2*theirs.during(b.Meta()) >= ours.during(b.Meta())
	})
	return s.send(ctx, v, lacking, parts, w)
}

func (s *Store) send(ctx context.Context, v *view.View, blocks []*block.Block, parts *shard.Set, w io.Writer) error {
	for _, b := range blocks {
		err := s.inScratch(func(dir string) error {
			m, err := compact.Merge(ctx, []*block.Block{b}, dir, compact.MergeOptions{
				Deleted: v.DeletedOf, Keep: parts, Window: compact.RangeOf(b.Meta(), s.o.Compact), Share: s.o.CompactShare,
			})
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
			return fmt.Errorf("send blocks: %w", err)
		}
	}
	_, err := w.Write([]byte{0})
	return err
}

// Receive stores the blocks of [Store.SendBuckets] or [Store.SendBlocks] durably. Of two buckets
// for one time, the one with more samples stays, so it is idempotent.
//
// It calls guard for each change. guard must keep deletes out meanwhile, and fail if this store has
// applied a delete that the sender had not.
func (s *Store) Receive(ctx context.Context, r io.Reader, guard func(change func() error) error) error {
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
			return fmt.Errorf("receive blocks: %w", err)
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
	if b.Meta().Resolution == 0 {
		return guard(func() error { return s.adopt(ctx, b) })
	}
	for _, job := range compact.PlanReceived(s.metas(), b.Meta()) {
		if err := guard(func() error { return s.downsampleJob(ctx, job, 1, b) }); err != nil {
			return err
		}
	}
	return nil
}

// adopt adds a copy of another node's block. The caller holds compactMu.
func (s *Store) adopt(ctx context.Context, b *block.Block) error {
	if err := s.repairTombstones(); err != nil {
		return err
	}
	defer s.forgetDigests(b, shard.All())
	v := s.view()
	defer v.Close()
	v.ReleaseMemory()
	return s.rewrite(ctx, v, []*block.Block{b}, compact.MergeOptions{
		Window: compact.RangeOf(b.Meta(), s.o.Compact), Share: s.o.CompactShare, Generation: s.nextGeneration(), Part: true,
	}, nil)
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
