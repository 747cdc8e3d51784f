package aggregate

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/minitrue/minitrue/promql/jsonapi"
)

// request is a request that was checked.
type request struct {
	*jsonapi.Request
	groupBy  []string       // nil: one answer about all series
	interval interval       // zero: one answer about the whole range
	zone     *time.Location // nil means UTC
	fill     string         // "" means fillNull
	starts   []int64        // of the intervals, in ms
	file     string         // format of the answer: csv or parquet; "" means JSON
	limit    int            // points of a page; 0 means none was given

	openings [][]byte // see opening
}

// pageSize returns how many points an answer has.
func (q *request) pageSize() int {
	switch {
	case q.limit > 0:
		return q.limit
	case q.file != "":
		return maxPoints
	}
	return defaultPoints
}

// each stands for all labels in group_by.
const each = "*"

// read reads and checks the fields of a request. They are parameters of a GET, and the body of a
// POST. Relative times are relative to now.
func (h *Handler) read(w http.ResponseWriter, r *http.Request, now time.Time) (*request, *jsonapi.Error) {
	q := &request{}
	own := []jsonapi.Field{
		{Name: "group_by", List: true, Set: q.setGroupBy},
		{Name: "interval", Set: q.setInterval},
		{Name: "timezone", Set: q.setZone},
		{Name: "fill", Set: q.setFill},
		{Name: "format", Set: q.setFormat},
		{Name: "limit", Set: q.setLimit},
	}
	var e *jsonapi.Error
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		q.Request, e = jsonapi.Parse(r.URL.RawQuery, now, own...)
	case http.MethodPost:
		var body []byte
		if body, e = jsonapi.Read(w, r, maxBody); e == nil {
			q.Request, e = jsonapi.Decode(body, now, own...)
		}
	default:
		w.Header().Set("Allow", "GET, HEAD, POST")
		e = jsonapi.Errorf(http.StatusMethodNotAllowed, "", "the method %s is not allowed, use GET or POST", r.Method)
	}
	if e != nil {
		return nil, e
	}
	if e := q.checkOperations(); e != nil {
		return nil, e
	}
	if q.Metric == "" && q.Selector == "" {
		return nil, jsonapi.Errorf(http.StatusBadRequest, "metric_name", "metric_name is missing: name a metric, or give matchers")
	}
	q.ExcludeEnd = q.ExcludeEnd || q.interval != (interval{})
	if e := q.Select(h.o.DeviceLabel); e != nil {
		return nil, e
	}
	return q, q.divide()
}

// divide finds the intervals in the range.
func (q *request) divide() *jsonapi.Error {
	isRaw := q.Operations[0] == raw
	switch {
	case isRaw && (q.interval != interval{} || q.groupBy != nil && q.groupBy[0] != each):
		return jsonapi.Errorf(http.StatusBadRequest, "operation", "raw returns the samples of each series: leave out interval and group_by")
	case !isRaw && q.limit > 0:
		return jsonapi.Errorf(http.StatusBadRequest, "limit", "limit is about the operation raw: leave it out")
	case q.interval == (interval{}) && q.zone != nil && q.file != "csv":
		return jsonapi.Errorf(http.StatusBadRequest, "timezone", "timezone is about intervals and CSV: add an interval, or leave it out")
	case q.interval == (interval{}) && q.fill != "":
		return jsonapi.Errorf(http.StatusBadRequest, "fill", "fill is about intervals: add an interval, or leave it out")
	}
	if q.zone == nil {
		q.zone = time.UTC
	}
	switch {
	case q.interval == (interval{}):
		return nil
	case !q.Begins():
		return jsonapi.Errorf(http.StatusBadRequest, "start_time", "start_time is missing: say when the first interval is")
	}
	var err error
	if q.starts, err = q.interval.starts(q.Mint, q.Maxt, q.zone); err != nil {
		return &jsonapi.Error{Status: http.StatusBadRequest, Field: "interval", Err: err}
	}
	return nil
}

func (q *request) checkOperations() *jsonapi.Error {
	unknown := slices.IndexFunc(q.Operations, func(o string) bool { return !known(o) })
	switch {
	case len(q.Operations) == 0 || q.Operations[0] == "":
		return jsonapi.Errorf(http.StatusBadRequest, "operation", "operation is missing, use one of %s or a percentile such as p95", strings.Join(operations, ", "))
	case unknown >= 0:
		return jsonapi.Errorf(http.StatusBadRequest, "operation", "the operation %.64q is unknown, use one of %s or a percentile such as p95", q.Operations[unknown], strings.Join(operations, ", "))
	case len(q.Operations) > 1 && slices.Contains(q.Operations, raw):
		return jsonapi.Errorf(http.StatusBadRequest, "operation", "raw returns samples: ask for the other operations by another request")
	case twice(q.Operations):
		return jsonapi.Errorf(http.StatusBadRequest, "operation", "operation names one twice")
	}
	return nil
}

func twice(list []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(list)))) != len(list)
}

func (q *request) setGroupBy(value any) *jsonapi.Error {
	const name = "group_by"
	var e *jsonapi.Error
	if q.groupBy, e = jsonapi.Strings(name, value); e != nil {
		return e
	}
	switch {
	case len(q.groupBy) == 0 || slices.Contains(q.groupBy, ""):
		return jsonapi.Errorf(http.StatusBadRequest, name, `group_by must name labels, or be ["*"] for each series by itself`)
	case slices.Contains(q.groupBy, each) && len(q.groupBy) > 1:
		return jsonapi.Errorf(http.StatusBadRequest, name, `"*" in group_by stands for all labels: leave out the others`)
	case slices.Contains(q.groupBy, "metric_name"):
		return jsonapi.Errorf(http.StatusBadRequest, name, "the name of the metric is the label %s", model.MetricNameLabel)
	case twice(q.groupBy):
		return jsonapi.Errorf(http.StatusBadRequest, name, "group_by names a label twice")
	}
	return nil
}

func (q *request) setInterval(value any) *jsonapi.Error {
	text, _ := value.(string)
	var err error
	if q.interval, err = parseInterval(text); err != nil {
		return &jsonapi.Error{Status: http.StatusBadRequest, Field: "interval", Err: err}
	}
	return nil
}

func (q *request) setZone(value any) *jsonapi.Error {
	name, _ := value.(string)
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return jsonapi.Errorf(http.StatusBadRequest, "timezone", "timezone must be a name such as Europe/Berlin or UTC")
	}
	q.zone = zone
	return nil
}

// What the result of an interval without samples is.
const (
	fillNone     = "none" // the interval is left out
	fillNull     = "null"
	fillPrevious = "previous"
	fillZero     = "0"
)

func (q *request) setFill(value any) *jsonapi.Error {
	q.fill = fmt.Sprint(value)
	if !slices.Contains([]string{fillNone, fillNull, fillPrevious, fillZero}, q.fill) {
		return jsonapi.Errorf(http.StatusBadRequest, "fill", "fill must be none, null, previous or 0")
	}
	return nil
}

func (q *request) setFormat(value any) *jsonapi.Error {
	switch value {
	case "json":
	case "csv", "parquet":
		q.file = value.(string)
	default:
		return jsonapi.Errorf(http.StatusBadRequest, "format", "format must be json, csv or parquet")
	}
	return nil
}

func (q *request) setLimit(value any) *jsonapi.Error {
	n, err := strconv.Atoi(fmt.Sprint(value))
	if err != nil || n < 1 || n > maxPoints {
		return jsonapi.Errorf(http.StatusBadRequest, "limit", "limit must be a number from 1 to %d", maxPoints)
	}
	q.limit = n
	return nil
}
