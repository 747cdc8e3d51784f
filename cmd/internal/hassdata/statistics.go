package hassdata

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/cmd/internal/influxdata"
)

const hour = 3600 // s

// statistic has the series for the hourly statistics of an entity.
type statistic struct {
	main, min, max, sum influxdata.Reading
	states              float64 // when the states of the entity begin, s
}

// statistics reads the hourly statistics after an id. Until the states of an entity begin, they
// fill its own series: a mean in the middle of the hour, the state of a meter at the end.
func (r *reader) statistics(ctx context.Context, after int64) error {
	all, err := r.statisticSeries(ctx)
	if err != nil {
		return err
	}
	var (
		id, of                      int64
		start                       float64
		mean, low, high, state, sum sql.NullFloat64
	)
	add := func(to influxdata.Reading, v sql.NullFloat64, offset float64) {
		if to.V = v.Float64; v.Valid {
			r.add(to, start+offset)
		}
	}
	const query = `SELECT id, ifnull(metadata_id, 0), ifnull(start_ts, 0), mean, min, max, state, sum FROM statistics WHERE id > ? ORDER BY id`
	err = r.each(ctx, query, []any{&id, &of, &start, &mean, &low, &high, &state, &sum}, func() error {
		s, ok := all[of]
		switch {
		case !ok || start == 0:
			r.o.None.Refuse(fmt.Sprint("statistic ", id), errors.New("it has no entity, or no time"))
			return nil
		case start+hour >= s.states:
		case mean.Valid:
			add(s.main, mean, hour/2)
		default:
			add(s.main, state, hour)
		}
		add(s.min, low, hour/2)
		add(s.max, high, hour/2)
		add(s.sum, sum, hour)
		return r.passed(id)
	}, after)
	if err != nil {
		return err
	}
	return r.c.Mark(firstState, r.emit, r.mark)
}

// statisticSeries returns the series by id. The last state of an entity tells its device class.
func (r *reader) statisticSeries(ctx context.Context) (map[int64]statistic, error) {
	const states = ` FROM states WHERE metadata_id = e.metadata_id AND state NOT IN ('', 'unknown', 'unavailable') ORDER BY last_updated_ts`
	const query = `SELECT id, statistic_id, ifnull(unit_of_measurement, ''),
		ifnull((SELECT last_updated_ts` + states + ` LIMIT 1), 1e300), ifnull((SELECT attributes_id` + states + ` DESC LIMIT 1), 0)
		FROM statistics_meta LEFT JOIN states_meta e ON e.entity_id = statistic_id`
	var (
		id, last     int64
		entity, unit string
		first        float64
	)
	all := map[int64]statistic{}
	return all, r.each(ctx, query, []any{&id, &entity, &unit, &first, &last}, func() error {
		attributes, err := r.attributesOf(last)
		if err != nil {
			return err
		}
		attributes = naming(attributes)
		attributes[unitKey] = unit
		if source, name, ok := strings.Cut(entity, ":"); ok { // no entity, such as tibber:energy
			entity = "sensor." + source + "_" + name
		}
		readings, err := r.c.Parse(line(entity, "0", attributes))
		if len(readings) == 0 {
			r.o.None.Refuse(entity, err)
			return nil
		}
		ls := readings[0].Labels()
		named := func(suffix string) influxdata.Reading {
			return influxdata.ReadingOf(labels.NewBuilder(ls).Set(model.MetricNameLabel, ls.Get(model.MetricNameLabel)+suffix).Labels())
		}
		all[id] = statistic{readings[0], named(":min_1h"), named(":max_1h"), named(":sum"), first}
		return nil
	})
}
