package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/cmd/internal/endpoint"
	"github.com/minitrue/minitrue/cmd/internal/fetch"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/cmd/internal/progress"
	"github.com/minitrue/minitrue/cmd/internal/send"
	"github.com/minitrue/minitrue/cmd/internal/table"
	"github.com/minitrue/minitrue/cmd/internal/transfer"
)

const importHelp = `

It writes by remote_write to --url, which may be any server that speaks it: 2.0 if the server does, else 1.0. What the server cannot take
at the moment is sent again, after as long as it asks for. Samples that it refuses are counted, told with the first reasons, and
are exit code 1; the others are stored. Sending samples again is harmless, so after an interruption the same command ends the work; with --state FILE
it goes on from where it was. An error in the data ends the import, and what came before it is stored.
At the end, 1,000 random samples are read back and compared.

Of two values at one time the server keeps the larger. With --replace the imported values take the place of the stored ones instead, also
where they are smaller: in each series, between its first and its last imported sample, nothing else is left. The server must be
MiniTrue, and the temporary folder needs room for the samples.`

// target is the destination of an import.
type target struct {
	url     string
	state   string
	asJSON  bool
	replace bool
	o       send.Options
	none    format.NoNumbers  // parts of a file without a sample
	checked *transfer.Checked // nil if the import has failed
	newest  int64             // newest time of a sample in a file, ms
}

func (t *target) add(c *cobra.Command) {
	c.Flags().StringVar(&t.url, "url", "http://127.0.0.1:8080", "the server to write to; without a path it is /api/v1/write")
	c.Flags().StringVar(&t.state, "state", "", "a file that remembers how far the import came")
	c.Flags().StringVar((*string)(&t.o.Protocol), "protocol", "", "1.0 or 2.0; without it what the server speaks")
	c.Flags().IntVar(&t.o.Lanes, "connections", 4, "requests at a time")
	c.Flags().IntVar(&t.o.Batch, "batch", 5000, "samples a request")
	c.Flags().DurationVar(&t.o.Patience, "patience", 10*time.Minute, "how long to wait for a server that takes nothing")
	c.Flags().BoolVar(&t.asJSON, "json", false, "print the report as JSON")
	c.Flags().BoolVar(&t.replace, "replace", false, "put what is imported in the place of what is stored")
	c.MarkFlagsMutuallyExclusive("replace", "state")
}

// load sends the samples of a source and prints the report.
func (t *target) load(c *cobra.Command, src flow.Source) error {
	if t.replace {
		return errors.Join(t.replaceAll(c, src), t.badLines())
	}
	url, err := endpoint.URL(t.url, "/api/v1/write")
	if err != nil {
		return err
	}
	if t.o.Lanes < 1 || t.o.Batch < 1 {
		return errors.New("--connections and --batch are at least 1")
	}
	t.o.URL = url
	t.o.Meter = progress.Items(c.ErrOrStderr(), "import", "samples")
	t.o.Log = func(s string) { fmt.Fprintln(c.ErrOrStderr(), "trying again:", s) }
	s, err := send.New(c.Context(), t.o)
	if err != nil {
		return err
	}
	begin, checker := time.Now(), &transfer.Checker{Sink: s}
	err = t.o.Meter.While(func() error { return transfer.Run(c.Context(), src, checker, transfer.Options{State: t.state}) })
	if closed := s.Close(); err == nil {
		err = closed
	}
	if err == nil {
		read := fetch.Server{Read: url[:strings.LastIndex(url, "/")] + "/read", Client: &http.Client{Transport: login.Transport{}}}
		t.checked = new(checker.Check(c.Context(), read))
	}
	r := s.Report()
	if err := errors.Join(err, t.print(c.OutOrStdout(), r, time.Since(begin))); err != nil {
		return err
	}
	if r.Samples+r.Histograms+r.Refused == 0 && t.none.Any() {
		return fmt.Errorf("import: there is no sample: %s", &t.none)
	}
	if r.Refused > 0 {
		return fmt.Errorf("import: %s refused %d samples, histograms and exemplars", url, r.Refused)
	}
	if t.checked.Missing > 0 {
		return errors.New("import: the server has accepted samples and does not return them: is its retention too short?")
	}
	return t.badLines()
}

func (t *target) badLines() error {
	if t.none.Bad == 0 {
		return nil
	}
	return fmt.Errorf("import: %d lines are wrong, and the rest is stored; the first is %s", t.none.Bad, t.none.FirstBad)
}

// replaceAll replaces the samples of the server by those of a source, and prints the report.
func (t *target) replaceAll(c *cobra.Command, src flow.Source) error {
	r := &replacer{url: t.url, patience: t.o.Patience, log: c.ErrOrStderr(), meter: progress.Items(c.ErrOrStderr(), "replace", "samples")}
	if err := r.meter.While(func() error { return r.run(c.Context(), src) }); err != nil {
		return err
	}
	if r.Samples == 0 {
		return fmt.Errorf("import: there is no sample: %s", &t.none)
	}
	if t.asJSON {
		return table.JSON(c.OutOrStdout(), r)
	}
	x := table.New(c.OutOrStdout())
	x.Row("replaced", "%d samples of %d series", r.Samples, r.Series)
	if t.none.Any() {
		x.Row("no numbers", "%s", &t.none)
	}
	if r.exemplars > 0 {
		x.Row("left out", "%d exemplars", r.exemplars)
	}
	return x.Flush()
}

func (t *target) print(w io.Writer, r send.Report, took time.Duration) error {
	if t.asJSON {
		return table.JSON(w, struct {
			send.Report
			NoNumbers format.NoNumbers  `json:"no_numbers"`
			Checked   *transfer.Checked `json:"checked,omitempty"`
		}{r, t.none, t.checked})
	}
	x := table.New(w)
	x.Row("sent", "%d samples, %d native histograms, %d exemplars in %d requests, %d retries", r.Samples, r.Histograms, r.Exemplars, r.Requests, r.Retries)
	x.Row("took", "%s, %.0f a second, remote_write %s", took.Round(time.Millisecond), float64(r.Samples+r.Histograms)/took.Seconds(), r.Protocol)
	if t.checked != nil {
		x.Row("checked", "%s", t.checked)
	}
	if t.none.Any() {
		x.Row("no numbers", "%s", &t.none)
	}
	if t.newest > 0 && t.newest < time.Date(1973, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() {
		x.Row("times", "the newest sample is of %s: if that is wrong, the times of the file are in another unit", time.UnixMilli(t.newest).UTC().Format(time.DateOnly))
	}
	if r.Refused > 0 {
		x.Row("refused", "%d", r.Refused)
	}
	for _, why := range r.Reasons {
		x.Row("", "%s", why)
	}
	return x.Flush()
}

func newImport() *cobra.Command {
	return group("import", "Write what others hold to a server",
		newImportInflux(), newImportHomeAssistant(), newImportVictoria(),
		newImportPrometheus(), newImportRemoteRead(), newImportCSV(), newImportFile("openmetrics"), newImportFile("jsonl"), newImportFile("parquet"))
}

// fileName returns a name that changes with the content of a file.
func fileName(kind string, f *os.File) string {
	fi, err := f.Stat()
	if err != nil || !fi.Mode().IsRegular() {
		return ""
	}
	abs, err := filepath.Abs(f.Name())
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s %s of %d bytes, %s", kind, abs, fi.Size(), fi.ModTime().UTC().Format(time.RFC3339Nano))
}
