package block

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/disk"
)

// Commit makes the block durable and visible. It returns ErrEmpty if the block has no series. After
// an error there is no block. [Clean] removes what may be left.
func (w *Writer) Commit(o Origin) (Meta, error) {
	switch {
	case w.done:
		return Meta{}, fmt.Errorf("commit block %s: it is committed or aborted", w.meta.ULID)
	case w.err == nil && w.meta.Series == 0:
		w.err = ErrEmpty
	}
	w.meta.Origin = o
	if w.err == nil {
		w.err = w.commit()
	}
	if w.err != nil {
		_ = w.Abort() // the first error says more
		return Meta{}, fmt.Errorf("commit block %s: %w", w.meta.ULID, w.err)
	}
	w.done = true
	return w.meta, nil
}

func (w *Writer) commit() (err error) {
	files := w.meta.Files
	if files[ChunksFile], err = w.rows.finish(); err != nil {
		return err
	}
	if files[SeriesFile], err = w.series.finish(); err != nil {
		return err
	}
	if err := w.index.Finish(w.meta.ULID); err != nil {
		return err
	}
	if files[IndexFile], err = w.indexOut.Finish(); err != nil {
		return err
	}
	if w.days != nil {
		w.days.Finish()
		if _, err := w.daysOut.Finish(); err != nil {
			return err
		}
	}
	b, err := encodeMeta(w.meta)
	if err != nil {
		return err
	}
	f, err := w.fs.Create(filepath.Join(w.tmp, MetaFile))
	if err != nil {
		return err
	}
	out := file.New(f)
	_, _ = out.Write(b) // Finish returns the error
	if _, err := out.Finish(); err != nil {
		return err
	}
	if err := w.fs.SyncDir(w.tmp); err != nil {
		return err
	}
	if err := w.fs.Rename(w.tmp, w.dir()); err != nil {
		return err
	}
	if err := w.fs.SyncDir(w.root); err != nil {
		// The block may or may not survive a power loss. Remove it, since the caller will write it
		// again.
		return errors.Join(err, disk.RemoveAll(w.fs, w.dir()))
	}
	return nil
}

// Abort removes an unfinished block. After a successful Commit it does nothing.
func (w *Writer) Abort() error {
	if w.done {
		return nil
	}
	w.done = true
	if w.err == nil {
		w.err = errors.New("it was aborted")
	}
	if w.rows != nil {
		w.rows.Out.Abandon()
	}
	if w.series != nil {
		w.series.Out.Abandon()
	}
	w.indexOut.Abandon()
	w.daysOut.Abandon()
	if !w.mine {
		return nil
	}
	if err := disk.RemoveAll(w.fs, w.tmp); err != nil {
		return fmt.Errorf("abort block %s: %w", w.meta.ULID, err)
	}
	return nil
}
