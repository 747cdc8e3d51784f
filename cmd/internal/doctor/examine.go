package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/table"
)

// Checkup is all that the tool has learned.
type Checkup struct {
	Nodes  []Facts             // the node that answered is the first
	Now    time.Time           // by the clock of the tool, when that answer came
	URL    string              // of that node
	Closed []string            // its MQTT addresses that the tool cannot reach
	Alerts []map[string]string // labels of the alerts that fire
}

// Finding is something that deserves a look.
type Finding struct {
	Problem bool   `json:"problem"` // false: it may be on purpose
	Node    string `json:"node,omitempty"`
	What    string `json:"what"`
	Why     string `json:"why"`
	Do      string `json:"do"` // the command that helps
}

// examination collects findings.
type examination struct {
	Checkup
	node  string // the current one; "" means the cluster
	found []Finding
}

func (e *examination) problem(what, why, do string) {
	e.found = append(e.found, Finding{true, e.node, what, why, do})
}

func (e *examination) note(what, why, do string) {
	e.found = append(e.found, Finding{false, e.node, what, why, do})
}

// Examine returns the findings of each node, and then those of the cluster.
func Examine(c Checkup) []Finding {
	e := examination{Checkup: c, found: []Finding{}}
	for _, f := range c.Nodes {
		e.node = f.Node
		if e.presence(f); f.Error == "" {
			e.machine(f)
			e.network(f)
			e.backups(f)
			e.labels(f)
		}
	}
	e.node = ""
	for _, address := range c.Closed {
		e.note("This machine cannot reach the broker at "+address+".",
			"Devices in this network may not reach it either. A container must publish the port.", allow(address))
	}
	e.alerts()
	return e.found
}

func (e *examination) presence(f Facts) {
	switch first := e.Nodes[0]; {
	case f.Down && f.Error != "":
		e.problem("It is down.", "Its series have one copy less. Start it again, or give it up if it is gone for good.",
			"minitruectl ring forget --url "+e.URL+" "+f.Node)
	case f.Down:
		e.problem("It answers, but gossip does not hear it.", "The others treat it as down. The port of --tcp-port needs both TCP and UDP.", "sudo ufw allow 9000")
	case f.Error != "":
		e.problem("It tells nothing: "+f.Error, "It has just stopped, its peer port is closed, or its release is too old.", "minitruectl ring status --url "+e.URL)
	case f.Version != first.Version:
		e.note(fmt.Sprintf("It runs %s, and %s runs %s.", f.Version, first.Node, first.Version),
			"Releases should differ only during an upgrade.", "sudo apt install ./minitrue_*.deb")
	}
}

func (e *examination) machine(f Facts) {
	if off := f.Time.Sub(e.Now).Abs(); off > 5*time.Second {
		e.problem(fmt.Sprintf("Its clock differs from the one here by %s.", off.Round(time.Second)),
			"Readings without a time get the time of the node. Run this on both machines.", "sudo timedatectl set-ntp true")
	}
	if f.DiskFree < f.DiskSize/10 {
		e.problem(fmt.Sprintf("Only %.0f MiB of its disk are free, %d %%.", table.Mebi(f.DiskFree), 100*f.DiskFree/f.DiskSize),
			"A full disk stops writes. Make room, or let --retention-size delete the oldest samples.", "sudo du -sh "+f.DataDir+"/*")
	}
	if open, most := f.Gauges["process_open_fds"], f.Gauges["process_max_fds"]; most > 0 && (most < 4000 || open > 0.8*most) {
		e.problem(fmt.Sprintf("It may open only %.0f files, and uses %.0f.", most, open),
			"Each connection and each block needs files. Add LimitNOFILE=524288 to its service.", "sudo systemctl edit minitrue")
	}
	if f.Quarantine > 0 {
		e.problem(fmt.Sprintf("It has set %d damaged blocks aside.", f.Quarantine),
			"The disk may be failing. Without a cluster, answers lack these samples.", "minitruectl verify --data-dir "+f.DataDir)
	}
	if f.Gauges["minitrue_archive_failing"] > 0 {
		e.problem("It cannot use the bucket for old samples.", "Old queries may fail, and the disk fills. The log has the error.", "journalctl -u minitrue -g archive")
	}
	if f.Gauges["minitrue_table_failing"] > 0 {
		e.problem("It cannot update the Iceberg table.", "The table lacks new days. The log has the error.", "journalctl -u minitrue -g table")
	}
	if good, ok := f.Gauges["minitrue_config_last_reload_successful"]; ok && good == 0 {
		e.problem("Its configuration has a mistake.", "The previous one still applies, but the next start fails.",
			"minitrue --check-config --config /etc/minitrue/minitrue.yml")
	}
}

