package aggregate_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/promql/aggregate"
	"github.com/minitrue/minitrue/shard"
)

const (
	halfHour = 30 * 60_000      // of a chunk with a reading a second; ms
	longest  = 2048 * 3_600_000 // of a block that merges leave; ms
)

// merged writes blocks below dir as merges leave them. The sensors have equal values, because a
// query does not notice. Each reports at another millisecond.
func merged(b *testing.B, dir string, sensors int, from, to, step int64) {
	b.Helper()
	rng := rand.New(rand.NewPCG(1, 2))
	v := 2000.0
	for from < to {
		end := min((from/longest+1)*longest, to)
		var chunks []chunk.Chunk
		for ; from < end; from += halfHour {
			var samples []series.Sample
			for t := from; t < from+halfHour; t += step {
				v += math.Round(rng.NormFloat64()*3) - (v-2000)/5000
				samples = append(samples, series.Sample{T: t, V: math.Round(v) / 10})
			}
			chunks = append(chunks, dense(b, samples))
		}
		w, err := block.Create(filepath.Join(dir, "blocks"), block.WriterOptions{})
		if err != nil {
			b.Fatal(err)
		}
		for d := range sensors {
			ls := labels.FromStrings("__name__", "power", "device_id", fmt.Sprintf("d%03d", d))
			if err := w.Append(block.Series{Partition: shard.Partition(ls, "device_id"), Labels: ls}, chunks); err != nil {
				b.Fatal(err)
			}
			for i := range chunks {
				chunks[i].MinTime, chunks[i].MaxTime = chunks[i].MinTime+1, chunks[i].MaxTime+1
			}
		}
		if _, err := w.Commit(block.Origin{Level: 5}); err != nil {
			b.Fatal(err)
		}
	}
}

// dense returns a chunk as blocks have it.
func dense(b *testing.B, samples []series.Sample) chunk.Chunk {
	b.Helper()
	in, err := chunk.Encode(nil, chunk.Slice(samples))
	if err != nil {
		b.Fatal(err)
	}
	var r chunk.Rewriter
	out, err := r.Append(nil, in)
	if err != nil || len(out) != 1 {
		b.Fatal(len(out), err)
	}
	out[0].Data, out[0].Times = slices.Clone(out[0].Data), slices.Clone(out[0].Times)
	return out[0]
}

// BenchmarkYear asks for each day of a year of 100 sensors that report every second. Each question
// is the first one of a store. The blocks take 1.5 GB.
func BenchmarkYear(b *testing.B) {
	from := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	to, dir := from+365*benchDay, b.TempDir()
	o := aggregate.Options{Now: func() time.Time { return time.UnixMilli(to) }}
	merged(b, dir, 100, from, to, 1000)
	for _, fields := range []string{
		`"operation":"avg","timezone":"UTC"`,
		`"operation":"avg","timezone":"Europe/Berlin"`,
		`"operation":"avg","timezone":"Europe/Berlin","group_by":["*"]`,
		`"operation":["avg","min","max"],"timezone":"Europe/Berlin"`,
		`"operation":"increase","timezone":"Europe/Berlin"`,
		`"operation":"avg","timezone":"Asia/Kolkata"`,
	} {
		b.Run(fields, func(b *testing.B) {
			body := fmt.Sprintf(`{"metric_name":"power","interval":"1d","start_time":%d,%s}`, from/1000, fields)
			for b.Loop() {
				b.StopTimer()
				s, err := store.Open(dir, store.Options{Now: o.Now})
				if err != nil {
					b.Fatal(err)
				}
				h := aggregate.NewHandler(s, o)
				b.StartTimer()
				w := &httptest.ResponseRecorder{} // it keeps no body
				if h.ServeHTTP(w, httptest.NewRequest("POST", "/query", strings.NewReader(body))); w.Code != 200 {
					b.Fatal(w.Code)
				}
				b.StopTimer()
				_ = s.Close()
				b.StartTimer()
			}
		})
	}
}
