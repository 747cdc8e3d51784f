package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/proc"
	"github.com/minitrue/minitrue/cmd/internal/workload"
)

// loaded returns a stopped node with merged blocks, and the seconds of CPU that they took.
func loaded(b *testing.B, start time.Time, series, samples int) (*node, float64) {
	n := startNode(b)
	out, err := exec.Command(builder.Build(b, "github.com/minitrue/minitrue/cmd/minitrue-bench"), "load", "--url", n.url, "--interval=1m",
		"--start", start.Format(time.RFC3339), fmt.Sprint("--series=", series), fmt.Sprint("--samples=", samples)).CombinedOutput()
	if err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	for _, task := range []string{"flush", "compact"} {
		requestAs(b, "POST", n.url+"/api/v1/admin/tsdb/"+task, "", "")
	}
	cpu, _ := n.metric("process_cpu_seconds_total")
	n.Stop(b)
	return n, cpu
}

// withYear returns a stopped node with a year in merged blocks.
func withYear(b *testing.B, start time.Time, count int) *node {
	n, shape := newNode(b), workload.Shape{Start: start.UnixMilli(), Interval: 60_000, Values: workload.Walk}
	s, err := store.Open(n.data, store.Options{MemtableBytes: 1 << 30})
	for i := 0; i < count && err == nil; i++ {
		walker := shape.Walker(i)
		batch := series.Batch{Series: []series.Entry{{Key: series.AppendKey(nil, workload.Labels(i)), Count: 365 * 1440}}}
		for step := range 365 * 1440 {
			batch.Samples = append(batch.Samples, series.Sample{T: shape.Time(step), V: walker.Next()})
		}
		err = s.Append(b.Context(), &batch)
	}
	if err == nil {
		err = errors.Join(s.Flush(b.Context()), s.CompactAll(b.Context()), s.Close())
	}
	if err != nil {
		b.Fatal(err)
	}
	return n
}

// moved returns a stopped copy of a node with so many samples in MinIO, and the seconds of CPU that
// the move took.
func moved(b *testing.B, from *node, samples int) (*node, float64) {
	s3 := startMinIO(b)
	n := newNode(b, "--config", configFile(b, s3.config))
	if err := os.CopyFS(n.data, os.DirFS(from.data)); err != nil {
		b.Fatal(err)
	}
	n.start(b)
	before, _ := n.metric("process_cpu_seconds_total")
	for done := 0.0; done < float64(samples); {
		proc.Until(b, "more samples have moved", func() error {
			time.Sleep(time.Second) // each question costs CPU
			old := done
			done, _ = n.metric("minitrue_archive_samples")
			return check(done > old, "%v of %v", done, samples)
		})
	}
	cpu, _ := n.metric("process_cpu_seconds_total")
	n.Stop(b)
	n.args = append(n.args, "--config", configFile(b, strings.Replace(s3.config, "every: 1s,", "", 1)))
	b.Logf("%.1f MB of blocks became %.1f MB on the disk and %.1f MB in the bucket", uncache(from.data+"/blocks"), uncache(n.data+"/blocks"), uncache(s3.dir))
	return n, cpu - before
}

// uncache drops a folder from the page cache, and returns its size in MB.
func uncache(dir string) (size float64) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, _ error) error {
		if f, err := os.Open(path); err == nil {
			_, _, _ = f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()
			size += float64(info.Size()) / 1e6
		}
		return nil
	})
	return size
}

// BenchmarkArchiveDay moves a day of 100,000 series with a sample a minute.
func BenchmarkArchiveDay(b *testing.B) {
	n, writing := loaded(b, time.UnixMilli(store.PeriodOf(fixture.Start).Min), 100_000, 1440)
	_, moving := moved(b, n, 100_000*1440)
	b.ReportMetric(writing, "s-writing")
	b.ReportMetric(moving/writing, "moving/writing")
}

// BenchmarkArchiveYear asks about a year of 200 series with a sample a minute. Eleven months are in
// MinIO, or all is on the disk. Each question is the first of a process with empty caches.
func BenchmarkArchiveYear(b *testing.B) {
	end := time.Now().Truncate(time.Hour)
	start := end.Add(-365 * 24 * time.Hour)
	near := withYear(b, start, 200)
	far, _ := moved(b, near, 200*int((store.PeriodOf(end.Add(-30*24*time.Hour).UnixMilli()).Min-start.UnixMilli())/60_000))
	for _, q := range []struct{ name, path, query string }{
		{"sum of the year", "query", `sum(sum_over_time(temperature[364d]))`},
		{"one sensor by day", "query_range", `avg_over_time(temperature{device_id="device-000007"}[1d])`},
		{"20 sensors by day", "query_range", `avg_over_time(temperature[1d])`},
		{"20 medians by day", "query_range", `quantile_over_time(0.5, temperature[1d])`},
	} {
		b.Run(q.name, func(b *testing.B) {
			var ms [2]float64
			for b.Loop() {
				shift := rand.Int64N(86_400)
				path := fmt.Sprintf("/api/v1/%s?query=%s&step=1d&start=%d&end=%d&time=%[4]d", q.path, url.QueryEscape(q.query), start.Unix()+shift, end.Unix()-shift)
				for i, n := range []*node{near, far} {
					uncache(n.data)
					n.start(b)
					uncache(n.data)
					began := time.Now()
					if body, err := fetch(n.url + path); err != nil || !bytes.Contains(body, []byte("value")) {
						b.Fatalf("%v: %s", err, body)
					}
					ms[i] += 1000 * time.Since(began).Seconds()
					n.Stop(b)
				}
			}
			b.ReportMetric(ms[0]/float64(b.N), "ms-disk")
			b.ReportMetric(ms[1]/ms[0], "bucket/disk")
		})
	}
}
