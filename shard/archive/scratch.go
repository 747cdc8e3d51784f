package archive

import (
	"context"
	"os"
	"path/filepath"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/compact"
	"github.com/minitrue/minitrue/chunk/disk"
)

// scratch is a temporary folder with the stubs of packs.
type scratch struct {
	o     *Options
	dir   string
	stubs map[ulid.ULID]*block.Block
}

func (a *Archiver) scratchRoot() string { return filepath.Join(a.o.Dir, "tmp") }

func (a *Archiver) newScratch() *scratch {
	return &scratch{&a.o, filepath.Join(a.scratchRoot(), ulid.Make().String()), map[ulid.ULID]*block.Block{}}
}

// stub downloads the stub of a pack. It is valid until close.
func (s *scratch) stub(ctx context.Context, id ulid.ULID) (*block.Block, error) {
	if b := s.stubs[id]; b != nil {
		return b, nil
	}
	dir := filepath.Join(s.dir, id.String())
	if err := os.MkdirAll(dir, disk.DirMode); err != nil {
		return nil, err
	}
	err := transferStub(id, dir, os.O_WRONLY|os.O_CREATE, func(f *os.File, name string) error { return s.o.Bucket.copy(ctx, f, name) })
	if err != nil {
		return nil, err
	}
	return s.open(id)
}

func (s *scratch) open(id ulid.ULID) (*block.Block, error) {
	b, err := block.Open(filepath.Join(s.dir, id.String()), block.Options{Packs: s.o.Packs, Cache: block.NewCache(2 << 20)})
	if err == nil {
		s.stubs[id] = b
	}
	return b, err
}

// all downloads the stubs of packs.
func (s *scratch) all(ctx context.Context, packs block.Packs) (compact.Stubs, error) {
	stubs := compact.Stubs{}
	for id, parts := range packs {
		b, err := s.stub(ctx, id)
		if err != nil {
			return nil, err
		}
		stubs[b] = parts
	}
	return stubs, nil
}

func (s *scratch) close() {
	for _, b := range s.stubs {
		b.Release()
	}
	_ = os.RemoveAll(s.dir) // the next start tries again
}
