package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/cmd/internal/browsertest"
)

// look keeps a picture of the page for people, in the folder of MINITRUE_SCREENSHOTS.
func look(b *browsertest.Tab, name string) {
	if dir := os.Getenv("MINITRUE_SCREENSHOTS"); dir != "" {
		b.Screenshot(filepath.Join(dir, name+".png"))
	}
}

func noErrors(t *testing.T, b *browsertest.Tab) {
	t.Helper()
	if len(b.Errors) > 0 {
		t.Errorf("the browser complains: %s", b.Errors)
	}
}

// A person opens the address of a node and sees each device with its last values. New values come
// by themselves.
func TestPageShowsDevices(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := startNode(t)
	now := time.Now().Unix()
	add := func(lines string) {
		t.Helper()
		if code, text := importLines(t, n, lines); code != http.StatusNoContent {
			t.Fatal(code, text)
		}
	}
	var lines strings.Builder
	for i := range int64(200) {
		at := (now - i*600) * 1000
		fmt.Fprintf(&lines, "temperature{device_id=\"0x1\"} %d %d\nhumidity{device_id=\"0x1\"} 45 %d\npower{device_id=\"boiler\"} %d %d\n", 20+i%3, at, at, i, at)
	}
	fmt.Fprintf(&lines, "device_info{device_id=\"0x1\",name=\"Freezer\",area=\"Cellar\"} 1 %d\nrain{device_id=\"gauge\"} 5 %d\n", now*1000, (now-90_000)*1000)
	add(lines.String())

	b := browsertest.Open(t, 1200, 800)
	b.Go(n.url)
	b.Until(`document.querySelectorAll(".devices li").length === 3`)
	b.Until(`document.querySelector(".devices").innerText.includes("Freezer")`)
	b.Until(`document.querySelector(".devices").innerText.includes("silent for 1 d")`)
	b.Until(`document.querySelector(".spark path").getAttribute("d")?.length > 100`)
	look(b, "now")
	add(fmt.Sprintf("temperature{device_id=\"0x1\"} -18.25 %d", time.Now().UnixMilli()))
	b.Until(`document.querySelector(".devices").innerText.includes("-18.25")`)
	add(fmt.Sprintf("temperature{device_id=\"new\"} 7 %d", time.Now().UnixMilli()))
	b.Until(`document.querySelectorAll(".devices li").length === 4`)
	b.Eval(`(() => { const i = document.querySelector("input[type=search]"); i.value = "cellar"; i.dispatchEvent(new Event("input", {bubbles: true})) })()`)
	b.Until(`document.querySelectorAll(".devices li").length === 1`)
	b.Eval(`document.querySelector(".values a").click()`)
	b.Until(`location.hash.startsWith("#/explore") && document.querySelector("canvas")`)
	look(b, "explore")
	b.Eval(`document.querySelector("nav a[href='#/came']").click()`)
	b.Until(`document.body.innerText.includes("0 topics")`)
	b.Eval(`document.querySelector("nav a[href='#/node']").click()`)
	b.Until(`document.body.innerText.includes("This node is alone")`)
	look(b, "node")
	noErrors(t, b)
}

// A person draws over a spike in a chart, and corrects or deletes it.
func TestPageMends(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := startNode(t)
	start := time.Now().Unix()/600*600 - 6000
	var lines strings.Builder
	for i := range int64(100) {
		v := 20
		if i == 50 {
			v = 850
		}
		fmt.Fprintf(&lines, "temperature{device_id=\"boiler\"} %d %d\n", v, (start+60*i)*1000)
	}
	if code, text := importLines(t, n, lines.String()); code != http.StatusNoContent {
		t.Fatal(code, text)
	}
	highest := func(want string) {
		t.Helper()
		got, err := instant(n.url, "max_over_time(temperature[3h])", time.Now())
		if err != nil || len(got) != 1 || got[0].Value[1] != want {
			t.Errorf("the highest value is %v, %v; want %s", got, err, want)
		}
	}
	b := browsertest.Open(t, 1200, 1000)
	over := func() {
		t.Helper()
		b.Until(`document.querySelector("[aria-busy=false] .u-over")`)
		box := b.Eval(`(() => { const r = document.querySelector(".u-over").getBoundingClientRect(); return [r.x, r.y, r.width, r.height] })()`).([]any)
		at := func(part float64) float64 { return box[0].(float64) + part*box[2].(float64) }
		y := box[1].(float64) + box[3].(float64)/2
		b.Drag(at(0.48), y, at(0.53), y)
	}
	press := func(text string) {
		t.Helper()
		find := fmt.Sprintf(`[...document.querySelectorAll("button")].find(b => b.innerText.startsWith(%q) && !b.disabled)`, text)
		b.Until(find)
		b.Eval(find + ".click()")
	}
	b.Go(fmt.Sprintf("%s/#/explore?metric=temperature&device=boiler&from=%d&to=%d", n.url, start, start+6000))
	press("Mend values")
	over()
	b.Until(`[...document.querySelectorAll("main input[inputmode]")].some(i => i.value === "850")`)
	look(b, "mend")
	b.Eval(`(() => { const i = [...document.querySelectorAll("main input[inputmode]")].find(i => i.value === "850"); i.value = "21"; i.dispatchEvent(new Event("input", {bubbles: true})) })()`)
	press("Save 1")
	b.Until(`!document.querySelector("main input[inputmode]")`)
	highest("21")
	over()
	press("Delete all")
	press("Delete them")
	b.Until(`!document.querySelector("main input[inputmode]")`)
	highest("20")
	noErrors(t, b)
}

