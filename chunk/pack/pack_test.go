package pack

import (
	"bytes"
	"context"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oklog/ulid/v2"
)

// memory is a bucket.
type memory struct{ sync.Map }

func (m *memory) put(_ context.Context, name string, content []byte) error {
	m.Store(name, content)
	return nil
}

func (m *memory) get(_ context.Context, name string) ([]byte, error) {
	if content, ok := m.Load(name); ok {
		return content.([]byte), nil
	}
	return nil, fs.ErrNotExist
}

// Chunks come back through a cache that is too small, and that gets damaged.
func TestReadThroughTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 << 20
		var bucket memory
		random, dir, chunks := rand.NewChaCha8([32]byte{}), t.TempDir(), map[Ref][]byte{}
		w := NewWriter(t.Context(), ulid.ULID{1}, bucket.put)
		for i := range 100 {
			b := make([]byte, 1000*i)
			_, _ = random.Read(b)
			ref, _ := w.Add(b[:i], b[i:])
			chunks[ref] = b
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		r := NewReader(bucket.get, Options{Dir: dir, DiskBytes: limit, MemoryBytes: 1 << 20})
		for ref, want := range chunks {
			if times, data, err := r.Read(ref); err != nil || len(times) != len(want)/1000 || !bytes.Equal(slices.Concat(times, data), want) {
				t.Fatalf("a chunk of %d bytes differs: %v", len(want), err)
			}
			synctest.Wait()
			files, _ := filepath.Glob(dir + "/*")
			size := 0
			for _, f := range files {
				content, _ := os.ReadFile(f)
				if size += len(content); random.Uint64()%8 == 0 {
					_ = os.WriteFile(f, make([]byte, len(content)), 0o600)
				}
			}
			if size > limit {
				t.Fatalf("the cache has %d bytes", size)
			}
		}
		r.Keep(func(ulid.ULID) bool { return false })
		if files, _ := os.ReadDir(dir); len(files) > 0 {
			t.Errorf("the cache keeps %v", files)
		}
	})
}

// Only the first reader waits long for a bucket that does not answer. The clock is simulated.
func TestSilentBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewReader(func(ctx context.Context, _ string) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() }, Options{Dir: t.TempDir()})
		for _, want := range []time.Duration{timeout, impatient} {
			began := time.Now()
			if _, _, err := r.Read(Ref{}); err == nil || time.Since(began) != want {
				t.Errorf("%v after %v, want an error after %v", err, time.Since(began), want)
			}
		}
		<-r.download(object{})
	})
}

// golden is the first object of pack 0 with the times "t" and the data "data".
const golden = "\x00\x00\x00\x10\x11\x2a\x15\x66\x28\xb5\x2f\xfd\x20\x07\x39\x00\x00\x01\x74\x04\x64\x61\x74\x61"

func TestGolden(t *testing.T) {
	r := NewReader(func(context.Context, string) ([]byte, error) { return []byte(golden), nil }, Options{Dir: t.TempDir()})
	if times, data, err := r.Read(Ref{}); string(times) != "t" || string(data) != "data" {
		t.Errorf("%q, %q, %v", times, data, err)
	}
	for _, wrong := range []Ref{newRef(ulid.ULID{1}, 0, 0, 0), newRef(ulid.ULID{}, 9, 0, 0), newRef(ulid.ULID{}, 0, 1, 0), newRef(ulid.ULID{}, 0, 0, 1)} {
		if _, _, err := r.Read(wrong); err == nil {
			t.Errorf("there is a chunk at %x", wrong)
		}
	}
}

func FuzzPage(f *testing.F) {
	f.Add([]byte(golden))
	z := NewReader(nil, Options{}).zstd
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = splitPage(b)
		if _, _, err := readPage(z, bytes.NewReader(b), Ref{}); err == nil && !bytes.HasPrefix(b, []byte(golden)) {
			t.Error("damage was not noticed")
		}
	})
}
