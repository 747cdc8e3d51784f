package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/fixture"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// Three nodes keep one table. Another node takes over from a dead one, and mends old days.
// PyIceberg and DuckDB then answer the questions of docs/analytics.md.
func TestClusterKeepsATable(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	python, modules, dir := programtest.Conda(t)+"/python", programtest.Modules(t, "duckdb"), t.TempDir()
	page, _ := os.ReadFile("../../docs/analytics.md")
	code := map[string][]string{}
	for _, b := range blocks.FindAllStringSubmatch(strings.ReplaceAll(string(page), "/mnt/lake", dir), -1) {
		code[b[1]] = append(code[b[1]], b[2])
	}
	run := func(want, name string, args ...string) error {
		c := exec.Command(name, args...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		return check(err == nil && strings.TrimSpace(string(out)) == want, "%v: %s", err, out)
	}
	untilRows := func(want string) {
		proc.Until(t, "the table has "+want+" rows", func() error {
			return run(want, python, "-c", code["python"][0]+`print(len(frame), len(table.scan().to_arrow()))
open("files", "w").write(str([task.file.file_path for task in table.scan().plan_files()]))
open("orders.csv", "w").write("id,machine,began,ended\nA7,press,2026-01-01 02:00:00+00,2026-01-01 05:00:00+00")`)
		})
	}
	nodes, _ := startCluster(t, 3, "--config", configFile(t, code["yaml"][0]+"  every: 1s"))
	lines := fmt.Sprintln("today 1", time.Now().Add(time.Minute).UnixMilli()) + "wrong 1 1700000000000\n"
	for hour := range 49 {
		lines += fmt.Sprintf("energy{device_id=\"press\"} %d %d\nvibration{device_id=\"press\",axis=\"x\",hall=\"1\"} %d %[2]d\n", 2*(hour%30+1), fixture.Start+hour*3600_000, hour)
	}
	importLines(t, nodes[0], lines)
	untilRows("49 99")

	ring, _ := nodes[0].cluster("")
	writer := int(ring.Nodes[0].Name[1] - '1')
	nodes[writer].Kill(t)
	other := nodes[(writer+1)%3]
	importLines(t, other, fmt.Sprintf("status{device_id=\"press\",state=\"fault\"} 1 %d\nlate 1 %[1]d\n", fixture.Start+9*3600_000))
	requestAs(t, "POST", other.url+"/api/v1/admin/tsdb/delete_series?match[]=wrong", "", "")
	untilRows("49 100")

	const script = `(async () => {
		const db = await (await require(process.argv[1] + "/node_modules/@duckdb/node-api").DuckDBInstance.create()).connect()
		await db.run("CREATE VIEW samples AS FROM read_parquet(" + require("fs").readFileSync("files") + ")")
		for (const sql of process.argv.slice(2)) console.log((await db.runAndReadAll(sql)).getRows().join(" "))
	})()`
	if err := run("press,high,52 press,low,44\npress,2026-01-01 09:00,9\nA7,6", "node", append([]string{"-e", script, modules}, code["sql"]...)...); err != nil {
		t.Error(err)
	}
}
