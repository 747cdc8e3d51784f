package hassdata

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"

	_ "modernc.org/sqlite" // the driver; it needs no C compiler

	"github.com/minitrue/minitrue/cmd/internal/format"
	"github.com/minitrue/minitrue/cmd/internal/influxdata"
)

// firstState is the position of the state with id 0. Lower positions are ids of statistics.
const firstState = 1 << 40

// Options of an import.
type Options struct {
	End int64 // ms; later samples are left out
	influxdata.Options
}

// reader is one pass over a database.
type reader struct {
	o          Options
	db         *sql.DB
	attributes *sql.Stmt
	entities   map[int64]string // by metadata_id
	shapes     map[shapeKey]shape
	c          *influxdata.Converter
	emit       format.Emit
	mark       format.Mark
}

// Read emits the statistics and then the states after a position. It does not change the database.
func Read(ctx context.Context, path string, o Options, from int64, emit format.Emit, mark format.Mark) error {
	db, err := sql.Open("sqlite", "file:"+url.PathEscape(path)+"?mode=ro&_pragma=busy_timeout(30000)")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &reader{o: o, db: db, entities: map[int64]string{}, shapes: map[shapeKey]shape{}, c: influxdata.NewConverter(o.Options), emit: emit, mark: mark}
	if err := r.prepare(ctx); err != nil {
		return fmt.Errorf("cannot read %s as a database of Home Assistant 2023.4 or later: %w", path, err)
	}
	if from < firstState {
		if err := r.statistics(ctx, from); err != nil {
			return fmt.Errorf("statistics of %s: %w", path, err)
		}
	}
	if err := r.states(ctx, max(0, from-firstState)); err != nil {
		return fmt.Errorf("states of %s: %w", path, err)
	}
	return nil
}

func (r *reader) prepare(ctx context.Context) error {
	var (
		id   int64
		name string
	)
	err := r.each(ctx, `SELECT metadata_id, ifnull(entity_id, '') FROM states_meta`, []any{&id, &name}, func() error {
		r.entities[id] = name
		return nil
	})
	if err != nil {
		return err
	}
	// Without a transaction, each lookup would lock the file. It ends with ctx.
	tx, err := r.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err == nil {
		r.attributes, err = tx.PrepareContext(ctx, `SELECT ifnull(shared_attrs, '{}') FROM state_attributes WHERE attributes_id = ?`)
	}
	return err
}

// each runs a query. It scans each row into the variables, and calls f.
func (r *reader) each(ctx context.Context, query string, into []any, f func() error, args ...any) error {
	rows, err := r.db.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		if err := f(); err != nil {
			return err
		}
	}
	return rows.Err()
}

// attributesOf returns the attributes with an id. An unknown id has none.
func (r *reader) attributesOf(id int64) (map[string]any, error) {
	text, all := "{}", map[string]any{}
	if err := r.attributes.QueryRow(id).Scan(&text); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		r.o.None.Refuse(text, fmt.Errorf("attributes %d: %w", id, err))
	}
	return all, nil
}

// add adds a reading at a time in s. Home Assistant has µs, and a node rounds those to ms.
func (r *reader) add(reading influxdata.Reading, at float64) {
	if reading.T = (int64(math.Round(at*1e6)) + 500) / 1000; reading.T <= r.o.End {
		r.c.Add(reading)
	}
}

// passed notes that all rows up to a position are added.
func (r *reader) passed(position int64) error {
	if !r.c.Full() {
		return nil
	}
	return r.c.Mark(position, r.emit, r.mark)
}
