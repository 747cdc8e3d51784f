package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	paho "github.com/eclipse/paho.mqtt.golang"
	"github.com/golang/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

const freezerRules = `
groups:
- name: house
  interval: 1s
  rules:
  - record: site:temperature:avg
    expr: avg by (site) (temperature)
    labels: {unit: celsius}
  - alert: FreezerWarm
    expr: temperature{device_id=~"freezer.*"} > -12
    for: 3s
    keep_firing_for: 4s
    labels: {severity: page}
    annotations: {summary: "{{ $labels.device_id }} is at {{ $value }} °C"}
  - alert: NoFreezer
    expr: absent(temperature{device_id="freezer"})
- name: other
  interval: 2s
  limit: 10
  rules:
  - {alert: Wrong, expr: 'label_replace(temperature, "device_id", "x", "", "") > 0'}
`

const noReadyAlerts = "alerts: [{alert: DeviceSilent, off: true}, {alert: BatteryRunsOut, off: true}, {alert: DiskFills, off: true}, {alert: NodeDown, off: true}, {alert: BackupLate, off: true}]\n"

// written writes a file into a new folder and returns its path.
func written(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// remoteWrite sends series to a server, with a sample each second from a time on.
func remoteWrite(t *testing.T, base string, from time.Time, all map[string][]float64) {
	t.Helper()
	var req prompb.WriteRequest
	for device, values := range all {
		ts := prompb.TimeSeries{Labels: prompb.FromLabels(labels.FromStrings("__name__", "temperature", "device_id", device, "site", "cellar"), nil)}
		for i, v := range values {
			ts.Samples = append(ts.Samples, prompb.Sample{Timestamp: from.Add(time.Duration(i) * time.Second).UnixMilli(), Value: v})
		}
		req.Timeseries = append(req.Timeseries, ts)
	}
	raw, err := req.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequest(http.MethodPost, base+"/api/v1/write", bytes.NewReader(snappy.Encode(nil, raw)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-protobuf")
	r.Header.Set("Content-Encoding", "snappy")
	resp, err := http.DefaultClient.Do(r)
	if err != nil || resp.StatusCode/100 != 2 {
		t.Fatalf("remote_write to %s: %v %v", base, resp, err)
	}
	resp.Body.Close()
}

// warming returns the temperature of a freezer that is warm for some seconds.
func warming(cold, warm, after int) (out []float64) {
	for i := range cold + warm + after {
		v := -18.0
		if i >= cold && i < cold+warm {
			v = -5
		}
		out = append(out, v)
	}
	return out
}

var durations = regexp.MustCompile(`"(evaluationTime|lastEvaluation)":("[^"]*"|[0-9.e-]+)`)

func data(base, path string) (out any, err error) {
	body, err := fetch(base + path)
	if err != nil {
		return nil, err
	}
	return out, json.Unmarshal(durations.ReplaceAll(body, []byte(`"$1":0`)), &out)
}

// A node and Prometheus have the same rule file and the same data. They store the same series, and
// answer the same about their rules.
func TestRulesLikePrometheus(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	file := written(t, "rules.yml", freezerRules)
	prometheus := startPrometheus(t, "rule_files: ["+file+"]\n", "--web.enable-remote-write-receiver")
	n := startNode(t, "--config", written(t, "minitrue.yml", "rule_files: ["+file+"]\n"+noReadyAlerts))
	// The samples have times to come, so both evaluate the same data at the same moments.
	start := time.Now().Truncate(time.Second)
	samples := map[string][]float64{"freezer": warming(12, 8, 20), "freezer 2": warming(14, 2, 24), "hall": warming(40, 0, 0)}
	for _, base := range []string{prometheus, n.url} {
		remoteWrite(t, base, start, samples)
	}
	same := func(what, path string, good func(text string) bool) {
		t.Helper()
		proc.Until(t, what, func() error {
			want, err := data(prometheus, path)
			if err != nil {
				return err
			}
			got, err := data(n.url, path)
			if err != nil {
				return err
			}
			if text := fmt.Sprint(want); !reflect.DeepEqual(got, want) || !good(text) {
				return fmt.Errorf("%s answers\n%v, and Prometheus\n%v", path, got, text)
			}
			return nil
		})
	}
	firing := regexp.MustCompile(`alertname:FreezerWarm.*state:firing`)
	same("the freezer fires", "/api/v1/rules", firing.MatchString)
	same("the alert is listed", "/api/v1/alerts", firing.MatchString)
	for _, query := range []string{
		"type=alert", "type=record", "rule_name[]=FreezerWarm", "rule_group[]=other", "file[]=x", "exclude_alerts=true",
		"match[]={severity=%22page%22}", "group_limit=1",
	} {
		same("the rules are equal", "/api/v1/rules?"+query, func(string) bool { return true })
	}
	end := start.Add(38 * time.Second)
	time.Sleep(time.Until(end.Add(2 * time.Second))) // until both have evaluated everything
	for _, metric := range []string{"ALERTS", "ALERTS_FOR_STATE", "site:temperature:avg"} {
		form := url.Values{"query": {metric}, "start": {seconds(start.Add(8 * time.Second))}, "end": {seconds(end)}, "step": {"1"}}
		same(metric+" is equal", "/api/v1/query_range?"+form.Encode(), func(text string) bool { return len(text) > 200 })
	}
}

// Alertmanager gets an alert while it fires, and hears when it is over.
func TestAlertmanager(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	exe := programtest.Find(t, "prometheus-alertmanager")
	addr := fmt.Sprintf("127.0.0.1:%d", ports.Next(t))
	manager := proc.Start(t, exe, "--config.file="+written(t, "alertmanager.yml", "route: {receiver: none}\nreceivers: [{name: none}]\n"),
		"--storage.path="+t.TempDir(), "--web.listen-address="+addr, "--cluster.listen-address=")
	manager.UntilOK(t, "http://"+addr+"/-/ready")
	file := written(t, "rules.yml", "groups: [{name: a, interval: 1s, rules: [{alert: FreezerWarm, expr: temperature > -12, annotations: {summary: 'at {{ $value }} °C'}}]}]\n")
	n := startNode(t, "--config", written(t, "minitrue.yml", "rule_files: ["+file+"]\nnotify: [{alertmanager: 'http://"+addr+"'}]\n"))
	alerts := func(what string, good func(text string) bool) {
		t.Helper()
		proc.Until(t, what, func() error {
			body, err := fetch("http://" + addr + "/api/v2/alerts")
			if err == nil && !good(string(body)) {
				err = fmt.Errorf("it has %s", body)
			}
			return err
		})
	}
	remoteWrite(t, n.url, time.Now(), map[string][]float64{"freezer": {-5}})
	alerts("Alertmanager has the alert", func(text string) bool {
		return strings.Contains(text, `"summary":"at -5 °C"`) && strings.Contains(text, `"device_id":"freezer"`) && strings.Contains(text, "/api/v1/query?query=temperature+%3E+-12")
	})
	remoteWrite(t, n.url, time.Now(), map[string][]float64{"freezer": {-18}})
	alerts("the alert is over", func(text string) bool { return text == "[]\n" })
}

// Home Assistant finds a binary sensor for each alert at the broker. The node need not answer
// queries.
func TestAlertsInHomeAssistant(t *testing.T) {
	for _, mode := range []string{"all", "ingestion"} {
		t.Run(mode, func(t *testing.T) { alertsInHomeAssistant(t, mode) })
	}
}

func alertsInHomeAssistant(t *testing.T, mode string) {
	t.Parallel()
	file := written(t, "rules.yml", "groups: [{name: a, interval: 1s, rules: [{alert: FreezerWarm, expr: temperature > -12}]}]\n")
	n := newNode(t)
	n.args = append(n.args, "--mode", mode, "--config", written(t, "minitrue.yml", "rule_files: ["+file+"]\nnotify: [{mqtt: 'tcp://"+n.mqtt+"'}]\n"))
	n.start(t)
	remoteWrite(t, n.url, time.Now(), map[string][]float64{"freezer": {-5}})
	messages := make(chan paho.Message, 10)
	assistant := sensor(t, n.mqtt, "homeassistant")
	if token := assistant.Subscribe("homeassistant/#", 1, func(_ paho.Client, m paho.Message) { messages <- m }); !token.WaitTimeout(time.Minute) || token.Error() != nil {
		t.Fatal(token.Error())
	}
	var description struct {
		Name  string
		Topic string `json:"state_topic"`
	}
	if err := json.Unmarshal((<-messages).Payload(), &description); err != nil || description.Name != "FreezerWarm freezer cellar" {
		t.Errorf("the sensor is %+v, %v", description, err)
	}
	state := func(want string) {
		t.Helper()
		if m := <-messages; m.Topic() != description.Topic || !strings.Contains(string(m.Payload()), `"state":"`+want+`"`) {
			t.Errorf("%s is %s, want %s at %s", m.Topic(), m.Payload(), want, description.Topic)
		}
	}
	state("ON")
	remoteWrite(t, n.url, time.Now(), map[string][]float64{"freezer": {-18}})
	<-messages // the description again
	state("OFF")
}
