package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/thanos-io/objstore"
	"github.com/zeebo/xxh3"
	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/chunk/pack"
)

// patience is how long one transfer may take.
const patience = 15 * time.Minute

// Bucket is the place of an archive. It opens at its first use, so a node can start without it.
type Bucket struct {
	Open func() (objstore.Bucket, error)

	mu     sync.Mutex // guards opened
	opened objstore.Bucket
}

// do runs one operation on an object. The error for a missing one is [fs.ErrNotExist].
func (b *Bucket) do(ctx context.Context, name string, op func(context.Context, objstore.Bucket) error) (err error) {
	b.mu.Lock()
	opened := b.opened
	if opened == nil {
		if opened, err = b.Open(); err == nil {
			b.opened = opened
		}
	}
	b.mu.Unlock()
	if err != nil {
		return fmt.Errorf("open the bucket: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err = op(ctx, opened); err == nil {
		return nil
	}
	if opened.IsObjNotFoundErr(err) {
		err = fs.ErrNotExist
	}
	return fmt.Errorf("%s in the bucket: %w", name, err)
}

func (b *Bucket) copy(ctx context.Context, to io.Writer, name string) error {
	return b.do(ctx, name, func(ctx context.Context, o objstore.Bucket) error {
		r, err := o.Get(ctx, name)
		if err != nil {
			return err
		}
		defer r.Close()
		if buf, ok := to.(*bytes.Buffer); ok {
			size, _ := objstore.TryToGetSize(r)
			buf.Grow(int(min(max(size, 0), 1<<20)) + bytes.MinRead)
		}
		_, err = io.Copy(to, r)
		return err
	})
}

// Get returns an object. The error for a missing one is [fs.ErrNotExist].
func (b *Bucket) Get(ctx context.Context, name string) ([]byte, error) {
	var content bytes.Buffer
	err := b.copy(ctx, &content, name)
	return content.Bytes(), err
}

func (b *Bucket) put(ctx context.Context, name string, content []byte) error {
	return b.upload(ctx, name, bytes.NewReader(content))
}

// upload stores an object, and reads it back.
func (b *Bucket) upload(ctx context.Context, name string, r io.ReadSeeker) error {
	sent, stored := xxh3.New(), xxh3.New()
	_, err := io.Copy(sent, r)
	if err == nil {
		_, err = r.Seek(0, io.SeekStart)
	}
	if err == nil {
		err = b.do(ctx, name, func(ctx context.Context, o objstore.Bucket) error { return o.Upload(ctx, name, r) })
	}
	if err == nil {
		err = b.copy(ctx, stored, name)
	}
	if err == nil && sent.Sum64() != stored.Sum64() {
		err = fmt.Errorf("the bucket has changed the content of %s", name)
	}
	return err
}

func (b *Bucket) remove(ctx context.Context, name string) error {
	err := b.do(ctx, name, func(ctx context.Context, o objstore.Bucket) error { return o.Delete(ctx, name) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (b *Bucket) list(ctx context.Context, folder string) (names []string, err error) {
	err = b.do(ctx, folder, func(ctx context.Context, o objstore.Bucket) error {
		return o.Iter(ctx, folder, func(name string) error {
			names = append(names, name)
			return nil
		})
	})
	return names, err
}

// ids lists the names in a folder that are a ULID.
func (b *Bucket) ids(ctx context.Context, folder string) (ids []ulid.ULID, err error) {
	names, err := b.list(ctx, folder)
	for _, name := range names {
		if id, err := ulid.ParseStrict(path.Base(name)); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// transferStub opens each file of a pack's stub with a flag of package os, and calls transfer.
func transferStub(id ulid.ULID, dir string, flag int, transfer func(f *os.File, name string) error) error {
	var g errgroup.Group
	for _, name := range []string{block.MetaFile, block.SeriesFile, block.ChunksFile, block.IndexFile, block.DigestsFile} {
		g.Go(func() error {
			f, err := os.OpenFile(filepath.Join(dir, name), flag, disk.FileMode)
			if err != nil {
				return err
			}
			return errors.Join(transfer(f, pack.Name(id, name)), f.Close())
		})
	}
	return g.Wait()
}
