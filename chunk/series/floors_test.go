package series_test

import (
	"os/exec"
	"strings"
	"testing"
)

const module = "github.com/minitrue/minitrue/"

// floors has the floor of each package. A package may import from lower floors only.
var floors = map[string]int{
	"chunk/series":   0,
	"ingest/reading": 1, "ingest/state": 1, "ingest/arrival": 1, "ingest/sparkplug": 1, "ingest/device": 2, "ingest/inbox": 2,
	"ingest/device/catalog": 1, "ingest/device/message": 2, "ingest/device/family": 2, "ingest/device/entity": 2,
	"ingest/device/lorawan": 2, "ingest/device/edge": 2,
	"remote/access": 2, "remote/remotewrite": 2, "ingest/boltfile": 2,
	"ingest/line": 2, "ingest/influx": 3, "ingest/live": 3,
	"remote/request": 2, "remote/otlp": 3, "remote/lines": 3,
	"chunk": 1, "chunk/throttle": 1, "chunk/slot": 1, "chunk/cache": 1, "chunk/selection": 1, "chunk/dense": 1, "chunk/estimate": 1, "chunk/pace": 1, "shard": 1, "shard/batcher": 1, "shard/merkle": 1, "promql/cost": 1,
	"promql/kernel": 1, "promql/operator": 2, "promql/jsonapi": 2, "chunk/budget": 1, "chunk/group": 2,
	"chunk/pack": 2, "chunk/block/days": 2, "shard/archive": 3,
	"chunk/disk": 2, "chunk/wal": 2, "chunk/head": 2, "chunk/block": 2, "chunk/compact": 2, "chunk/store": 2, "shard/peer": 2,
	"shard/wire": 2, "shard/replica": 2, "shard/union": 2, "shard/fanout": 2, "shard/hint": 2,
	"chunk/block/file": 2, "chunk/block/index": 2, "chunk/block/parquet": 2,
	"chunk/store/exemplars": 2, "chunk/store/ledger": 2, "chunk/store/reserve": 2, "chunk/store/retention": 2,
	"chunk/store/tombstone": 2, "chunk/store/view": 2,
	"ingest": 3, "ingest/mqtt": 3, "remote": 3, "promql": 3, "promql/admin": 3, "promql/aggregate": 3, "promql/openapi": 1, "promql/edit": 3, "promql/notify": 3, "promql/ready": 3, "ingest/vitals": 3, "promql/rules": 3,
	"promql/vector": 3, "shard/gossip": 3, "shard/read": 3, "shard/write": 3, "shard/tombstone": 3, "shard/repair": 3,
	"shard/replicate": 3, "shard/relay": 2,
	"ingest/mqtt/sessionfile": 2, "ingest/mqtt/journal": 2, "ingest/mqtt/collector": 2, "ingest/mqtt/client": 3,
	"cmd/minitrue": 4, "cmd/minitruectl": 4, "cmd/minitrue-bench": 4,
}

// sideways lists the allowed imports within a floor. On floor 3 there are none.
var sideways = map[string][]string{
	"shard/relay":           {"shard/peer"},
	"ingest/device":         {"ingest/line", "ingest/device/message", "ingest/device/edge", "ingest/device/entity", "ingest/device/family", "ingest/device/lorawan"},
	"ingest/device/edge":    {"ingest/device/message"},
	"ingest/device/entity":  {"ingest/device/message"},
	"ingest/device/family":  {"ingest/device/message"},
	"ingest/device/lorawan": {"ingest/device/message"},
	"ingest/inbox":          {"chunk/disk", "ingest/boltfile"},
	"ingest/boltfile":       {"chunk/disk"},
	"shard/merkle":          {"shard"},
	"chunk":                 {"chunk/dense"},
	"chunk/slot":            {"chunk/throttle"},
	"chunk/budget":          {"chunk/slot"},
	"chunk/estimate":        {"chunk"},
	"chunk/pace":            {"chunk"},
	"chunk/selection":       {"chunk", "chunk/estimate", "chunk/pace"},
	"shard/hint":            {"chunk/disk"},
	"shard/replica":         {"shard/peer", "shard/wire", "chunk/group"},
	"shard/union":           {"shard/replica"},
	"shard/fanout":          {"shard/peer", "shard/replica"},
	"chunk/wal":             {"chunk/disk"},
	"chunk/block":           {"chunk/disk", "chunk/pack", "chunk/block/days", "chunk/block/file", "chunk/block/index", "chunk/block/parquet"},
	"chunk/block/file":      {"chunk/disk"},
	"chunk/block/index":     {"chunk/block/file"},
	"chunk/block/parquet":   {"chunk/disk", "chunk/block/file"},
	"chunk/compact":         {"chunk/block", "chunk/pack"},
	"chunk/pack":            {"chunk/disk"},
	"chunk/store/exemplars": {"chunk/head", "chunk/store/retention"},
	"chunk/store/ledger":    {"chunk/head", "chunk/block", "chunk/store/view", "chunk/store/retention", "chunk/store/tombstone"},
	"chunk/store/reserve":   {"chunk/disk"},
	"chunk/store/retention": {"chunk/block"},
	"chunk/store/tombstone": {"chunk/block", "chunk/disk"},
	"chunk/store/view":      {"chunk/head", "chunk/block", "chunk/store/retention", "chunk/store/tombstone"},
	"chunk/store": {
		"chunk/disk", "chunk/wal", "chunk/head", "chunk/block", "chunk/compact", "chunk/group", "chunk/pack",
		"chunk/store/exemplars", "chunk/store/ledger", "chunk/store/reserve", "chunk/store/retention",
		"chunk/store/tombstone", "chunk/store/view",
	},

	"ingest/mqtt/collector":   {"ingest/device", "ingest/inbox"},
	"ingest/mqtt/sessionfile": {"chunk/disk", "ingest/boltfile"},
	"ingest/mqtt/journal":     {"ingest/mqtt/sessionfile", "remote/access"},
}

func TestPackagesImportOnlyFromLowerFloors(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, module+"...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(out)), "\n") {
		fields := strings.Fields(line)
		from := strings.TrimPrefix(fields[0], module)
		floor, ok := floors[from]
		if !ok {
			continue // packages of the commands, and packages for tests
		}
		for _, path := range fields[1:] {
			to, ours := strings.CutPrefix(path, module)
			if !ours {
				continue
			}
			below, known := floors[to]
			switch {
			case strings.HasPrefix(to, "cmd/internal/") && floor == 4:
			case !known:
				t.Errorf("%s imports %s, which has no floor: only tests may", from, to)
			case below > floor, below == floor && !contains(sideways[from], to):
				t.Errorf("%s (floor %d) imports %s (floor %d)", from, floor, to, below)
			}
		}
	}
	for p := range floors {
		if !strings.Contains(string(out), module+p+" ") {
			t.Errorf("there is no package %s", p)
		}
	}
}

// Prometheus's configuration imports the clients of every cloud. They would be most of what a first
// build of minitruectl downloads.
func TestToolHasNoClientsOfClouds(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"cmd/minitruectl").Output()
	if err != nil {
		t.Fatal(err)
	}
	for dep := range strings.Lines(string(out)) {
		if dep = strings.TrimSpace(dep); dep == "github.com/prometheus/prometheus/config" {
			t.Errorf("minitruectl imports %s: go list -deps -json ./cmd/minitruectl says by way of what", dep)
		}
	}
}

func contains(list []string, s string) bool {
	for _, x := range list {
		if x == s {
			return true
		}
	}
	return false
}
