package aggregate

import (
	"bytes"
	"encoding/json"
	"io"
	"math"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/group"
)

// answer is the answer to a request.
type answer struct {
	request *request
	total   chunk.Stats
	groups  []group.Group // instead of the total, if the request is about more than one
	points  *points       // instead of both, for the operation raw
	took    time.Duration
	early   io.Writer // takes the text of groups when there is much of it
}

func (a *answer) append(b []byte) []byte {
	q := a.request
	b = appendText(append(b, `{"device_id":`...), q.Device)
	b = appendText(append(b, `,"metric_name":`...), q.Metric)
	if q.Selector != "" {
		b = appendText(append(b, `,"matchers":`...), q.Selector)
	}
	b = append(b, `,"operation":`...)
	if q.List {
		b = appendTexts(b, q.Operations)
	} else {
		b = appendText(b, q.Operations[0])
	}
	switch {
	case a.points != nil:
		b = a.points.append(b)
	case q.groupBy != nil:
		b = a.appendGroups(b)
	case len(a.groups) > 0:
		b = q.appendGroup(append(b, ','), &a.groups[0])
	case q.starts != nil:
		b = q.appendRows(append(b, ','), &group.Group{Rows: make([]chunk.Stats, len(q.starts))})
	default:
		b = q.appendOne(append(b, ','), &row{Stats: &a.total})
	}
	b = strconv.AppendInt(append(b, `,"duration_ns":`...), a.took.Nanoseconds(), 10)
	return append(b, "}\n"...)
}

func (a *answer) appendGroups(b []byte) []byte {
	b = append(b, `,"groups":[`...)
	for i := range a.groups {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendLabels(append(b, `{"labels":`...), a.groups[i].Labels)
		b = append(a.request.appendGroup(append(b, ','), &a.groups[i]), '}')
		if len(b) > 64<<10 {
			_, _ = a.early.Write(b) // on an error the client is gone
			b = b[:0]
		}
	}
	return append(b, ']')
}

func appendLabels(b []byte, ls labels.Labels) []byte {
	b = append(b, '{')
	first := true
	ls.Range(func(l labels.Label) {
		if !first {
			b = append(b, ',')
		}
		first = false
		b = appendText(append(appendText(b, l.Name), ':'), l.Value)
	})
	return append(b, '}')
}

func (q *request) appendGroup(b []byte, g *group.Group) []byte {
	if q.starts != nil {
		return q.appendRows(b, g)
	}
	one := q.row(g, 0)
	return q.appendOne(b, &one)
}

// appendOne appends the fields result, count, first_time and last_time.
func (q *request) appendOne(b []byte, r *row) []byte {
	return appendCount(q.appendResult(append(b, `"result":`...), r, nil), r.Stats)
}

// appendResult appends a number, or an object with the numbers of several operations. previous has
// the results of earlier intervals, and gets those of this one.
func (q *request) appendResult(b []byte, r *row, previous map[string]float64) []byte {
	if !q.List {
		return q.appendNumber(b, q.Operations[0], r, previous)
	}
	for i, o := range q.Operations {
		b = appendText(append(b, "{,"[min(i, 1)]), o)
		b = q.appendNumber(append(b, ':'), o, r, previous)
	}
	return append(b, '}')
}

func (q *request) appendNumber(b []byte, operation string, r *row, previous map[string]float64) []byte {
	if f, ok := q.number(operation, r, previous); ok {
		return appendNumber(b, f)
	}
	return append(b, "null"...)
}

// number returns the result of an operation, or the value that fills its gap.
func (q *request) number(operation string, r *row, previous map[string]float64) (f float64, ok bool) {
	if !r.has(operation) {
		f, ok = previous[operation]
		return f, ok || q.fill == fillZero
	}
	f = r.result(operation)
	if q.fill == fillPrevious {
		previous[operation] = f
	}
	return f, true
}

func appendCount(b []byte, s *chunk.Stats) []byte {
	b = strconv.AppendUint(append(b, `,"count":`...), s.Count(), 10)
	if s.Count() == 0 {
		return append(b, `,"first_time":null,"last_time":null`...)
	}
	b = appendTime(append(b, `,"first_time":`...), s.MinTime)
	return appendTime(append(b, `,"last_time":`...), s.MaxTime)
}

// appendTime appends a time in ms as Unix seconds.
func appendTime(b []byte, ms int64) []byte {
	if ms < 0 || ms >= 1e15 {
		return strconv.AppendFloat(b, float64(ms)/1000, 'f', -1, 64)
	}
	b = strconv.AppendInt(b, ms/1000, 10) // the digits of the float, several times as fast
	if ms %= 1000; ms > 0 {
		b = append(b, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
		b = bytes.TrimRight(b, "0")
	}
	return b
}

func appendTexts(b []byte, list []string) []byte {
	for i, o := range list {
		b = appendText(append(b, "[,"[min(i, 1)]), o)
	}
	return append(b, ']')
}

// appendNumber appends the shortest number that parses to the same bits. NaN and infinities become
// strings.
func appendNumber(b []byte, f float64) []byte {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return append(b, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(b, `"+Inf"`...)
	case math.IsInf(f, -1):
		return append(b, `"-Inf"`...)
	case abs != 0 && (abs < 1e-6 || abs >= 1e21):
		return strconv.AppendFloat(b, f, 'e', -1, 64)
	}
	return strconv.AppendFloat(b, f, 'f', -1, 64)
}

// appendText appends a string from a JSON decoder or from an error.
func appendText(b []byte, s string) []byte {
	q, err := json.Marshal(s)
	if err != nil {
		return append(b, `""`...) // cannot happen: strings can always be encoded
	}
	return append(b, q...)
}
