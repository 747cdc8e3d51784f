package aggregate

import (
	"slices"

	"github.com/minitrue/minitrue/chunk/group"
)

// appendRows appends a list with an object for each interval.
func (q *request) appendRows(b []byte, g *group.Group) []byte {
	b = append(b, `"rows":[`...)
	previous := map[string]float64{} // results by operation
	first := true
	for i := range g.Rows {
		r := q.row(g, i)
		if q.omits(&r) {
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = q.appendResult(append(b, q.opening(i)...), &r, previous)
		b = append(appendCount(b, r.Stats), '}')
	}
	return append(b, ']')
}

// opening returns the text of row i before its result. All groups share it.
func (q *request) opening(i int) []byte {
	if q.openings == nil {
		q.openings = make([][]byte, len(q.starts))
	}
	if q.openings[i] == nil {
		b := appendTime(append(make([]byte, 0, 64), `{"start_time":`...), q.starts[i])
		q.openings[i] = append(appendTime(append(b, `,"end_time":`...), q.end(i)), `,"result":`...)
	}
	return q.openings[i]
}

// end returns the end of an interval in ms. The interval does not include it.
func (q *request) end(i int) int64 {
	if i+1 < len(q.starts) {
		return q.starts[i+1]
	}
	return q.Maxt + 1
}

// omits reports whether an answer leaves out an interval.
func (q *request) omits(r *row) bool {
	return q.fill == fillNone && !slices.ContainsFunc(q.Operations, r.has)
}
