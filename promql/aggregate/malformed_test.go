package aggregate_test

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestMalformedRequests(t *testing.T) {
	h := handler(someData())
	const ok = `"metric_name":"m","operation":"avg"`
	for _, c := range []struct {
		name, body, field, text string
	}{
		{"nothing", ``, "", "at byte 0"},
		{"white space", "  \n", "", "too early"},
		{"not JSON", `hello`, "", "at byte 1"},
		{"an array", `[]`, "", "not a JSON object"},
		{"a string", `"metric_name"`, "", "not a JSON object"},
		{"null", `null`, "", "not a JSON object"},
		{"cut", `{"metric_name":"m`, "", "too early"},
		{"cut after a field", `{` + ok, "", "too early"},
		{"cut after a comma", `{` + ok + `,`, "", "too early"},
		{"a comma too much", `{` + ok + `,}`, "", "malformed JSON"},
		{"no comma", `{"metric_name":"m" "operation":"avg"}`, "", "malformed JSON at byte"},
		{"no colon", `{"metric_name" "m"}`, "", "malformed JSON"},
		{"wrong brace", `{` + ok + `]`, "", "malformed JSON"},
		{"single quotes", `{'metric_name':'m'}`, "", "malformed JSON"},
		{"a comment", `{/* */` + ok + `}`, "", "malformed JSON"},
		{"a number as key", `{1:2}`, "", "malformed JSON"},
		{"something after it", `{` + ok + `}x`, "", "something after the JSON object, at byte 37"},
		{"two objects", `{` + ok + `}{}`, "", "something after"},
		{"another brace", `{` + ok + `}}`, "", "something after"},
		{"invalid UTF-8", "{\"metric_name\":\"\xff\",\"operation\":\"avg\"}", "", "UTF-8"},
		{"a control character", "{\"metric_name\":\"a\nb\",\"operation\":\"avg\"}", "", "malformed JSON"},
		{"unknown field", `{` + ok + `,"device":"d1"}`, "device", "unknown"},
		{"wrong case", `{` + ok + `,"Device_ID":"d1"}`, "Device_ID", "unknown"},
		{"a long unknown field", `{"` + strings.Repeat("ü", 1000) + `":1}`, strings.Repeat("ü", 32), "unknown"},
		{"a field twice", `{` + ok + `,"operation":"sum"}`, "operation", "twice"},
		{"no operation", `{"metric_name":"m"}`, "operation", "avg, sum, min, max, count, first, last"},
		{"unknown operation", `{"metric_name":"m","operation":"median"}`, "operation", `"median" is unknown`},
		{"operation in capitals", `{"metric_name":"m","operation":"AVG"}`, "operation", "unknown"},
		{"operation is a number", `{"metric_name":"m","operation":1}`, "operation", "must be a string"},
		{"no operations", `{"metric_name":"m","operation":[]}`, "operation", "missing"},
		{"an unknown one of several", `{"metric_name":"m","operation":["avg","median"]}`, "operation", `"median" is unknown`},
		{"a number among operations", `{"metric_name":"m","operation":["avg",1]}`, "operation", "list of strings"},
		{"an operation twice", `{"metric_name":"m","operation":["avg","sum","avg"]}`, "operation", "twice"},
		{"no metric", `{"operation":"avg"}`, "metric_name", "missing"},
		{"a device without a metric", `{"device_id":"d1","operation":"avg"}`, "metric_name", "missing"},
		{"an empty metric", `{"metric_name":"","operation":"avg"}`, "metric_name", "missing"},
		{"metric is an array", `{"metric_name":["m"],"operation":"avg"}`, "metric_name", "must be a string"},
		{"device is a number", `{"device_id":7,` + ok + `}`, "device_id", "must be a string"},
		{"device is true", `{"device_id":true,` + ok + `}`, "device_id", "must be a string"},
		{"exclude_end is a number", `{` + ok + `,"exclude_end":1}`, "exclude_end", "true or false"},
		{"nothing between", `{` + ok + `,"start_time":5,"end_time":5,"exclude_end":true}`, "exclude_end", "nothing between"},
		{"start is true", `{` + ok + `,"start_time":true}`, "start_time", "Unix seconds"},
		{"start is an object", `{` + ok + `,"start_time":{}}`, "start_time", "Unix seconds"},
		{"start is a word", `{` + ok + `,"start_time":"yesterday"}`, "start_time", "Unix seconds"},
		{"start is a number in quotes", `{` + ok + `,"start_time":"1700000000"}`, "start_time", "Unix seconds"},
		{"start is empty", `{` + ok + `,"start_time":""}`, "start_time", "Unix seconds"},
		{"now without a sign", `{` + ok + `,"start_time":"now1h"}`, "start_time", "Unix seconds"},
		{"now and nothing", `{` + ok + `,"start_time":"now-"}`, "start_time", "Unix seconds"},
		{"now and a wrong unit", `{` + ok + `,"end_time":"now-5x"}`, "end_time", "Unix seconds"},
		{"now and a letter", `{` + ok + `,"end_time":"nowü1h"}`, "end_time", "Unix seconds"},
		{"now and too much", `{` + ok + `,"end_time":"now-99999999y"}`, "end_time", "Unix seconds"},
		{"milliseconds", `{` + ok + `,"start_time":1700000000000}`, "start_time", "the unit is seconds"},
		{"beyond floats", `{` + ok + `,"start_time":1e999}`, "start_time", "out of range"},
		{"far in the past", `{` + ok + `,"start_time":-1e300}`, "start_time", "out of range"},
		{"hexadecimal", `{` + ok + `,"start_time":0x10}`, "", "malformed JSON"},
		{"NaN", `{` + ok + `,"start_time":NaN}`, "", "malformed JSON"},
		{"start after end", `{` + ok + `,"start_time":2,"end_time":1}`, "start_time", "1970-01-01T00:00:02Z is after end_time 1970-01-01T00:00:01Z"},
		{"start after now", `{` + ok + `,"start_time":"now+1s"}`, "start_time", "after end_time"},
		{"matchers are an array", `{"matchers":["a"],"operation":"avg"}`, "matchers", "must be a string"},
		{"matchers are cut", `{"matchers":"a{","operation":"avg"}`, "matchers", "not a PromQL selector"},
		{"matchers are a query", `{"matchers":"rate(a[5m])","operation":"avg"}`, "matchers", "not a PromQL selector"},
		{"matchers match all", `{"matchers":"{}","operation":"avg"}`, "matchers", "match everything"},
		{"matchers match the empty string", `{"matchers":"{a=~\".*\"}","operation":"avg"}`, "matchers", "match everything"},
		{"a bad regular expression", `{"matchers":"{a=~\"(\"}","operation":"avg"}`, "matchers", "missing closing"},
		{"a giant regular expression", `{"matchers":"{a=~\"` + strings.Repeat("(a|b)?", 40_000) + `\"}","operation":"avg"}`, "matchers", "too complex"},
		{"giant matchers", `{"matchers":"{a=~\"` + strings.Repeat("a", 1_000_000) + `\"}","operation":"avg"}`, "matchers", "at most"},
		{"no groups", `{` + ok + `,"group_by":[]}`, "group_by", `must name labels, or be ["*"]`},
		{"an empty label", `{` + ok + `,"group_by":["a",""]}`, "group_by", "must name labels"},
		{"a number as a label", `{` + ok + `,"group_by":[1]}`, "group_by", "list of strings"},
		{"all labels and one", `{` + ok + `,"group_by":["a","*"]}`, "group_by", "leave out the others"},
		{"a label twice", `{` + ok + `,"group_by":["a","b","a"]}`, "group_by", "twice"},
		{"the name of a field", `{` + ok + `,"group_by":["metric_name"]}`, "group_by", "is the label __name__"},
		{"an unknown interval", `{` + ok + `,"start_time":1,"interval":"7m"}`, "interval", "such as 15m"},
		{"an interval in seconds", `{` + ok + `,"start_time":1,"interval":60}`, "interval", "such as 15m"},
		{"too many intervals", `{` + ok + `,"start_time":1,"interval":"1s"}`, "interval", "more than 11000"},
		{"an interval without a start", `{` + ok + `,"interval":"1h"}`, "start_time", "missing"},
		{"no time in an interval", `{` + ok + `,"interval":"1h","start_time":5,"end_time":5}`, "exclude_end", "nothing between"},
		{"an unknown zone", `{` + ok + `,"timezone":"Europe/Bonn"}`, "timezone", "such as Europe/Berlin"},
		{"the zone of the node", `{` + ok + `,"timezone":"Local"}`, "timezone", "such as Europe/Berlin"},
		{"a zone without an interval", `{` + ok + `,"timezone":"Europe/Berlin"}`, "timezone", "interval"},
		{"a filling without an interval", `{` + ok + `,"fill":"none"}`, "fill", "interval"},
		{"an unknown filling", `{` + ok + `,"fill":"linear"}`, "fill", "none, null, previous or 0"},
		{"an unknown format", `{` + ok + `,"format":"xml"}`, "format", "json, csv or parquet"},
		{"a limit for a number", `{` + ok + `,"limit":5}`, "limit", "operation raw"},
		{"no points", `{"metric_name":"m","operation":"raw","limit":0}`, "limit", "from 1 to 1000000"},
		{"half a point", `{"metric_name":"m","operation":"raw","limit":0.5}`, "limit", "from 1 to 1000000"},
		{"points and a number", `{"metric_name":"m","operation":["raw","avg"]}`, "operation", "another request"},
		{"points by day", `{"metric_name":"m","operation":"raw","start_time":1,"interval":"1d"}`, "operation", "leave out interval"},
		{"points of groups", `{"metric_name":"m","operation":"raw","group_by":"a"}`, "operation", "leave out interval and group_by"},
		{"deep", `{` + ok + `,"start_time":` + strings.Repeat("[", 500_000), "", "malformed JSON"},
		{"deep and whole", `{` + ok + `,"start_time":` + strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000) + `}`, "", "malformed JSON"},
		{"deep objects", strings.Repeat(`{"a":`, 100_000), "a", "unknown"},
		{"many fields", `{` + strings.Repeat(`"x":1,`, 100_000), "x", "unknown"},
	} {
		w := post(h, c.body)
		var got struct{ Error, Field string }
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
			t.Errorf("%s: %d %s", c.name, w.Code, w.Body)
			continue
		}
		if w.Code != 400 || got.Field != c.field || !strings.Contains(got.Error, c.text) || w.Body.Len() > 2000 {
			t.Errorf("%s: got %d %.500s, want field %q and text %q", c.name, w.Code, w.Body, c.field, c.text)
		}
	}
}

// Any body gets an answer in JSON, with status 200 or 400. Only valid JSON gets a 200.
func FuzzBody(f *testing.F) {
	f.Add(`{"device_id":"d1","metric_name":"temperature","operation":"avg","start_time":1700000000,"end_time":0}`)
	f.Add(`{"matchers":"temperature{device_id=~\"d1|d2\"}","operation":"count","start_time":"now-1h","end_time":"2023-11-14T22:13:21Z"}`)
	f.Add(`{"metric_name":"m","operation":"avg",}`)
	f.Add(`{"start_time":-1e-7,"end_time":null}`)
	f.Add(`[{}]`)
	h := handler(someData())
	f.Fuzz(func(t *testing.T, body string) {
		w := post(h, body)
		if !json.Valid(w.Body.Bytes()) {
			t.Fatalf("%q: %s", body, w.Body)
		}
		switch w.Code {
		case 200:
			if !json.Valid([]byte(body)) {
				t.Errorf("%q is no JSON, and was answered by %s", body, w.Body)
			}
		case 400, 413:
		default:
			t.Errorf("%q: %d %s", body, w.Code, w.Body)
		}
	})
}
