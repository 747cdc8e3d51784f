package format

import (
	"bytes"
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk/series"
)

// Columns describes the columns of a CSV file. A column has its name from the header, or its number
// from 1 if there is no header. The zero value fits files of the CSV writer.
type Columns struct {
	Time       string         // "" means timestamp
	TimeFormat string         // s, ms, us, ns or rfc3339; "" means ms or rfc3339, see checkUnit
	Zone       *time.Location // for times without a zone; nil means UTC
	// With several columns, each is a metric with the column's name; none means value.
	Values []string
	Metric string // column with the metric name; "" means metric, if that column exists
	// Column with labels as a JSON object; "" means labels, if that column exists.
	Labels   string
	Each     map[string]string // column → label
	Fixed    map[string]string // labels for all samples; __name__ sets the metric
	Comma    rune              // 0 means to detect it from the first line
	Decimal  bool              // numbers have a decimal comma: 21,5
	NoHeader bool
}

// csvReader reads a CSV file.
type csvReader struct {
	c      Columns
	in     *csv.Reader
	g      *gather
	none   *NoNumbers
	times  timeReader
	time   int
	values []int
	metric int // -1: none
	labels int
	each   []column
	names  []string // names of the value columns
	key    []byte
}

type column struct {
	at   int
	name string
}

// guard returns an error for a row that is too long.
type guard struct {
	r    io.Reader
	left int
}

func (g *guard) Read(p []byte) (int, error) {
	if g.left <= 0 {
		return 0, fmt.Errorf("a row has more than %d bytes: is a quote missing?", MaxLine)
	}
	n, err := g.r.Read(p)
	g.left -= n
	return n, err
}

// ReadCSV reads CSV (RFC 4180). Positions are rows. After an error, everything before it has been
// emitted.
func ReadCSV(r io.Reader, c Columns, from int64, emit Emit, mark Mark, none *NoNumbers) error {
	text := plain(r)
	if c.Comma == 0 {
		c.Comma = delimiter(text)
	}
	gd := &guard{r: text, left: MaxLine}
	x := &csvReader{c: c, in: csv.NewReader(gd), g: newGather(from, emit, mark), none: none, times: timeReader{c.TimeFormat, Clock{Zone: c.Zone}}}
	x.in.ReuseRecord, x.in.Comma = true, c.Comma
	x.in.TrimLeadingSpace = c.Comma != '\t'
	for first := true; ; first = false {
		gd.left = MaxLine
		rec, err := x.in.Read()
		if errors.Is(err, io.EOF) {
			return x.g.end()
		}
		if err == nil && first {
			if err = x.columns(rec); err == nil && !c.NoHeader {
				continue
			}
		} else if errors.Is(err, csv.ErrFieldCount) && blank(rec) {
			continue
		}
		if err == nil {
			if err = x.row(rec); err != nil {
				err = fmt.Errorf("line %d: %w", x.line(), err)
			}
		}
		if err != nil {
			return x.g.stop(fmt.Errorf("read CSV: %w", err))
		}
	}
}

// line returns the number of the current line.
func (x *csvReader) line() int64 {
	line, _ := x.in.FieldPos(0)
	return int64(line)
}

