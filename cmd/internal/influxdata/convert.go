package influxdata

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/ingest/line"
	"github.com/minitrue/minitrue/ingest/reading"
	"github.com/minitrue/minitrue/ingest/state"
)

const (
	waitingSamples = 200_000 // a converter is full with so many
	cachedSeries   = 100_000
)

// Options of a converter. The zero value is usable.
type Options struct {
	DeviceLabel string            // that of the node; "" means device_id
	Unit        time.Duration     // of timestamps; 0 means that their size tells it
	None        *format.NoNumbers // counts the values that become no sample; may be nil
}

// Reading is a sample of a line.
type Reading struct {
	series.Sample
	of      *buffer
	isState bool
}

// Labels returns the labels of the series.
func (r Reading) Labels() labels.Labels { return r.of.Labels }

// buffer has the waiting samples of a series.
type buffer struct {
	flow.Run
	key []byte
}

// Converter turns lines into runs. It is not safe for concurrent use.
type Converter struct {
	o       Options
	lines   line.Reader
	set     reading.Set
	states  *state.Table
	batch   series.Batch
	byKey   map[string]*buffer
	waiting []*buffer
	samples int // in waiting
}

// NewConverter returns an empty converter.
func NewConverter(o Options) *Converter {
	return &Converter{o: o, set: reading.Set{Label: o.DeviceLabel}, states: state.New(state.Options{}), byKey: map[string]*buffer{}}
}

// Parse returns the readings of a line, in the order of its fields. They stay valid. If a node
// would refuse a part of the line, Parse returns the other readings and an error.
func (c *Converter) Parse(text []byte) (all []Reading, err error) {
	c.set.Reset(text)
	c.lines.Begin(text, c.o.Unit, 0)
	c.lines.Read(&c.set)
	if len(c.set.Flaws) > 0 {
		err = errors.Unwrap(c.set.Flaws[0].Err) // without "line 1"
	}
	start := 0
	for _, it := range c.set.Items {
		of, bad := c.buffer(c.set.Keys[start:it.End])
		switch start = it.End; {
		case it.Received:
			return nil, errors.New("the line has no time")
		case bad != nil:
			err = bad
		default:
			all = append(all, Reading{series.Sample{T: it.T, V: it.V}, of, it.State})
		}
	}
	return all, err
}

// ReadingOf returns a reading of any series.
func ReadingOf(ls labels.Labels) Reading { return Reading{of: &buffer{Run: flow.Run{Labels: ls}}} }

func (c *Converter) buffer(key []byte) (*buffer, error) {
	if b := c.byKey[string(key)]; b != nil {
		return b, nil
	}
	key = bytes.Clone(key)
	ls, err := series.ParseKey(key, series.Limits{}, new(labels.NewScratchBuilder(8)))
	if err != nil {
		return nil, err
	}
	if len(c.byKey) >= cachedSeries {
		clear(c.byKey)
	}
	b := &buffer{flow.Run{Labels: ls}, key}
	c.byKey[string(key)] = b
	return b, nil
}

// Add adds a reading. A state also ends the state before it, so add those in the order of time.
func (c *Converter) Add(r Reading) {
	if !r.isState {
		c.add(r.of, r.Sample)
		return
	}
	b := &c.batch
	b.Reset()
	b.Series, b.Samples = append(b.Series, series.Entry{Key: r.of.key, Count: 1, State: true}), append(b.Samples, r.Sample)
	defer c.states.End(context.Background(), b)(true)
	if b.Rejected.Any() {
		c.o.None.Add("a series with too many different texts", r.of.Labels.Get("state"))
		return
	}
	for _, e := range b.Series {
		of, _ := c.buffer(e.Key) // each key was valid before
		c.add(of, b.Samples[e.First])
	}
}

func (c *Converter) add(b *buffer, s series.Sample) {
	if len(b.Floats) == 0 {
		c.waiting = append(c.waiting, b)
	}
	b.Floats = append(b.Floats, s)
	c.samples++
}

// line adds the readings of a line, and flushes when the converter is full.
func (c *Converter) line(text []byte, emit format.Emit) error {
	all, err := c.Parse(text)
	if err != nil {
		c.o.None.Refuse(string(text), err)
	} else if len(all) == 0 {
		c.o.None.Add("a line", string(text))
	}
	for _, r := range all {
		c.Add(r)
	}
	if !c.Full() {
		return nil
	}
	return c.Flush(emit)
}

// Full reports whether it is time for Flush.
func (c *Converter) Full() bool { return c.samples >= waitingSamples }

// Flush emits all samples that wait.
func (c *Converter) Flush(emit format.Emit) error {
	for _, b := range c.waiting {
		if err := emit(&b.Run); err != nil {
			return err
		}
		b.Floats = nil
	}
	c.waiting, c.samples = c.waiting[:0], 0
	return nil
}

// Mark flushes, and then marks a position.
func (c *Converter) Mark(position int64, emit format.Emit, mark format.Mark) error {
	if err := c.Flush(emit); err != nil {
		return err
	}
	return mark(position)
}
