package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/addon"
	"github.com/minitrue/minitrue/cmd/internal/browsertest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

const openBroker = "listener 1883\nallow_anonymous true\n"

// runService starts a service of compose.yaml with one core and 150 MB. Compose reads the file.
func (p *podman) runService(name, key string, flags ...string) {
	var file struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
			Volumes     []struct{ Source, Target string }
		}
	}
	text := p.shell(`MINITRUE_PASSWORD=secret MINITRUE_CLUSTER_KEY=$1 "$2" -f ../../docker/compose.yaml --profile hall config --format json`,
		key, programtest.Conda(p)+"/docker-compose")
	if err := json.Unmarshal([]byte(text), &file); err != nil {
		p.Fatal(err)
	}
	s := file.Services[name]
	args := []string{"--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges",
		"--memory=150000000", "--memory-swap=150000000", "--cpus=1", "-v", s.Volumes[0].Source + ":" + s.Volumes[0].Target}
	for variable, value := range s.Environment {
		args = append(args, "-e", variable+"="+value)
	}
	p.run(name, slices.Concat(args, []string{p.image}, s.Command, flags)...)
}

// A node for a home lives in 150 MB. It takes a month of 1,000 series, answers dashboards about
// them, merges its blocks, and comes back after a kill.
func TestImageForAHome(t *testing.T) {
	withPodman(t, []string{"minitrue"}, func(p *podman) {
		p.runService("minitrue", "")
		n := p.node("minitrue")
		if user := p.do("top", "minitrue", "huser"); strings.Contains(user, "root") {
			t.Errorf("it runs as %s", user)
		}
		if _, err := fetch("http://" + p.ip("minitrue") + ":8080/api/v1/labels"); !strings.Contains(fmt.Sprint(err), "401") {
			t.Errorf("without a login: %v", err)
		}
		const days, each = 30, 288
		first := time.Now().AddDate(0, 0, -days).UnixMilli()
		for day := range days {
			var lines []byte
			for i := range each * 1000 {
				lines = fmt.Appendf(lines, "power{device_id=\"%d\"} %d.%d %d\n", i%1000, rand.N(300), rand.N(10), first+int64(day*each+i/1000)*300_000)
			}
			if code, text := importLines(t, n, string(lines)); code != http.StatusNoContent {
				t.Fatal(code, text)
			}
		}
		askBesideAMerge(t, n, first)
		p.do("healthcheck", "run", "minitrue")
		t.Log(p.shell(`grep -E 'VmHWM|Rss' /proc/$1/status`, p.do("inspect", "-f", "{{.State.Pid}}", "--type=container", "minitrue")))
		p.do("restart", "--time=0", "minitrue")
		untilScalar(t, p.node("minitrue").url, "sum(count_over_time(power[40d]))", func(v float64) bool { return v == days*each*1000 })
	})
}

// askBesideAMerge sends four queries about all samples since a time (ms), while the node merges at
// full speed. The node may end some of them for lack of memory. Those work afterwards.
func askBesideAMerge(t *testing.T, n *node, since int64) {
	queries := []string{"sum(power)", "topk(5,avg_over_time(power[1d]))", "max(max_over_time(power[3h]))", "power"}
	errs := make([]error, len(queries))
	ask := func(i int) {
		_, errs[i] = fetch(fmt.Sprintf("%s/api/v1/query_range?query=%s&start=%d&end=%d&step=12h", n.url, queries[i], since/1000, time.Now().Unix()))
	}
	var panels sync.WaitGroup
	for i := range queries {
		panels.Go(func() { ask(i) })
	}
	if code, text := requestAs(t, "POST", n.url+"/api/v1/admin/tsdb/compact", "", ""); code/100 != 2 {
		t.Error(code, text)
	}
	if panels.Wait(); !slices.Contains(errs, nil) {
		t.Errorf("no query works beside a merge: %v", errs)
	}
	for i, err := range errs {
		if err == nil || strings.Contains(err.Error(), "short of memory") {
			ask(i)
		}
	}
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}

