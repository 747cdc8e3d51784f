package openapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store"
	"github.com/minitrue/minitrue/promql/aggregate"
	"github.com/minitrue/minitrue/promql/edit"
	"github.com/minitrue/minitrue/promql/openapi"
)

// single is a store that corrects samples as a node without others does.
type single struct{ *store.Store }

func (s single) Correct(ctx context.Context, mint, maxt int64, b *series.Batch, ms ...*labels.Matcher) (int, error) {
	return s.Store.Correct(ctx, fmt.Sprint(mint, maxt), mint, maxt, b, ms...)
}

// api is the described paths, with a sample of two sensors.
func api(t *testing.T) *http.ServeMux {
	t.Helper()
	now := time.Unix(1_700_000_100, 0)
	s, err := store.Open(t.TempDir(), store.Options{Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	b := &series.Batch{}
	for i, device := range []string{"a", "b"} {
		key := series.AppendKey(nil, labels.FromStrings("__name__", "m", "device_id", device))
		b.Series = append(b.Series, series.Entry{Key: key, First: i, Count: 1})
		b.Samples = append(b.Samples, series.Sample{T: 1_700_000_000_500, V: float64(i)})
	}
	if err := s.Append(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	mux, o := http.NewServeMux(), edit.Options{Now: func() time.Time { return now }}
	mux.Handle("/query", aggregate.NewHandler(s, aggregate.Options{Now: o.Now}))
	mux.Handle("/delete", edit.NewDeleteHandler(s, o))
	mux.Handle("/correct", edit.NewCorrectHandler(single{s}, o))
	mux.Handle("/api/v1/openapi.json", openapi.Handler())
	return mux
}

func ask(t *testing.T, h http.Handler, method, path, body string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w.Code, w.Body.String()
}

// schemas compiles the schemas of the served description.
func schemas(t *testing.T, h http.Handler) func(name string) *jsonschema.Schema {
	t.Helper()
	_, text := ask(t, h, "GET", "/api/v1/openapi.json", "")
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	return func(name string) *jsonschema.Schema {
		s, err := c.Compile("openapi.json#/components/schemas/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
}

func validate(s *jsonschema.Schema, text string) error {
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return err
	}
	return s.Validate(v)
}

// Each value of a field is accepted by the handler if and only if the description allows it. All
// answers are as described.
func TestFields(t *testing.T) {
	h := api(t)
	schema := schemas(t, h)
	values := map[string][]string{
		"metric_name": {`"m"`, `5`, `["m"]`}, "device_id": {`"a"`, `""`, `null`, `true`}, "matchers": {`"m"`, `null`, `1`},
		"operation": {`"avg"`, `"sum"`, `"min"`, `"max"`, `"count"`, `"first"`, `"last"`, `"range"`, `"increase"`, `"rate"`, `"time_avg"`, `"stddev"`, `"raw"`, `"p95"`, `"p99.9"`, `"p0"`, `"p100"`,
			`["avg","p5"]`, `["avg","avg"]`, `[]`, `"median"`, `"p101"`, `"p"`, `"p-1"`, `"p.5"`, `"p5."`, `"p0095"`, `null`, `7`},
		"start_time": {`1`, `0`, `null`, `1.5`, `"now-1h"`, `"now"`, `"now-1h30m"`, `"2023-01-01T00:00:00Z"`, `"yesterday"`, `true`, `1700000000000`, `"1"`, `""`},
		"end_time":   {`"now+1d"`, `"now*2"`}, "exclude_end": {`true`, `false`, `null`, `1`, `"true"`},
		"group_by": {`["*"]`, `["device_id","x"]`, `"device_id"`, `null`, `[]`, `[""]`, `["a","a"]`, `"metric_name"`, `[3]`},
		"interval": {`"15m"`, `"6h"`, `"1d"`, `"1w"`, `"1mo"`, `"3mo"`, `"1y"`, `null`, `"2d"`, `"5mo"`, `"1M"`, `60`, `""`},
		"timezone": {`"Europe/Berlin"`, `"UTC"`, `null`, `""`, `1`}, "fill": {`"none"`, `"null"`, `"previous"`, `"0"`, `0`, `null`, `"linear"`, `1`},
		"format": {`"json"`, `"csv"`, `"parquet"`, `null`, `"xml"`, `1`}, "limit": {`1`, `1000000`, `null`, `0`, `1000001`, `1.5`, `"x"`}, "unknown": {`1`},
	}
	for field, all := range values {
		for _, value := range all {
			fields := map[string]json.RawMessage{"metric_name": json.RawMessage(`"m"`), "operation": json.RawMessage(`"last"`)}
			switch field {
			case "timezone", "fill":
				fields["interval"], fields["start_time"] = json.RawMessage(`"1d"`), json.RawMessage(`1699990000`)
			case "interval":
				fields["start_time"] = json.RawMessage(`1699990000`)
			case "limit":
				fields["operation"] = json.RawMessage(`"raw"`)
			}
			fields[field] = json.RawMessage(value)
			body, _ := json.Marshal(fields)
			status, answer := ask(t, h, "POST", "/query", string(body))
			if err := validate(schema("Query"), string(body)); (err == nil) != (status == 200) {
				t.Errorf("%s: %d %s, but the description says %v", body, status, answer, err)
			}
			name := map[bool]string{true: "Answer", false: "Error"}[status == 200]
			if err := validate(schema(name), answer); err != nil && value != `"csv"` && value != `"parquet"` {
				t.Errorf("%s: the answer %s is no %s: %v", body, answer, name, err)
			}
		}
	}
}

func TestOtherPaths(t *testing.T) {
	h := api(t)
	schema := schemas(t, h)
	for _, c := range []struct{ path, request, answer, body string }{
		{"/correct", "Correction", "Corrected", `{"metric_name":"m","device_id":"a","values":[[1700000000.5,3]]}`},
		{"/correct", "Correction", "Corrected", `{"series":{"__name__":"m","device_id":"a"},"start_time":1699999999,"end_time":1700000010,"values":[[1700000000,3],[1700000001,"NaN"]]}`},
		{"/correct", "Correction", "Error", `{"metric_name":"m","device_id":"a"}`},
		{"/correct", "Correction", "Error", `{"metric_name":"m","device_id":"a","start_time":1,"values":[[1,2]]}`},
		{"/delete", "Selection", "Deleted", `{"metric_name":"m","start_time":"now-1h"}`},
		{"/delete", "Selection", "Error", `{"metric_name":"m","operation":"avg"}`},
		{"/delete", "Selection", "Error", `{}`},
	} {
		status, answer := ask(t, h, "POST", c.path, c.body)
		if err := validate(schema(c.answer), answer); err != nil {
			t.Errorf("%s %s: %d %s: %v", c.path, c.body, status, answer, err)
		}
		if err := validate(schema(c.request), c.body); (err == nil) != (status == 200) {
			t.Errorf("%s %s: %d %s, but the description says %v", c.path, c.body, status, answer, err)
		}
	}
}

// A GET has the fields of a POST, and the paths answer the methods that are described.
func TestPaths(t *testing.T) {
	h := api(t)
	var doc struct {
		Paths      map[string]map[string]struct{ Parameters []struct{ Name string } }
		Components struct {
			Schemas struct {
				Query struct{ Properties map[string]any }
			}
		}
	}
	server := httptest.NewServer(h)
	defer server.Close()
	resp, err := http.Get(server.URL + "/api/v1/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); json.Unmarshal(text, &doc) != nil || len(doc.Paths) != 3 {
		t.Fatalf("%s", text)
	}
	var names []string
	for _, p := range doc.Paths["/query"]["get"].Parameters {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	if want := slices.Sorted(maps.Keys(doc.Components.Schemas.Query.Properties)); !slices.Equal(names, want) {
		t.Errorf("the parameters are %v, and the fields %v", names, want)
	}
	for path, methods := range doc.Paths {
		for _, method := range []string{"get", "post", "put", "delete"} {
			_, described := methods[method]
			if status, answer := ask(t, h, strings.ToUpper(method), path, ""); (status != 405) != described {
				t.Errorf("%s %s: %d %s", method, path, status, answer)
			}
		}
	}
}
