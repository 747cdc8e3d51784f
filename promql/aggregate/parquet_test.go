package aggregate_test

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/promql/aggregate"
)

// compareFiles lets DuckDB read the CSV into the types of the Parquet file. It prints these types,
// and the number of rows that only one file has.
const compareFiles = `(async (parquet, csv) => {
  const db = await (await require('@duckdb/node-api').DuckDBInstance.create()).connect();
  await db.run("SET TimeZone='UTC'; CREATE TABLE p AS FROM '" + parquet + "'; CREATE TABLE c AS FROM p LIMIT 0; COPY c FROM '" + csv + "' (HEADER)");
  const ask = async (sql) => (await db.runAndReadAll(sql)).getRows();
  console.log((await ask('DESCRIBE p')).map((c) => c[0] + ':' + c[1].split(' ')[0]).join(' '),
    (await ask('(FROM p EXCEPT ALL FROM c) UNION ALL (FROM c EXCEPT ALL FROM p)')).length + ' differ');
})(...process.argv.slice(1))`

func TestDuckDBReadsParquetAsCSV(t *testing.T) {
	modules := programtest.Modules(t, "duckdb")
	stored := aggregate.NewHandler(filled(t, rand.New(rand.NewPCG(1, 1)), 1_700_000_000_000, 1_700_000_060_000), aggregate.Options{})
	const rest = " count:BIGINT first_time:TIMESTAMP last_time:TIMESTAMP"
	for _, row := range []struct {
		h           http.Handler
		query, want string
	}{
		{stored, "metric_name=power&operation=raw", "metric_name:VARCHAR device_id:VARCHAR room:VARCHAR time:TIMESTAMP value:DOUBLE"},
		{stored, "metric_name=power&operation=max,count&group_by=room", "room:VARCHAR max:DOUBLE count_:DOUBLE" + rest},
		{stored, "metric_name=power&operation=avg&interval=15m&start_time=1699999200&end_time=1700001000", "start_time:TIMESTAMP end_time:TIMESTAMP avg:DOUBLE" + rest},
		{stored, "metric_name=nothing&operation=last&group_by=*", "last:DOUBLE" + rest},
		{handler(someData()), "metric_name=odd&operation=last&group_by=device_id", "device_id:VARCHAR last:DOUBLE" + rest},
	} {
		cmd := exec.Command("node", "-e", compareFiles)
		cmd.Dir = modules
		for _, format := range []string{"parquet", "csv"} {
			w, file := httptest.NewRecorder(), filepath.Join(t.TempDir(), "query."+format)
			row.h.ServeHTTP(w, httptest.NewRequest("GET", "/query?format="+format+"&"+row.query, nil))
			if err := os.WriteFile(file, w.Body.Bytes(), 0o600); err != nil || w.Code != 200 {
				t.Fatal(row.query, err, w.Body)
			}
			cmd.Args = append(cmd.Args, file)
		}
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != row.want+" 0 differ" {
			t.Errorf("%s: %v: %s, want %s", row.query, err, out, row.want)
		}
	}
}