// blank reports whether a row has only empty cells.
func blank(rec []string) bool {
	return !slices.ContainsFunc(rec, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}

// columns finds the columns by the first row.
func (x *csvReader) columns(first []string) (err error) {
	header := make([]string, len(first))
	for i, name := range first {
		header[i] = strings.Clone(strings.TrimSpace(name))
		if x.c.NoHeader {
			header[i] = strconv.Itoa(i + 1)
		}
	}
	find := func(name, usual string, must bool) int {
		want := name
		if want == "" {
			want = usual
		}
		i := slices.Index(header, want)
		if i < 0 {
			i = slices.IndexFunc(header, func(name string) bool { return strings.EqualFold(name, want) })
		}
		if i < 0 && (name != "" || must) {
			err = errors.Join(err, fmt.Errorf("there is no column %q among %q", want, header))
		}
		return i
	}
	x.time = find(x.c.Time, "timestamp", true)
	x.metric, x.labels = find(x.c.Metric, "metric", false), find(x.c.Labels, "labels", false)
	for _, v := range x.c.Values {
		x.values = append(x.values, find(v, "", true))
	}
	if len(x.values) == 0 {
		x.values = []int{find("", "value", true)}
	}
	for col, label := range x.c.Each {
		x.each = append(x.each, column{find(col, "", true), label})
	}
	if err != nil {
		return err
	}
	if len(x.values) > 1 || len(x.c.Values) == 1 && x.metric < 0 && x.labels < 0 && x.c.Fixed[model.MetricNameLabel] == "" {
		for _, i := range x.values {
			x.names = append(x.names, header[i])
		}
	}
	return nil
}

func (x *csvReader) row(rec []string) error {
	if skip, err := x.g.skip(); skip || err != nil {
		return err
	}
	if blank(rec) {
		return nil
	}
	if !strings.ContainsFunc(rec[x.time], unicode.IsDigit) {
		x.none.add("line", x.line(), rec[x.time]) // a total below a table, or "unknown"
		return nil
	}
	t, err := x.times.parse(rec[x.time])
	if err != nil {
		return err
	}
	for i, at := range x.values {
		v, ok, err := x.value(rec[at])
		if err != nil {
			return err
		}
		if !ok { // the sensor has not measured a value
			x.none.add("line", x.line(), rec[at])
			continue
		}
		x.key = append(binary.AppendUvarint(x.key[:0], uint64(i)), 0xff)
		for _, c := range append([]column{{at: x.metric}, {at: x.labels}}, x.each...) {
			if c.at >= 0 {
				x.key = append(append(x.key, rec[c.at]...), 0xff)
			}
		}
		key, ls, err := x.g.labels(x.key, func() (labels.Labels, error) { return x.series(rec, i) })
		if err != nil {
			return err
		}
		if err := x.g.add(key, ls, series.Sample{T: t, V: v}); err != nil {
			return err
		}
	}
	return nil
}

// value returns the number in a cell. ok is false if there is none.
func (x *csvReader) value(cell string) (v float64, ok bool, err error) {
	cell = strings.TrimSpace(cell)
	if whole, part, comma := strings.Cut(cell, ","); comma && digits(strings.TrimLeft(whole, "+-")) && digits(part) {
		if !x.c.Decimal {
			return 0, false, fmt.Errorf("%.40q: if the comma is a decimal point, add --decimal-comma", cell)
		}
		cell = whole + "." + part
	}
	switch cell { // PostgreSQL writes t and f
	case "t", "true", "True", "TRUE":
		return 1, true, nil
	case "f", "false", "False", "FALSE":
		return 0, true, nil
	}
	v, err = parseFloat(cell)
	return v, err == nil, nil
}

func digits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// series returns the labels for the ith value of a row. Labels from columns replace fixed ones.
func (x *csvReader) series(rec []string, i int) (labels.Labels, error) {
	all := map[string]string{}
	for name, v := range x.c.Fixed {
		all[name] = v
	}
	if x.labels >= 0 && rec[x.labels] != "" {
		d := json.NewDecoder(bytes.NewReader([]byte(rec[x.labels])))
		if err := d.Decode(&all); err != nil {
			return labels.EmptyLabels(), fmt.Errorf("labels %.100q: want a JSON object such as {\"site\":\"a\"}: %w", rec[x.labels], err)
		}
	}
	for _, c := range x.each {
		all[c.name] = strings.TrimSpace(rec[c.at])
	}
	if x.metric >= 0 && strings.TrimSpace(rec[x.metric]) != "" {
		all[model.MetricNameLabel] = strings.TrimSpace(rec[x.metric])
	}
	if x.names != nil {
		all[model.MetricNameLabel] = x.names[i]
	}
	if all[model.MetricNameLabel] == "" {
		return labels.EmptyLabels(), errors.New("the row has no metric name: name the column that holds it, or give one for all")
	}
	b := labels.NewScratchBuilder(len(all))
	for name, v := range all {
		if v != "" {
			b.Add(strings.Clone(name), strings.Clone(v))
		}
	}
	return build(&b)
}
