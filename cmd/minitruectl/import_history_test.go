package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/influxdata"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// startInflux starts an InfluxDB with the database home.
func startInflux(t *testing.T) (p *proc.Process, url, dir string) {
	t.Helper()
	dir, address := t.TempDir(), fmt.Sprint("127.0.0.1:", ports.Next(t))
	p = proc.Start(t, "env", "INFLUXDB_META_DIR="+dir+"/meta", "INFLUXDB_DATA_DIR="+dir+"/data", "INFLUXDB_DATA_WAL_DIR="+dir+"/wal",
		"INFLUXDB_DATA_CACHE_SNAPSHOT_MEMORY_SIZE=1000", "INFLUXDB_REPORTING_DISABLED=true", "INFLUXDB_HTTP_BIND_ADDRESS="+address,
		fmt.Sprint("INFLUXDB_BIND_ADDRESS=127.0.0.1:", ports.Next(t)), programtest.Find(t, "influxd"), "-config", os.DevNull)
	url = "http://" + address
	p.UntilOK(t, url+"/query?q=SHOW+DATABASES")
	postText(t, url+"/query?q=CREATE+DATABASE+home", "")
	return p, url, dir
}

// Three months of lines go to an InfluxDB and to a node. An import from the server, and one from
// its export, give another node the same data.
func TestImportOfInflux(t *testing.T) {
	t.Parallel()
	influx, from, dir := startInflux(t)
	_, live, _ := startNode(t)
	rng := rand.New(rand.NewPCG(1, 2))
	for at := time.Now().AddDate(0, -3, 0); time.Since(at) > time.Hour; at = at.Add(7 * time.Hour) {
		var text strings.Builder
		for _, line := range []string{
			entities[rng.IntN(len(entities))].line,
			fmt.Sprintf(`disk\ io,host=a\,b\ c,n=%d read=%v,count=%di,full=%t`, rng.IntN(2), rng.NormFloat64()*1e-9, rng.Int64(), rng.IntN(2) == 0),
			fmt.Sprintf("weather sky=%q,note=\"two\nlines\",wind=3", []string{"blue", "grey", "red"}[rng.IntN(3)]),
		} {
			if line != "" {
				fmt.Fprintln(&text, line, at.UnixNano())
			}
		}
		postText(t, from+"/write?db=home", text.String())
		postText(t, live+"/write", text.String())
	}
	want := held(t, live)
	imported(t, want, "influx", "--from", from, "--database", "home")
	resumes(t, func(at int64, emit format.Emit, mark format.Mark) error {
		return influxdata.Server{URL: from + "/query", Database: "home"}.Read(t.Context(), at, emit, mark)
	})
	_, err := run(t, "import", "influx", "--from", from, "--database", "typo", "--url", live)
	wants(t, fmt.Sprint(err), "typo")

	influx.Stop(t)
	export := filepath.Join(dir, "export.gz")
	if code := proc.Start(t, programtest.Find(t, "influx_inspect"), "export", "-database", "home", "-datadir", dir+"/data", "-waldir", dir+"/wal", "-compress", "-out", export).Wait(t); code != 0 {
		t.Fatal("the export ends with", code)
	}
	imported(t, want, "influx", export)
	packed, _ := os.ReadFile(export)
	read := func(at int64, emit format.Emit, mark format.Mark) error {
		return influxdata.ReadExport(t.Context(), bytes.NewReader(packed), influxdata.Options{}, at, emit, mark)
	}
	resumes(t, read)
	packed = packed[:len(packed)/2]
	wants(t, fmt.Sprint(read(0, collect(new([]flow.Run)), nil)), "unexpected EOF")
}

// Samples at the edges of windows come along.
func TestImportOfVictoriaMetrics(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("127.0.0.1:", ports.Next(t))
	from := "http://" + address
	proc.Start(t, programtest.Find(t, "victoria-metrics"), "-httpListenAddr", address, "-storageDataPath", t.TempDir(), "-retentionPeriod", "100y").UntilOK(t, from+"/health")
	_, live, _ := startNode(t)
	var text strings.Builder
	for i := range 90 {
		fmt.Fprintf(&text, "level{tank=\"%d\"} %d.5 %d\n", i%2, i, fixture.Start+i/3*86400_000+i%3-1)
	}
	postText(t, live+"/api/v1/import/prometheus", text.String())
	postText(t, from+"/api/v1/import/prometheus", text.String())
	proc.Until(t, "VictoriaMetrics has all samples", func() error {
		postText(t, from+"/internal/force_flush", "")
		all, err := ask(t.Context(), http.MethodGet, from, "/api/v1/export/csv", url.Values{"match[]": {"level"}, "format": {"__value__"}}, nil)
		if bytes.Count(all, []byte(".5")) != 90 {
			return fmt.Errorf("%v: %s", err, all)
		}
		return nil
	})
	imported(t, held(t, live), "victoriametrics", "--from", from)
}

// A server acknowledges samples and loses them.
func TestImportIsChecked(t *testing.T) {
	t.Parallel()
	_, empty, _ := startNode(t)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/read" {
			http.Redirect(w, r, empty+r.URL.Path, http.StatusTemporaryRedirect)
		}
	}))
	defer s.Close()
	path := recorder(t, "CREATE TABLE size AS SELECT 2000", "testdata/house.sql")
	out, err := run(t, "import", "home-assistant", path, "--url", s.URL)
	wants(t, fmt.Sprint(out, err), "1000 are missing", "does not return them")
}
