package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/hassdata"
)

// entities has states as Home Assistant stores them, and the lines that it sends for them live.
var entities = []struct{ id, state, attributes, line string }{
	{"sensor.hall", "44.5", `{"unit_of_measurement":"%","device_class":"humidity","friendly_name":"Hall 2"}`,
		`%,domain=sensor,entity_id=hall device_class_str="humidity",friendly_name=2,friendly_name_str="Hall 2",value=44.5`},
	{"sensor.hall", "unavailable", `{}`, ""},
	{"sensor.hall", "-1e-3", `{"unit_of_measurement":"%","device_class":"humidity","friendly_name":"Hall 2"}`,
		`%,domain=sensor,entity_id=hall device_class_str="humidity",friendly_name=2,friendly_name_str="Hall 2",value=-0.001`},
	{"sensor.meter", "7", `{"unit_of_measurement":"kWh","last_period":"3.5"}`, `kWh,domain=sensor,entity_id=meter last_period=3.5,value=7`},
	{"binary_sensor.front", "on", `{"device_class":"door"}`, `binary_sensor.front,domain=binary_sensor,entity_id=front device_class_str="door",state="on",value=1`},
	{"climate.hall", "heat", `{"temperature":22,"hvac_modes":["heat"],"preset_mode":"eco"}`,
		`climate.hall,domain=climate,entity_id=hall hvac_modes_str="['heat']",preset_mode_str="eco",state="heat",temperature=22`},
	{"climate.hall", "off", `{"temperature":null,"preset_mode":null}`, `climate.hall,domain=climate,entity_id=hall preset_mode_str="None",state="off",temperature_str="None",value=0`},
	{"climate.hall", "cool", `{}`, `climate.hall,domain=climate,entity_id=hall state="cool"`},
	{"person.ann", "home", `{"editable":true}`, `person.ann,domain=person,entity_id=ann editable=1,state="home",value=1`},
	{"person.ann", `The "Mill", upstairs`, `{}`, `person.ann,domain=person,entity_id=ann state="The \"Mill\", upstairs"`},
}

// recorder makes a database of Home Assistant, and runs statements in it. A statement may be the
// name of a file.
func recorder(t testing.TB, statements ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "home assistant #2.db")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, s := range append([]string{"PRAGMA synchronous=off; PRAGMA cache_size=-200000", "testdata/recorder.sql"}, append(statements, "PRAGMA journal_mode=wal")...) {
		if text, err := os.ReadFile(s); err == nil {
			s = string(text)
		}
		if _, err := db.Exec(s); err != nil {
			t.Fatalf("%v: %s", err, s)
		}
	}
	return path
}

func postText(t *testing.T, url, body string) {
	t.Helper()
	resp, err := http.Post(url, "text/plain", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode/100 != 2 {
		t.Fatalf("%s: %s", url, text)
	}
}

// imported runs an import into a new node, and compares the node's data.
func imported(t *testing.T, want []flow.Run, args ...string) {
	t.Helper()
	_, url, _ := startNode(t)
	wants(t, must(t, append([]string{"import", "--url", url}, args...)...), "all are equal")
	if diff := fixture.Diff(want, held(t, url)); diff != "" || len(want) == 0 {
		t.Errorf("%s: %s", args, diff)
	}
}

// The database gives a node the same data as the live integration. Statistics come before it.
func TestImportOfHomeAssistant(t *testing.T) {
	t.Parallel()
	_, live, _ := startNode(t)
	rows := []string{`INSERT INTO statistics_meta VALUES (1, 'sensor.hall', '%'), (2, 'sensor.meter', 'kWh'), (3, 'tibber:house', 'kWh');
		INSERT INTO statistics VALUES (1, 1, 1767218400, 40, 39, 41, NULL, NULL), (2, 1, 1767225600, 44, 43, NULL, NULL, NULL),
			(3, 2, 1767218400, NULL, NULL, NULL, 6, 106), (4, 3, 1767218400, NULL, NULL, NULL, NULL, 9)`}
	postText(t, live+"/api/v1/import/prometheus", strings.NewReplacer(
		"HALL", `{device_id="hall",domain="sensor",entity_id="hall",unit="%"}`, "METER", `{device_id="meter",domain="sensor",entity_id="meter",unit="kWh"}`).Replace(`
humidityHALL 40 1767220200000
humidity:min_1hHALL 39 1767220200000
humidity:max_1hHALL 41 1767220200000
humidity:min_1hHALL 43 1767227400000
energyMETER 6 1767222000000
energy:sumMETER 106 1767222000000
energy:sum{device_id="tibber_house",domain="sensor",entity_id="tibber_house",unit="kWh"} 9 1767222000000
`))
	for i, e := range entities {
		rows = append(rows, fmt.Sprintf(`INSERT OR IGNORE INTO states_meta VALUES (NULL, '%[1]s'); INSERT INTO state_attributes VALUES (NULL, 0, '%[3]s');
			INSERT INTO states (metadata_id, state, attributes_id, last_updated_ts) SELECT metadata_id, '%[2]s', attributes_id, %[4]d.1235
			FROM states_meta, state_attributes WHERE entity_id = '%[1]s' AND shared_attrs = '%[3]s' LIMIT 1`, e.id, e.state, e.attributes, 1767225600+i))
		if e.line != "" {
			postText(t, live+"/write", fmt.Sprintf("%s %d123500000", e.line, 1767225600+i))
		}
	}
	imported(t, held(t, live), "home-assistant", recorder(t, rows...))
	for _, wrong := range []string{recorder(t, "DROP TABLE states_meta"), "testdata/recorder.sql"} {
		_, err := run(t, "import", "home-assistant", wrong, "--url", live)
		wants(t, fmt.Sprint(err), "Home Assistant 2023.4 or later")
	}
}

// resumes checks that a source gives the same samples when it is interrupted at each new mark.
func resumes(t *testing.T, read func(from int64, emit format.Emit, mark format.Mark) error) {
	t.Helper()
	into := func(set map[[3]uint64]bool) format.Emit {
		return func(r *flow.Run) error {
			for _, s := range r.Floats {
				set[[3]uint64{r.Labels.Hash(), uint64(s.T), math.Float64bits(s.V)}] = true
			}
			return nil
		}
	}
	want, got := map[[3]uint64]bool{}, map[[3]uint64]bool{}
	var from, last, runs int64
	if err := read(0, into(want), func(at int64) error { last = at; return nil }); err != nil {
		t.Fatal(err)
	}
	for ; from < last; runs++ {
		err := read(from, into(got), func(at int64) error {
			if at == from {
				return nil
			}
			from = at
			return context.Canceled
		})
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	if !maps.Equal(got, want) || runs < 3 {
		t.Errorf("%d runs give %d samples, and one run gives %d", runs, len(got), len(want))
	}
}

func TestImportOfHomeAssistantResumes(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	path := recorder(t, "CREATE TABLE size AS SELECT 250000", "testdata/house.sql")
	resumes(t, func(from int64, emit format.Emit, mark format.Mark) error {
		return hassdata.Read(t.Context(), path, hassdata.Options{End: math.MaxInt64}, from, emit, mark)
	})
}

// Ten million states and a million statistics go to a node on the same machine.
func BenchmarkImportOfHomeAssistant(b *testing.B) {
	path := recorder(b, "CREATE TABLE size AS SELECT 10000000", "testdata/house.sql")
	for b.Loop() {
		b.StopTimer()
		_, url, _ := startNode(b)
		b.StartTimer()
		b.Log(must(b, "import", "home-assistant", path, "--url", url))
	}
}