// Three nodes for a hall take samples from sensors, Mosquitto and Prometheus. One is killed under
// load, and nothing is lost.
func TestImageForAHall(t *testing.T) {
	withPodman(t, []string{"minitrue", "second", "third", "mosquitto", "prometheus"}, func(p *podman) {
		key := strings.Repeat("k", 32)
		p.runProgram("mosquitto", openBroker, "-c", "/config")
		p.runService("second", key)
		p.runService("third", key, "--broker=tcp://mosquitto:1883")
		p.runService("minitrue", key)
		p.runProgram("prometheus", p.shell(`sed 's#password_file: [^}]*#password: secret#' ../../docker/prometheus.yml`), "--config.file=/config")
		nodes := []*node{p.node("minitrue"), p.node("second"), p.node("third")}
		untilActive(t, nodes, 3)
		tr := startTraffic(t, nodes[:2], 5_000, 10*time.Millisecond, nodes[0].url)
		writesGoOn := func() {
			const query = `count_over_time(sequence{device_id="writer-0"}[2h])`
			before, _ := scalar(nodes[2].url, query)
			untilScalar(t, nodes[2].url, query, func(v float64) bool { return v > before+1000 })
		}
		writesGoOn()
		p.do("kill", "second")
		writesGoOn()
		if err := send(sensor(t, p.ip("mosquitto")+":1883", "plug"), "zigbee2mqtt/plug", `{"power":43}`); err != nil {
			t.Fatal(err)
		}
		p.do("restart", "second")
		untilActive(t, nodes, 3)
		tr.check(t, nodes)
		untilScalar(t, nodes[1].url, `sum(power{device_id="plug"}) + sum(up)`, func(v float64) bool { return v == 43+2 })
	})
}

// The test plays the Supervisor of Home Assistant: it builds the add-on, names a broker, shows the
// page in a frame, and restores backups.
func TestAddOn(t *testing.T) {
	withPodman(t, []string{"addon", "mosquitto"}, func(p *podman) {
		var config struct {
			Before  string   `yaml:"backup_pre"`
			Exclude []string `yaml:"backup_exclude"`
		}
		if err := yaml.Unmarshal([]byte(p.shell("cat ../../docker/homeassistant/config.yaml")), &config); err != nil {
			t.Fatal(err)
		}
		p.do("build", "--pull=never", "-t", "addon", "--build-arg=BUILD_VERSION="+strings.Split(p.image, ":")[1], "../../docker/homeassistant")
		data := filepath.Dir(p.write("data/options.json", `{"retention":"2y"}`))
		p.run("addon", "-v", data+":/data", "-e", "SUPERVISOR_TOKEN=token", "addon")
		n := p.node("addon") // before there is a broker
		if out, err := p.command("exec", "addon", "minitruectl", "ring", "status").CombinedOutput(); !strings.Contains(string(out), "log in") {
			t.Errorf("from another address than that of the Supervisor: %v, %s", err, out)
		}
		p.runProgram("mosquitto", openBroker, "-c", "/config")
		p.supervise()
		plug := sensor(t, p.ip("mosquitto")+":1883", "plug")
		publish := func(watts float64) {
			proc.Until(t, "the node reads the broker", func() error {
				v, err := scalar(n.url, "power")
				return errors.Join(err, check(v == watts, "it has %v", v), send(plug, "zigbee2mqtt/plug", fmt.Sprintf(`{"power":%v}`, watts)))
			})
		}
		b := browsertest.Open(t, 1200, 800)
		for i, watts := range []float64{431, 432} { // the second comes by the WebSocket
			if publish(watts); i == 0 {
				b.Go("http://" + addon.Ingress)
			}
			b.Until(fmt.Sprintf(`frames[0]?.document.body?.innerText.includes("%v")`, watts))
		}
		for i, before := range []string{"exec addon " + config.Before, "stop addon"} { // a hot backup, and a cold one
			publish(float64(500 + i))
			p.do(strings.Fields(before)...)
			p.shell(`tar -C "$1" -cf "$1.tar" --exclude=`+strings.Join(config.Exclude, " --exclude=")+" .", data)
			p.do("stop", "addon")
			p.shell(`rm -r "$1"/* && tar -C "$1" -xf "$1.tar"`, data)
			p.do("start", "addon")
			untilScalar(t, n.url, "min_over_time(power[1h]) + max_over_time(power[1h])", func(v float64) bool { return v == float64(431+500+i) })
		}
	})
}

// supervise answers like the Supervisor and like Home Assistant's page.
func (p *podman) supervise() {
	const ingress = "/api/hassio_ingress/session"
	mux := http.NewServeMux()
	mux.Handle(ingress+"/", http.StripPrefix(ingress, httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: p.ip("addon") + ":8080"})))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<iframe width=1100 height=700 src="%s/"></iframe>`, ingress)
	})
	mux.HandleFunc("/services/mqtt", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer token" {
			fmt.Fprint(w, `{"result":"ok","data":{"host":"mosquitto","port":1883,"ssl":false,"username":"addons","password":"p","protocol":"3.1.1"}}`)
		}
	})
	s := &http.Server{Addr: addon.Ingress + ":80", Handler: mux}
	go func() { _ = s.ListenAndServe() }()
	p.Cleanup(func() { _ = s.Close() })
}
