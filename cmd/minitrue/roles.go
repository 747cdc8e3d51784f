package main

import (
	"strings"

	"github.com/minitrue/minitrue/remote/access"
)

// paths has all paths of a node, by the role that they need. A missing path needs the role admin,
// and fails a test.
var paths = map[access.Role]string{
	// Probes. MQTT over WebSocket uses the login of MQTT.
	access.None: `/ /ui/ /-/healthy /-/ready /ping /health /mqtt`,

	access.Read: `/metrics /federate /ws /query /api/v2/query /api/v2/buckets
		/api/v1/ /api/v1/query /api/v1/query_range /api/v1/query_exemplars /api/v1/format_query /api/v1/parse_query
		/api/v1/series /api/v1/labels /api/v1/label/{name}/values /api/v1/metadata /api/v1/read
		/api/v1/status/buildinfo /api/v1/status/runtimeinfo /api/v1/status/tsdb /api/v1/status/tsdb/blocks
		/api/v1/status/walreplay /api/v1/status/senders
		/api/v1/rules /api/v1/alerts /api/v1/targets /api/v1/targets/metadata /api/v1/scrape_pools /api/v1/alertmanagers
		/api/v1/openapi.json /api/v1/cluster /api/v1/ingest/topics /api/v1/ingest/rejected
		/api/v1/ingest/try`,

	access.Write: `/api/v1/write /api/v1/import /api/v1/import/ /api/v1/import/prometheus /api/v1/import/prometheus/metrics/
		/api/v1/otlp/ /api/v1/otlp/v1/metrics /write /api/v2/write`,

	access.Admin: `/delete /correct /-/reload /api/v1/ingest/replay
		/api/v1/admin/tsdb/delete_series /api/v1/admin/tsdb/clean_tombstones /api/v1/admin/tsdb/snapshot
		/api/v1/admin/tsdb/flush /api/v1/admin/tsdb/compact
		/api/v1/cluster/leave /api/v1/cluster/forget /api/v1/cluster/remove /api/v1/cluster/settings
		/api/v1/status/flags /api/v1/status/config /api/v1/status/checkup
		/debug/pprof/ /debug/pprof/cmdline /debug/pprof/profile /debug/pprof/symbol /debug/pprof/trace`,
}

// needs is the table above, by path.
type needs map[string]access.Role

func newNeeds() needs {
	n := needs{"": access.Read} // unknown paths
	for role, list := range paths {
		for path := range strings.FieldsSeq(list) {
			n[path] = role
		}
	}
	return n
}

// role returns the role that a pattern of a mux needs.
func (n needs) role(pattern string) access.Role {
	if role, ok := n[path(pattern)]; ok {
		return role
	}
	return access.Admin
}

// path returns the path of a pattern, such as /federate of "GET /federate/{$}".
func path(pattern string) string {
	if _, path, ok := strings.Cut(pattern, " "); ok {
		pattern = path
	}
	if path, ok := strings.CutSuffix(pattern, "/{$}"); ok && path != "" {
		return path
	}
	return strings.TrimSuffix(pattern, "{$}")
}
