package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Files of common kinds are imported into a real node. Every number is stored, and the rest is
// reported.
func TestImportOfFilesThatPeopleHave(t *testing.T) {
	t.Parallel()
	_, url, _ := startNode(t)
	var want []string
	for i, row := range []struct {
		name, format, file string
		args               []string
		stored             string // times and values
		says               string // the report or the error
		fails              bool
	}{
		{name: "states among numbers", format: "csv", file: "\ufeff\"time\",\"value\"\r\n2026-01-01 13:00:00,20.5\r\n2026-01-01 13:01:00,unavailable\r\n2026-01-01 13:02:00,21\r\n",
			args: []string{"--time", "time"}, stored: "[{1767272400000 20.5} {1767272520000 21}]", says: `"unavailable" in line 3`},
		{name: "an error in the third row", format: "csv", file: "timestamp,value\n1767272400000,1\n1767272460000,2\n12:30,3\n1767272580000,4\n",
			stored: "[{1767272400000 1} {1767272460000 2}]", says: `line 4: time "12:30"`, fails: true},
		{name: "seconds", format: "csv", file: "timestamp,value\n1767272400,1\n", says: "add --time-format s", fails: true},
		{name: "nothing but states", format: "csv", file: "timestamp,value\n1767272400000,on\n", says: `there is no sample: 0 empty cells, and 1 cells or lines that hold no number: "on" in line 2`, fails: true},
		{name: "infinities of VictoriaMetrics", format: "jsonl", file: `{"metric":{"__name__":"NAME"},"values":[+Inf,1],"timestamps":[1767272400000,1767272460000]}`,
			stored: "[{1767272400000 +Inf} {1767272460000 1}]"},
		{name: "seconds in JSON", format: "jsonl", file: `{"metric":{"__name__":"NAME"},"values":[1],"timestamps":[1767272400]}`, stored: "[{1767272400 1}]", says: "newest sample is of 1970-01-21"},
		{name: "a text that is cut short", format: "openmetrics", file: "NAME 1 1767272400\nNAME 2 1767272460\n", stored: "[{1767272400000 1} {1767272460000 2}]", says: "without # EOF", fails: true},
		{name: "PostgreSQL", format: "csv", file: "time,value\n2026-01-01 14:00:00.123456+01,t\n2026-01-01 18:31:00+05:30,-Infinity\n2026-01-01 13:02:00+00,\n",
			args: []string{"--time", "time"}, stored: "[{1767272400123 1} {1767272460000 -Inf}]", says: "1 empty cells"},
		{name: "wrong lines", format: "influx", file: "NAME value=2\nNAME value=\nNAME value=1 1767272400000000000", stored: "[{1767272400000 1}]",
			says: "2 lines are wrong", fails: true},
	} {
		name := fmt.Sprintf("import_%d", i)
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(row.file, "NAME", name)), 0o600); err != nil {
			t.Fatal(err)
		}
		args := append([]string{"import", row.format, path, "--url", url}, row.args...)
		if row.format == "csv" {
			args = append(args, "--metric", name)
		}
		out, err := run(t, args...)
		if (err != nil) != row.fails || !strings.Contains(fmt.Sprint(out, err), row.says) {
			t.Errorf("%s: %v, %s", row.name, err, out)
		}
		if row.stored != "" {
			want = append(want, fmt.Sprintf("{__name__=%q}%s", name, row.stored))
		}
	}
	var got []string
	for _, r := range held(t, url) {
		got = append(got, r.Labels.String()+fmt.Sprint(r.Floats))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the node has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// An export is edited in a spreadsheet and imported again. Smaller values replace larger ones, and
// removed rows are deleted. Other series stay, even those that differ only in one more label.
func TestImportReplaces(t *testing.T) {
	t.Parallel()
	_, url, _ := startNode(t)
	path := filepath.Join(t.TempDir(), "samples.csv")
	load := func(text string, args ...string) (string, error) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return run(t, append([]string{"import", "csv", path, "--url", url, "--time-format", "s"}, args...)...)
	}
	const head = "metric,labels,timestamp,value\n"
	if out, err := load(head + `m,{},100,1
m,{},200,850
m,{},300,3
m,{},400,4
m,{},500,5
m,"{""room"":""a""}",200,7
`); err != nil {
		t.Fatal(err, out)
	}
	for range 2 {
		// 300 is removed, and the newest sample comes first.
		out, err := load(head+"m,{},400,NaN\nm,{},200,2.5\n", "--replace")
		if err != nil {
			t.Fatal(err)
		}
		wants(t, out, "2 samples of 1 series")
	}
	if _, err := load(head+"m,{},100,0\nm,{},12:30,0\n", "--replace"); err == nil || !strings.Contains(err.Error(), "nothing was replaced") {
		t.Errorf("a file with an error: %v", err)
	}
	got := map[string]string{}
	for _, r := range held(t, url) {
		for _, x := range r.Floats {
			got[r.Labels.String()] += fmt.Sprint(x)
		}
	}
	for series, want := range map[string]string{
		`{__name__="m"}`:           "{100000 1}{200000 2.5}{400000 NaN}{500000 5}",
		`{__name__="m", room="a"}`: "{200000 7}",
	} {
		if got[series] != want {
			t.Errorf("%s has %s, want %s", series, got[series], want)
		}
	}
}

// Each step covers the time up to the next one. So a long series has no gaps in which old samples
// remain.
func TestImportReplacesInSteps(t *testing.T) {
	t.Parallel()
	_, url, _ := startNode(t)
	var text strings.Builder
	for i := range replaceStep + 2 {
		fmt.Fprintf(&text, "%d,%d\n", 1_767_225_600_000+2*i, i)
	}
	path := filepath.Join(t.TempDir(), "samples.csv")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	// Between the last sample of a step and the first of the next.
	old := filepath.Join(t.TempDir(), "old.csv")
	if err := os.WriteFile(old, fmt.Appendf(nil, "%d,9\n", 1_767_225_600_000+2*replaceStep-1), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{old}, {path, "--replace"}} {
		args = append([]string{"import", "csv", "--no-header", "--time", "1", "--value", "2", "--metric", "m", "--url", url}, args...)
		if out, err := run(t, args...); err != nil {
			t.Fatal(err, out)
		}
	}
	n := 0
	for _, r := range held(t, url) {
		for _, s := range r.Floats {
			if s.T != int64(1_767_225_600_000+2*n) || s.V != float64(n) {
				t.Fatalf("sample %d is %v", n, s)
			}
			n++
		}
	}
	if n != replaceStep+2 {
		t.Errorf("%d samples", n)
	}
}
