package bucket

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/disk"
)

// Unfinished is the suffix of an object's file while it is being written.
const Unfinished = ".unfinished"

// folder is a bucket in a folder. As in a cloud, an object either exists completely and durably, or
// not at all. The provider alone could leave half an object after a kill.
type folder struct {
	objstore.Bucket
	root string
}

// Upload writes an object to a temporary file, syncs it and renames it.
func (f *folder) Upload(ctx context.Context, name string, r io.Reader, _ ...objstore.ObjectUploadOption) (err error) {
	path := filepath.Join(f.root, filepath.FromSlash(name))
	if err := disk.MkdirAll(disk.OS, filepath.Dir(path)); err != nil {
		return err
	}
	tmp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*"+Unfinished)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(tmp.Name()))
		}
	}()
	w := bufio.NewWriterSize(tmp, 256<<10)
	_, err = io.Copy(w, Reader(ctx, r))
	err = errors.Join(err, w.Flush(), tmp.Chmod(disk.FileMode), tmp.Sync(), tmp.Close())
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(tmp.Name(), path); err != nil {
		return err
	}
	return disk.OS.SyncDir(filepath.Dir(path))
}

// Reader returns a reader that stops with an error when the context ends.
func Reader(ctx context.Context, r io.Reader) io.Reader { return reader{ctx, r} }

type reader struct {
	ctx context.Context
	r   io.Reader
}

func (r reader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(p)
}