// A person writes a rule for a message that came in, sees what it makes of the message, and puts
// the rule into the configuration.
func TestPageTriesRules(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	config := written(t, "minitrue.yml", "")
	n := startNode(t, "--config", config)
	machine := sensor(t, n.mqtt, "machine")
	message := func() {
		t.Helper()
		if err := send(machine, "factory/h2/4/status", `{"oil":{"temp":613},"guard":"closed"}`); err != nil {
			t.Fatal(err)
		}
	}
	message()
	b := browsertest.Open(t, 1200, 1000)
	b.Go(n.url + "/#/came")
	b.Until(`document.querySelector("summary")?.innerText.includes("factory/h2/4/status")`)
	b.Eval(`document.querySelector("summary").click()`)
	look(b, "came")
	b.Eval(`document.querySelector("details button").click()`)
	b.Until(`document.querySelector("textarea.code")?.value.includes("topic: factory/h2/{device_id}/status")`)
	become := func(text string) string {
		return fmt.Sprintf(`document.querySelector(".result").innerText.replace(/\s+/g, " ").includes(%q)`, text)
	}
	b.Until(become("oil_temp device_id=4 613"))
	edit := func(change string) {
		t.Helper()
		b.Eval(`(() => { const f = document.querySelector("textarea.code"); f.value = f.value.` + change + `; f.dispatchEvent(new Event("input", {bubbles: true})) })()`)
	}
	edit(`replace("{name: oil_temp}", "{name: temperature, scale: 0.1")`)
	b.Until(`document.querySelector("[role=alert]")?.innerText.includes("line ")`)
	look(b, "try-wrong")
	edit(`replace("0.1", "0.1}")`)
	b.Until(become("temperature device_id=4 61.3"))
	look(b, "try")
	b.Screen(390, 844, true)
	look(b, "try-phone")
	rules := b.Eval(`document.querySelector("textarea.code").value`).(string)
	noErrors(t, b)

	if err := os.WriteFile(config, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, text := requestAs(t, "POST", n.url+"/-/reload", "", ""); code != http.StatusOK {
		t.Fatalf("the rules are refused: %d %s", code, text)
	}
	message()
	untilScalar(t, n.url, `temperature{device_id="4"}`, func(v float64) bool { return v == 61.3 })
}

// A message that became nothing stands first, with the reason. A phone has room for it.
func TestPageShowsRejectedMessages(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := startNode(t)
	machine := sensor(t, n.mqtt, "machine")
	for _, payload := range []string{`{"oil":{"temp":613}}`, `{"oil":{"temp":6`} {
		if err := send(machine, "factory/h2/5/status", payload); err != nil {
			t.Fatal(err)
		}
	}
	b := browsertest.Open(t, 1200, 1000)
	b.Screen(390, 844, false)
	b.Go(n.url + "/#/came")
	b.Until(`document.querySelector("summary .bad")?.innerText.includes("begins like JSON")`)
	b.Eval(`document.querySelector("summary").click()`)
	look(b, "rejected-phone")
	b.Eval(`document.querySelector("details button").click()`)
	b.Until(`document.querySelector(".result")?.innerText.includes("Rejected: the payload begins like JSON")`)
	look(b, "try-rejected-phone")
	noErrors(t, b)
}

// The page shows the nodes of a cluster and the alerts that fire. It says what to do about a node
// that is down.
func TestPageShowsTheCluster(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	rules := written(t, "rules.yml", `
groups:
- name: house
  interval: 1s
  rules:
  - {alert: FreezerWarm, expr: 'vector(-5) > -12', labels: {device_id: freezer}, annotations: {summary: "The freezer is at {{ $value }} °C"}}
  - {alert: DoorOpen, expr: 'vector(1)', for: 1h, labels: {device_id: cellar door}}
`)
	nodes, _ := startCluster(t, 3, "--config", written(t, "minitrue.yml", "rule_files: ["+rules+"]\n"+noReadyAlerts))
	b := browsertest.Open(t, 1200, 1100)
	b.Go(nodes[0].url + "/#/node")
	b.Until(`document.querySelector("main")`)
	shows := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			b.Until(fmt.Sprintf(`document.body.innerText.replace(/\s+/g, " ").includes(%q)`, text))
		}
	}
	shows("All 3 nodes are up", "33 %", "equal, ", "fires FreezerWarm The freezer is at -5 °C", "is pending DoorOpen")
	look(b, "cluster")
	nodes[2].Kill(t)
	shows("n3 is down. Start it again", "minitruectl ring forget n3")
	look(b, "cluster-down")
	b.Screen(390, 844, true)
	look(b, "cluster-phone")
	noErrors(t, b)
}

