package doctor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestExamine(t *testing.T) {
	const healthy = `{"node":"a","time":"2026-01-01T12:00:00Z","disk_free":50,"disk_size":100,"device_label":"device_id",
		"backup":{"backup":{"due":"2026-01-01T11:00:00Z"}},"gauges":{"process_open_fds":30,"process_max_fds":65536}}`
	for _, row := range []struct {
		change, want string // of the second node
		problem      bool
	}{
		{`{}`, "", false},
		{`{"time":"2026-01-01T11:58:00Z"}`, "clock differs from the one here by 2m0s", true},
		{`{"disk_free":4}`, "free, 4 %", true},
		{`{"disk_free":0,"disk_size":0,"gauges":null}`, "", false},
		{`{"gauges":{"process_open_fds":60000}}`, "uses 60000", true},
		{`{"quarantine":2}`, "2 damaged", true},
		{`{"version":"v2"}`, "runs v2", false},
		{`{"down":true}`, "gossip", true},
		{`{"down":true,"error":"refused","disk_free":0}`, "is down", true},
		{`{"unreachable":{"10.0.0.2:10000":"timeout"}}`, "allow 10000/tcp", true},
		{`{"open":["MQTT"]}`, "no login for MQTT", false},
		{`{"backup":null}`, "no backups", false},
		{`{"backup":null,"observer":true}`, "", false},
		{`{"backup":{"backup":{"due":"2026-01-01T00:00:00Z"}}}`, "12h0m0s late", true},
		{`{"backup":{"trial":{"error":"damaged"}}}`, "cannot restore", true},
		{`{"label_values":{"device_id":50000,"serial":50000}}`, "", false},
		{`{"label_values":{"device_id":50,"__name__":2000,"id":2000}}`, `"id" has 2000`, false},
		{`{"label_values":{"id":20000}}`, `"id" has 20000`, true},
	} {
		var nodes []Facts
		if json.Unmarshal([]byte("["+healthy+","+healthy+"]"), &nodes) != nil || json.Unmarshal([]byte(row.change), &nodes[1]) != nil {
			t.Fatal(row.change)
		}
		got := Examine(Checkup{Nodes: nodes, Now: nodes[0].Time})
		if len(got) != min(1, len(row.want)) || !strings.Contains(fmt.Sprint(got), row.want) || len(got) == 1 && got[0].Problem != row.problem {
			t.Errorf("%s: %+v", row.change, got)
		}
	}
}
