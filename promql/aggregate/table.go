package aggregate

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/group"
)

// table is an answer for a file. It begins with a column for each label.
type table struct {
	names   []string // of labels
	columns []column
	rows    func(write func(cells []parquet.Value)) // the zero value is an empty cell
}

type column struct {
	name string
	kind kind
}

// kind is the type of a column.
type kind int

const (
	kindLabel kind = iota
	kindTime       // ms
	kindNumber
	kindCount
)

// file returns the answer as CSV or Parquet, and sets the headers for it.
func (a *answer) file(h http.Header) ([]byte, error) {
	var t table
	if a.points != nil {
		t.points(a.points)
	} else {
		t.results(a)
	}
	var buf bytes.Buffer
	var err error
	typ := "text/csv; charset=utf-8"
	if a.request.file == "csv" {
		err = t.writeCSV(&buf, a.request.zone)
	} else {
		typ, err = "application/vnd.apache.parquet", t.writeParquet(&buf)
	}
	if err != nil {
		return nil, fmt.Errorf("write the answer as %s: %w", a.request.file, err)
	}
	h.Set("Content-Type", typ)
	h.Set("Content-Disposition", `attachment; filename="query.`+a.request.file+`"`)
	return buf.Bytes(), nil
}

func (t *table) add(k kind, names ...string) {
	for _, name := range names {
		t.columns = append(t.columns, column{name, k})
	}
}

func (t *table) points(p *points) {
	t.name(len(p.series), func(i int) labels.Labels { return p.series[i].labels })
	t.add(kindTime, "time")
	t.add(kindNumber, "value")
	t.rows = func(write func([]parquet.Value)) {
		for _, s := range p.series {
			cells := t.labels(s.labels)
			for _, one := range s.points {
				write(append(cells, parquet.Int64Value(one.t), parquet.DoubleValue(one.v)))
			}
		}
	}
}

func (t *table) results(a *answer) {
	q, groups := a.request, a.groups
	switch {
	case len(groups) > 0 || q.groupBy != nil:
	case q.starts != nil:
		groups = []group.Group{{Rows: make([]chunk.Stats, len(q.starts))}}
	default:
		groups = []group.Group{{Rows: []chunk.Stats{a.total}}}
	}
	t.name(len(groups), func(i int) labels.Labels { return groups[i].Labels })
	if q.starts != nil {
		t.add(kindTime, "start_time", "end_time")
	}
	t.add(kindNumber, q.Operations...)
	t.add(kindCount, "count")
	t.add(kindTime, "first_time", "last_time")
	t.rows = func(write func([]parquet.Value)) {
		for i := range groups {
			cells, previous := t.labels(groups[i].Labels), map[string]float64{}
			for j := range groups[i].Rows {
				if r := q.row(&groups[i], j); !q.omits(&r) {
					write(q.appendCells(cells, j, &r, previous))
				}
			}
		}
	}
}

// appendCells appends the cells of row j that follow the labels.
func (q *request) appendCells(cells []parquet.Value, j int, r *row, previous map[string]float64) []parquet.Value {
	if q.starts != nil {
		cells = append(cells, parquet.Int64Value(q.starts[j]), parquet.Int64Value(q.end(j)))
	}
	for _, o := range q.Operations {
		var cell parquet.Value
		if f, ok := q.number(o, r, previous); ok {
			cell = parquet.DoubleValue(f)
		}
		cells = append(cells, cell)
	}
	var first, last parquet.Value
	if r.Count() > 0 {
		first, last = parquet.Int64Value(r.MinTime), parquet.Int64Value(r.MaxTime)
	}
	return append(cells, parquet.Int64Value(int64(r.Count())), first, last)
}

// name adds a column for each name in n sets of labels.
func (t *table) name(n int, set func(i int) labels.Labels) {
	names := map[string]bool{}
	for i := range n {
		set(i).Range(func(l labels.Label) { names[l.Name] = true })
	}
	t.names = slices.Sorted(maps.Keys(names))
	t.add(kindLabel, t.names...)
	if i := slices.Index(t.names, model.MetricNameLabel); i >= 0 && !names["metric_name"] {
		t.columns[i].name = "metric_name"
	}
}

// labels returns a cell for each label, with room for the rest of a row.
func (t *table) labels(ls labels.Labels) []parquet.Value {
	cells := make([]parquet.Value, len(t.names), len(t.columns))
	for i, name := range t.names {
		if value := ls.Get(name); value != "" {
			cells[i] = parquet.ByteArrayValue([]byte(value))
		}
	}
	return cells
}

// next returns what a file cannot say: where the next page begins. A page that nobody asked for is
// an error, because a file would look complete.
func (a *answer) next() (time string, err error) {
	switch {
	case a.points == nil || !a.points.more:
		return "", nil
	case a.request.file != "" && a.request.limit == 0:
		return "", fmt.Errorf("the range has more than %d samples: ask for less time, or set limit and go on at the time in the header Next-Time", maxPoints)
	}
	return string(appendTime(nil, a.points.next)), nil
}