// BenchmarkPage opens the page of a node with 1,000 devices, and sends 5,000 readings a second for
// ten seconds. It reports in ms when the first screen of devices is there, and when the list has
// all of them: for a browser that has just started, and for one that is open already. It also
// reports the frames that took longer than 25 ms, and the number of all frames.
func BenchmarkPage(b *testing.B) {
	n := startNode(b)
	lines := func() string {
		var s strings.Builder
		now := time.Now().UnixMilli()
		for i := range 1000 {
			for _, metric := range []string{"temperature", "humidity", "power", "current", "battery"} {
				fmt.Fprintf(&s, "%s{device_id=\"sensor-%d\"} %d %d\n", metric, i, now%100, now)
			}
		}
		return s.String()
	}
	for range 3 {
		importLines(b, n, lines())
	}
	tab := browsertest.Open(b, 1200, 900)
	open := func() (first, all float64) {
		tab.Go(n.url)
		painted := func(what string) float64 {
			tab.Until(what)
			return tab.Eval(`new Promise(done => requestAnimationFrame(() => setTimeout(() => done(performance.now()))))`).(float64)
		}
		return painted(`document.querySelector(".devices .values b")`), painted(`document.querySelectorAll(".devices li").length === 1000`)
	}
	for b.Loop() {
		first, all := open()
		tab.Eval(`(() => { window.frames_ = []; let last = performance.now()
			const next = now => { frames_.push(now - last); last = now; requestAnimationFrame(next) }; requestAnimationFrame(next) })()`)
		tick := time.NewTicker(time.Second)
		for range 10 {
			<-tick.C
			importLines(b, n, lines())
		}
		tick.Stop()
		frames := tab.Eval(`[frames_.filter(ms => ms > 25).length, frames_.length]`).([]any)
		b.ReportMetric(first, "ms-shown-cold")
		b.ReportMetric(all, "ms-all-cold")
		b.ReportMetric(frames[0].(float64), "slow-frames")
		b.ReportMetric(frames[1].(float64), "frames")
		tab.Go(n.url + "/ui/icon.svg")
		first, all = open()
		b.ReportMetric(first, "ms-shown")
		b.ReportMetric(all, "ms-all")
	}
}

// A door opens after the page has asked for the last values, and before its WebSocket is there.
func TestPageMissesNothingWhileItConnects(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := startNode(t)
	importLines(t, n, fmt.Sprintf(`angle{device_id="door"} 11 %d`, time.Now().UnixMilli()))
	b := browsertest.Open(t, 1200, 800)
	b.Prepare(`WebSocket = new Proxy(WebSocket, { construct(Socket, args) {
		const write = new XMLHttpRequest()
		write.open("POST", "/api/v1/import/prometheus", false)
		write.send('angle{device_id="door"} 87')
		return new Socket(...args)
	} })`)
	b.Go(n.url)
	b.Until(`document.querySelector(".devices")?.innerText.includes("87")`)
	noErrors(t, b)
}