func (e *examination) network(f Facts) {
	const guarded = "MINITRUE_PASSWORD=secret minitrue --listen 0.0.0.0"
	if f.Loopback {
		e.note("Only its own machine can reach it.", "Devices in your network cannot send to it.", guarded)
	}
	if len(f.Open) > 0 {
		e.note("It wants no login for "+strings.Join(f.Open, " and ")+".", "Everybody in the network can use it. Start it without --allow-anonymous.", guarded)
	}
	if f.Broker != "" && f.Gauges["minitrue_mqtt_connections"] == 0 {
		e.problem("It is not connected to the broker "+f.Broker+".", "No readings come from there. Try the address and the login on its machine.",
			"mosquitto_sub -h HOST -u USER -P PASSWORD -t '#' -C 1")
	}
	for _, address := range slices.Sorted(maps.Keys(f.Unreachable)) {
		e.problem("It cannot reach "+address+": "+f.Unreachable[address],
			"Copies do not get there. Check --advertise of that node, and open the port on its machine.", allow(address))
	}
}

// allow returns the command that opens the port of an address.
func allow(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return "sudo ufw allow " + port + "/tcp"
}

func (e *examination) backups(f Facts) {
	switch b := f.Backup; {
	case f.Observer:
	case b == nil:
		e.note("It makes no backups by itself.", "A broken disk or a wrong delete may lose data. Add a schedule, and restart it.",
			"echo 'backup: {to: /mnt/backups}' | sudo tee -a /etc/minitrue/minitrue.yml")
	case b.Backup.Error != "" || f.Time.Sub(b.Backup.Due) > 6*time.Hour:
		e.problem(fmt.Sprintf("Its backup is %s late: %s.", f.Time.Sub(b.Backup.Due).Round(time.Second), cmp.Or(b.Backup.Error, "it is still running")),
			"New samples are in no backup. Mend the cause; a restart then tries again at once.", "sudo systemctl restart minitrue")
	case b.Trial.Error != "":
		e.problem("It cannot restore its backup: "+b.Trial.Error+".", "The backup may fail when you need it.", "minitruectl backup verify --from BUCKET")
	}
}

// labels looks for a label with far more values than there are senders.
func (e *examination) labels(f Facts) {
	most := max(1000, 10*f.LabelValues[f.DeviceLabel], 10*f.LabelValues["instance"])
	for _, name := range slices.Sorted(maps.Keys(f.LabelValues)) {
		if n := f.LabelValues[name]; n > most && name != "__name__" {
			report := e.note // it may name the senders
			if n > 10*most {
				report = e.problem
			}
			report(fmt.Sprintf("The label %q has %d values.", name, n),
				"Each value is a new series and takes memory. Find the sender, and let it drop the label.",
				fmt.Sprintf("curl -s '%s/api/v1/series?limit=5&match%%5B%%5D=%s'", e.URL, url.QueryEscape(fmt.Sprintf(`{%q!=""}`, name))))
		}
	}
}

func (e *examination) alerts() {
	var silent, others []string
	for _, a := range e.Alerts {
		if a["alertname"] == "DeviceSilent" {
			silent = append(silent, a[e.Nodes[0].DeviceLabel])
		} else {
			others = append(others, a["alertname"])
		}
	}
	if len(silent) > 0 {
		e.problem("These devices are silent: "+some(silent)+".", "A battery may be empty, or the radio too weak. Look at their last messages.",
			"curl -s "+e.URL+"/api/v1/ingest/topics")
	}
	if len(others) > 0 {
		e.note("These alerts fire: "+some(others)+".", "Their summaries say more.", "curl -s "+e.URL+"/api/v1/alerts")
	}
}

// some lists up to ten different names.
func some(names []string) string {
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > 10 {
		names = append(names[:10], fmt.Sprintf("and %d more", len(names)-10))
	}
	return strings.Join(names, ", ")
}
