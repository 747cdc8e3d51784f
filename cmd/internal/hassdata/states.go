package hassdata

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/minitrue/minitrue/cmd/internal/influxdata"
)

const (
	cachedShapes = 100_000
	pageRows     = 10_000
	selectStates = `SELECT state_id, ifnull(metadata_id, 0), ifnull(attributes_id, 0), ifnull(state, ''), ifnull(last_updated_ts, 0) FROM states `
)

// row is a row of the table states.
type row struct {
	id int64
	shapeKey
	at float64 // s
}

func (s *row) columns() []any { return []any{&s.id, &s.entity, &s.attributes, &s.state, &s.at} }

// shapeKey is the same for states that differ only in time and number.
type shapeKey struct {
	entity, attributes int64
	state              string
}

// shape has the readings of a state. A number goes to the first one.
type shape []influxdata.Reading

// states reads the states after an id. SQLite works on one core, and the conversion on another.
func (r *reader) states(ctx context.Context, after int64) error {
	var s row
	// After an interruption, the last 100 rows of each entity tell the states that hold.
	const last = `WHERE state_id IN (SELECT s.state_id FROM states_meta m, states s WHERE ?1 > 0 AND s.state_id IN (
		SELECT state_id FROM states WHERE metadata_id = m.metadata_id AND +state_id <= ?1 ORDER BY last_updated_ts DESC LIMIT 100
	)) ORDER BY state_id`
	if err := r.each(ctx, selectStates+last, s.columns(), func() error { return r.state(s) }, after); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	pages := make(chan []row, 4)
	g.Go(func() error {
		defer close(pages)
		return r.pages(ctx, after, pages)
	})
	g.Go(func() error {
		position := firstState + after
		for page := range pages {
			for _, s := range page {
				if err := r.state(s); err != nil {
					return err
				}
			}
			position = firstState + page[len(page)-1].id
			if err := r.passed(position); err != nil {
				return err
			}
		}
		return r.c.Mark(position, r.emit, r.mark)
	})
	return g.Wait()
}

// pages sends the rows after an id to a channel.
func (r *reader) pages(ctx context.Context, after int64, to chan<- []row) error {
	for {
		s, page := row{}, make([]row, 0, pageRows)
		err := r.each(ctx, selectStates+`WHERE state_id > ? ORDER BY state_id LIMIT ?`, s.columns(), func() error {
			page = append(page, s)
			return nil
		}, after, pageRows)
		if err != nil || len(page) == 0 {
			return err
		}
		select {
		case to <- page:
			after = s.id
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// state adds the readings of a row.
func (r *reader) state(s row) error {
	if s.at == 0 || s.entity == 0 {
		return fmt.Errorf("state %d has an old form: let Home Assistant finish the upgrade of its database", s.id)
	}
	key := s.shapeKey
	value, isNumber := number(s.state)
	if isNumber {
		key.state = "0"
	}
	readings, err := r.shape(key)
	if len(readings) == 0 {
		r.o.None.Add(r.entities[s.entity], s.state)
	}
	for i, reading := range readings {
		if i == 0 && isNumber {
			reading.V = value
		}
		r.add(reading, s.at)
	}
	return err
}

func (r *reader) shape(key shapeKey) (shape, error) {
	readings, ok := r.shapes[key]
	if ok || key.state == "" || key.state == "unknown" || key.state == "unavailable" {
		return readings, nil
	}
	attributes, err := r.attributesOf(key.attributes)
	if err != nil {
		return nil, err
	}
	entity := r.entities[key.entity]
	if readings, err = r.c.Parse(line(entity, key.state, attributes)); err != nil {
		r.o.None.Refuse(entity, err)
		readings, _ = r.c.Parse(line(entity, key.state, naming(attributes))) // keep the state itself
	}
	if len(r.shapes) >= cachedShapes {
		clear(r.shapes)
	}
	r.shapes[key] = readings
	return readings, nil
}

// naming returns the attributes that decide the name of an entity's series.
func naming(attributes map[string]any) map[string]any {
	kept := map[string]any{}
	for _, key := range []string{unitKey, "device_class"} {
		if text, ok := attributes[key].(string); ok {
			kept[key] = text
		}
	}
	return kept
}
