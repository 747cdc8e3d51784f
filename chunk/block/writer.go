package block

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block/days"
	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/block/index"
	"github.com/minitrue/minitrue/chunk/disk"
)

// Series is one series of a block.
type Series struct {
	Partition uint16
	Labels    labels.Labels
}

// WriterOptions are the options of a Writer. The zero value is ready for use.
type WriterOptions struct {
	ULID  ulid.ULID        // name of the block; zero means a new one
	Now   func() time.Time // for a new ULID; nil means time.Now
	FS    disk.FS          // nil means disk.OS
	Pause func()           // Commit calls it often, so that the caller can throttle it; nil means no pauses
	Quick bool             // compress faster and a little less, for a block that is merged soon
}

// Writer writes one block. Only one goroutine may use it. After an error the caller must call
// Abort.
type Writer struct {
	root, tmp string
	meta      Meta
	fs        disk.FS
	rest      func()

	pairs    *index.Pairs
	rows     *rowWriter
	series   *seriesWriter
	index    *index.Writer
	indexOut *file.Output
	days     *days.Writer // nil until a series needs it
	daysOut  *file.Output
	prev     []uint32 // pairs of the last series
	cur      []uint32
	err      error // the first error
	mine     bool  // this writer has made the folder
	done     bool  // committed or aborted
}

// Create begins a block below root. It makes root if needed.
func Create(root string, o WriterOptions) (*Writer, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.FS == nil {
		o.FS = disk.OS
	}
	if o.Pause == nil {
		o.Pause = func() {}
	}
	if o.ULID == (ulid.ULID{}) {
		id, err := ulid.New(ulid.Timestamp(o.Now()), rand.Reader)
		if err != nil {
			return nil, fmt.Errorf("create block: %w", err)
		}
		o.ULID = id
	}
	w := &Writer{
		root: root, tmp: filepath.Join(root, o.ULID.String()+tmpSuffix), fs: o.FS, rest: o.Pause, pairs: index.NewPairs(),
		meta: Meta{ULID: o.ULID, Version: Version, MinTime: math.MaxInt64, MaxTime: math.MinInt64, Files: map[string]file.Meta{}},
	}
	level := zstd.SpeedBetterCompression
	if o.Quick {
		level = zstd.SpeedDefault
	}
	if err := w.open(level); err != nil {
		_ = w.Abort() // the first error says more
		return nil, fmt.Errorf("create block %s: %w", o.ULID, err)
	}
	return w, nil
}

func (w *Writer) open(level zstd.EncoderLevel) error {
	if _, err := os.Stat(w.dir()); err == nil {
		return os.ErrExist
	}
	if err := disk.MkdirAll(w.fs, w.root); err != nil {
		return err
	}
	if err := w.fs.Mkdir(w.tmp); err != nil {
		return err
	}
	w.mine = true
	f, err := w.fs.Create(filepath.Join(w.tmp, ChunksFile))
	if err != nil {
		return err
	}
	if w.rows, err = newRowWriter(f, level); err != nil {
		return errors.Join(err, f.Close())
	}
	if f, err = w.fs.Create(filepath.Join(w.tmp, SeriesFile)); err != nil {
		return err
	}
	if w.series, err = newSeriesWriter(f, level); err != nil {
		return errors.Join(err, f.Close())
	}
	if f, err = w.fs.Create(filepath.Join(w.tmp, IndexFile)); err != nil {
		return err
	}
	w.indexOut = file.New(f)
	w.index = index.NewWriter(w.indexOut, w.pairs)
	w.rows.Pause, w.series.Pause, w.index.Pause = w.rest, w.rest, w.rest
	return nil
}

func (w *Writer) dir() string { return filepath.Join(w.root, w.meta.ULID.String()) }

// Append adds a series with its chunks. Series must come in the order of labels.Compare, each once,
// and have no empty labels. Chunks must come in time order and must not overlap. Otherwise the
// error is [ErrOrder].
//
// Append ignores a series without chunks. It keeps neither the labels nor the data.
func (w *Writer) Append(s Series, chunks []chunk.Chunk) error {
	if w.err != nil {
		return w.err
	}
	if len(chunks) == 0 {
		return nil
	}
	if err := w.append(s, chunks); err != nil {
		w.err = fmt.Errorf("append to block %s: series %s: %w", w.meta.ULID, s.Labels, err)
	}
	return w.err
}

