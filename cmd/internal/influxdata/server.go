package influxdata

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/minitrue/minitrue/cmd/internal/flow"
	"github.com/minitrue/minitrue/cmd/internal/login"
)

const window = 7 * 24 * time.Hour // of one query

// Server reads a database by InfluxQL. Versions 1 and 2 both answer it. Positions are times in ms,
// so a later import reads only what is new.
type Server struct {
	URL      string // of /query; it may have a user and a password
	Token    string // of version 2
	Database string // or a bucket
	Policy   string // retention policy; "" means the default one
	Options
}

// table is a part of an answer. The first column has the time in ns.
type table struct {
	Name    string
	Tags    map[string]string
	Columns []string
	Values  [][]any
}

// Name implements [flow.Source].
func (s Server) Name() string {
	return fmt.Sprintf("influx %s %s/%s", login.Hide(s.URL), s.Database, s.Policy)
}

// Read implements [flow.Source].
func (s Server) Read(ctx context.Context, from int64, emit func(*flow.Run) error, mark func(int64) error) error {
	firsts, err := s.measurements(ctx)
	if err != nil {
		return err
	}
	s.Unit = time.Nanosecond
	c, now := NewConverter(s.Options), time.Now().UnixMilli()
	read := func(before int64, clauses string, f func(table) error) error {
		for name, first := range firsts {
			if first >= before {
				continue
			}
			if err := s.ask(ctx, "SELECT * FROM "+name+" WHERE "+clauses, f); err != nil {
				return err
			}
		}
		return nil
	}
	if from == 0 {
		from = min(slices.Min(slices.Collect(maps.Values(firsts))), now)
	}
	// After an interruption, the last 100 rows of each series tell the states that hold.
	forwards := func(t table) error { return t.convert(c, emit) }
	backwards := func(t table) error {
		slices.Reverse(t.Values)
		return forwards(t)
	}
	if err := read(from, fmt.Sprintf("time < %d GROUP BY * ORDER BY time DESC LIMIT 100", from*1e6), backwards); err != nil {
		return err
	}
	return flow.Windows(from, now, window.Milliseconds(), func(mint, maxt int64) error {
		before := maxt + 1
		if maxt == now { // clocks differ, so the last window has no end
			before = math.MaxInt64 / 1_000_000
		}
		if err := read(before, fmt.Sprintf("time >= %d AND time < %d GROUP BY *", mint*1e6, before*1e6), forwards); err != nil {
			return err
		}
		return c.Mark(maxt+1, emit, mark)
	})
}

// measurements returns a time just before the first row of each measurement, in ms. The names are
// quoted.
func (s Server) measurements(ctx context.Context) (map[string]int64, error) {
	var names []string
	err := s.ask(ctx, "SHOW MEASUREMENTS", func(t table) error {
		for _, row := range t.Values {
			names = append(names, `"`+string(escaped(nil, fmt.Sprint(row[0]), `"\`))+`"`)
		}
		return nil
	})
	firsts := map[string]int64{}
	for i := 0; i < len(names) && err == nil; i++ {
		err = s.ask(ctx, "SELECT * FROM "+names[i]+" LIMIT 1", func(t table) error {
			ns, err := strconv.ParseInt(fmt.Sprint(t.Values[0][0]), 10, 64)
			firsts[names[i]] = ns/1e6 - 1
			return err
		})
	}
	if err == nil && len(firsts) == 0 {
		err = fmt.Errorf("the database %q is empty or does not exist: check --database and --retention-policy", s.Database)
	}
	return firsts, err
}

func (t table) convert(c *Converter, emit func(*flow.Run) error) error {
	var p Point
	for _, row := range t.Values {
		p.Begin(t.Name)
		for key, value := range t.Tags {
			p.Tag(key, value)
		}
		for i, value := range row[1:] {
			p.Field(t.Columns[i+1], value)
		}
		if err := c.line(p.Line(fmt.Sprint(row[0])), emit); err != nil {
			return err
		}
	}
	return nil
}

// ask runs a query, and calls f for each table with rows.
func (s Server) ask(ctx context.Context, query string, f func(table) error) error {
	form := url.Values{"q": {query}, "db": {s.Database}, "rp": {s.Policy}, "epoch": {"ns"}, "chunked": {"true"}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+"?"+form.Encode(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "application/json")
	if s.Token != "" {
		req.Header.Set("Authorization", "Token "+s.Token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
		return fmt.Errorf("%s answers %s: %s; check --from and INFLUX_TOKEN", s.URL, resp.Status, bytes.TrimSpace(text))
	}
	if err := tables(resp.Body, f); err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	return nil
}

// tables reads the chunks of an answer.
func tables(r io.Reader, f func(table) error) error {
	d := json.NewDecoder(r)
	d.UseNumber()
	for partial := true; ; {
		var chunk struct {
			Error   string
			Results [1]struct {
				Series  []table
				Partial bool
				Error   string
			}
		}
		switch err := d.Decode(&chunk); {
		case errors.Is(err, io.EOF) && partial:
			return errors.New("the answer is cut short")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		result := chunk.Results[0]
		if text := chunk.Error + result.Error; text != "" {
			return errors.New(text)
		}
		partial = result.Partial
		for _, t := range result.Series {
			if slices.ContainsFunc(t.Values, func(row []any) bool { return len(row) == 0 || len(row) != len(t.Columns) }) {
				return errors.New("a row of the answer does not fit its columns")
			}
			if len(t.Values) == 0 {
				continue
			}
			if err := f(t); err != nil {
				return err
			}
		}
	}
}
