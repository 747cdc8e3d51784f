package vector

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/pace"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/promql/storagetest"
)

const hour = int64(time.Hour / time.Millisecond)

// slowSeries returns two weeks of readings: every few seconds or once a day, at times twice, with
// days off, and some with stale markers. Some slow down for a few readings.
func slowSeries(r *rand.Rand) *chunk.Columns {
	s := &chunk.Columns{}
	step := []int64{hour / 60, hour / 12, hour / 6, hour / 3, hour, hour, 6 * hour, 24 * hour}[r.IntN(8)]
	twice, stale := r.IntN(4) == 0, r.IntN(6) == 0
	slows := r.IntN(5) == 0
	if slows {
		step = hour / 120
	}
	for t := dataStart + r.Int64N(step); t < dataStart+14*24*hour; t += step + r.Int64N(step/20) {
		s.T, s.V = append(s.T, t), append(s.V, float64(len(s.T)))
		if twice {
			s.T, s.V = append(s.T, t+1000), append(s.V, -float64(len(s.T)))
		}
		if slows && r.IntN(400) == 0 {
			for range r.IntN(7) {
				t += hour/30 + r.Int64N(hour/4)
				s.T, s.V = append(s.T, t), append(s.V, float64(len(s.T)))
			}
			t += r.Int64N(hour) + r.Int64N(20)/19*30*hour
		}
		if !slows && r.IntN(100) == 0 {
			if stale {
				s.T, s.V = append(s.T, t+2000), append(s.V, math.Float64frombits(value.StaleNaN))
			}
			t += r.Int64N(40 * hour)
		}
	}
	return s
}

// slowStore returns a store with such series, in blocks and in memory.
func slowStore(t testing.TB, r *rand.Rand) (*store.Store, []*chunk.Columns) {
	s := openStore(t)
	all := make([]*chunk.Columns, 30)
	for i := range all {
		all[i] = slowSeries(r)
	}
	next := make([]int, len(all))
	for until := dataStart; until <= dataStart+15*24*hour; until += 6 * hour {
		app := storagetest.New(s).Appender(t.Context())
		for i, c := range all {
			ls := labels.FromStrings("__name__", "rain", "device_id", fmt.Sprint("d", i), "site", fmt.Sprint(i%3))
			for ; next[i] < len(c.T) && c.T[next[i]] < until; next[i]++ {
				if _, err := app.Append(0, ls, c.T[next[i]], c.V[next[i]]); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := app.Commit(); err != nil {
			t.Fatal(err)
		}
		if r.IntN(3) == 0 {
			if err := s.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if r.IntN(2) == 0 {
		if err := s.Compact(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return s, all
}

// currentAt returns the value of a series at a time by the rule, from all of its samples.
func currentAt(c *chunk.Columns, t int64) (float64, bool) {
	i := after(c.T, 0, t) - 1
	if i < 0 || value.IsStaleNaN(c.V[i]) || t >= c.T[i]+pace.Current(c, i) {
		return 0, false
	}
	return c.V[i], true
}

// A selector sees each reading while it is current, whatever the range of the query is, and both
// engines agree.
func TestReadingsStayCurrent(t *testing.T) {
	below := newProm(50_000_000)
	seeds, questions := uint64(5), 60
	if longtest.Short() {
		seeds, questions = 2, 12
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 5))
		s, all := slowStore(t, r)
		fast := New(below, s, Options{})
		ctx := pace.Follow(t.Context())
		for range questions {
			q := question{text: "rain", start: time.UnixMilli(dataStart + r.Int64N(15*24*hour))}
			q.end = q.start
			if r.IntN(2) == 0 {
				q.step = []time.Duration{time.Minute, 11 * time.Minute, time.Hour, 5 * time.Hour}[r.IntN(4)]
				q.end = q.start.Add(time.Duration(r.IntN(200)) * q.step)
			}
			for name, e := range map[string]prom.QueryEngine{"Prometheus": below, "vector": fast} {
				got := q.askIn(ctx, t, e, s)
				if got.Err != nil {
					t.Fatal(got.Err)
				}
				if err := compareCurrent(q, matrix(got.Value), all); err != nil {
					t.Fatalf("seed %d, %s, from %d to %d step %v: %v", seed, name, q.start.UnixMilli(), q.end.UnixMilli(), q.step, err)
				}
			}
			for _, text := range []string{"sum by (site) (rain)", "count(rain) or absent(rain)", "avg(rain offset 3h)", "max_over_time(rain[2h])", "rain @ end() > 3", "sum(max_over_time(rain[5h:20m]))"} {
				q.text = text
				if err := differ(q, q.askIn(ctx, t, fast, s), q.askIn(ctx, t, below, s)); err != nil {
					t.Fatalf("seed %d, %s from %d to %d step %v: %v", seed, text, q.start.UnixMilli(), q.end.UnixMilli(), q.step, err)
				}
			}
		}
	}
}

func compareCurrent(q question, m prom.Matrix, all []*chunk.Columns) error {
	got := map[string]map[int64]float64{}
	for _, s := range m {
		points := map[int64]float64{}
		for _, p := range s.Floats {
			points[p.T] = p.F
		}
		got[s.Metric.Get("device_id")] = points
	}
	for i, c := range all {
		for at := q.start; !at.After(q.end); at = at.Add(max(q.step, time.Second)) {
			want, ok := currentAt(c, at.UnixMilli())
			have, there := got[fmt.Sprint("d", i)][at.UnixMilli()]
			if ok != there || want != have {
				return fmt.Errorf("series %d at %d: %v (%v), want %v (%v)", i, at.UnixMilli(), have, there, want, ok)
			}
		}
	}
	return nil
}

// A sensor reports often, slows down and falls silent. Its last reading stays current, wherever a
// flush cuts its samples.
func TestSensorSlowsDown(t *testing.T) {
	c := &chunk.Columns{}
	at := dataStart
	for _, pause := range slices.Concat(slices.Repeat([]int64{1000}, 100), []int64{hour / 6, hour / 6, hour / 6, 1000, 1000, 1000}) {
		at += pause
		c.T, c.V = append(c.T, at), append(c.V, float64(len(c.T)))
	}
	for cut := 98; cut < len(c.T); cut++ {
		s := openStore(t)
		for i := range c.T {
			app := storagetest.New(s).Appender(t.Context())
			_, err := app.Append(0, labels.FromStrings("__name__", "rain", "device_id", "d0"), c.T[i], c.V[i])
			if err = errors.Join(err, app.Commit()); err == nil && (i == cut || i == len(c.T)-1) {
				err = s.Flush(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, start := range []int64{dataStart, at, at + hour/4} {
			q := question{text: "rain", start: time.UnixMilli(start), end: time.UnixMilli(at + hour), step: time.Minute}
			got := q.askIn(pace.Follow(t.Context()), t, New(newProm(1e6), s, Options{}), s)
			if err := errors.Join(got.Err, compareCurrent(q, matrix(got.Value), []*chunk.Columns{c})); err != nil {
				t.Errorf("flush after sample %d, from %d: %v", cut, start, err)
			}
		}
	}
}