func (w *Writer) append(s Series, chunks []chunk.Chunk) error {
	if err := w.number(s.Labels); err != nil {
		return err
	}
	if w.meta.Series > 0 && w.pairs.Compare(w.prev, w.cur) >= 0 {
		return fmt.Errorf("%w: it does not come after the series before it", ErrOrder)
	}
	if w.meta.Series == math.MaxInt32 {
		return index.ErrTooLarge
	}
	ord := uint32(w.meta.Series)
	for i := range chunks {
		c := &chunks[i]
		if err := checkChunk(c); err != nil {
			return fmt.Errorf("chunk %d: %w", i, err)
		}
		if i > 0 && c.MinTime <= chunks[i-1].MaxTime {
			return fmt.Errorf("%w: chunk %d begins at %d, the one before it ends at %d", ErrOrder, i, c.MinTime, chunks[i-1].MaxTime)
		}
		if err := w.rows.add(ord, c); err != nil {
			return err
		}
		w.meta.Samples += c.Samples
	}
	w.meta.MinTime = min(w.meta.MinTime, chunks[0].MinTime)
	w.meta.MaxTime = max(w.meta.MaxTime, chunks[len(chunks)-1].MaxTime)
	w.meta.Chunks += uint64(len(chunks))
	w.meta.Series++
	if err := w.index.Add(w.cur, len(chunks)); err != nil {
		return err
	}
	if err := w.series.add(ord, s.Partition, w.pairs, w.cur); err != nil {
		return err
	}
	w.prev, w.cur = w.cur, w.prev
	return w.addDays(ord, chunks)
}

func (w *Writer) addDays(ord uint32, chunks []chunk.Chunk) error {
	if !days.Worth(chunks) {
		return nil
	}
	if w.days == nil {
		f, err := w.fs.Create(filepath.Join(w.tmp, DaysFile))
		if err != nil {
			return err
		}
		w.daysOut = file.New(f)
		w.days = &days.Writer{Out: w.daysOut, Block: w.meta.ULID}
	}
	w.days.Add(ord, chunks)
	return nil
}

func checkChunk(c *chunk.Chunk) error {
	switch {
	case c.Samples == 0 || c.MinTime > c.MaxTime || c.Stale > c.Samples:
		return fmt.Errorf("its statistics are impossible: %d samples, %d stale, from %d to %d", c.Samples, c.Stale, c.MinTime, c.MaxTime)
	case c.Samples > math.MaxUint32:
		return fmt.Errorf("%d samples are too many", c.Samples)
	case len(c.Data) == 0 && c.Encoding != chunk.Dense:
		return errors.New("it has no data")
	case len(c.Data) > maxData || len(c.Times) > maxData:
		return fmt.Errorf("%d bytes of data and %d of times, want at most %d", len(c.Data), len(c.Times), maxData)
	}
	return nil
}

// number sets cur to the pairs of a label set. It first compares labels with those of the series
// before, since neighbours share most of them.
func (w *Writer) number(ls labels.Labels) error {
	w.cur = w.cur[:0]
	var last string
	return ls.Validate(func(l labels.Label) error {
		i := len(w.cur)
		if l.Name == "" || l.Value == "" || i > 0 && l.Name <= last {
			return fmt.Errorf("%w: label %q is empty, or not after %q", ErrOrder, l.Name, last)
		}
		last = l.Name
		var name uint32
		if i < len(w.prev) && w.pairs.Names[w.pairs.Name[w.prev[i]]] == l.Name {
			if w.pairs.Value(w.prev[i]) == l.Value {
				w.cur = append(w.cur, w.prev[i])
				return nil
			}
			name = w.pairs.Name[w.prev[i]]
		} else {
			name = w.pairs.NameNumber(l.Name)
		}
		pair, err := w.pairs.Number(name, l.Value)
		w.cur = append(w.cur, pair)
		return err
	})
}
