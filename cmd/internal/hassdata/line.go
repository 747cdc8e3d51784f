package hassdata

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/minitrue/minitrue/cmd/internal/influxdata"
)

const unitKey = "unit_of_measurement"

// line returns the line that the integration InfluxDB sends for a state, with its default settings.
// A value is the first field. The time is 0.
func line(entity, state string, attributes map[string]any) []byte {
	domain, id, _ := strings.Cut(entity, ".")
	unit, _ := attributes[unitKey].(string)
	var p influxdata.Point
	p.Begin(cmp.Or(unit, entity))
	p.Tag("domain", domain)
	p.Tag("entity_id", id)
	value, isNumber := number(state)
	isSwitch := false
	switch state {
	case "on", "open", "locked", "home", "above_horizon":
		value, isSwitch = 1, true
	case "off", "closed", "unlocked", "not_home", "below_horizon":
		value, isSwitch = 0, true
	}
	if isNumber || isSwitch {
		p.Field("value", value)
	}
	if !isNumber {
		p.Field("state", state)
	}
	for _, key := range slices.Sorted(maps.Keys(attributes)) {
		attribute := attributes[key]
		if key == "value" && (isNumber || isSwitch) || key == "state" && !isNumber {
			key += "_"
		}
		if key != unitKey {
			addAttribute(&p, key, attribute)
		}
	}
	return p.Line("0")
}

// addAttribute adds a number, or else a text. Lists and objects are no readings.
func addAttribute(p *influxdata.Point, key string, attribute any) {
	switch v := attribute.(type) {
	case float64, bool:
		p.Field(key, v)
	case nil:
		p.Field(key+"_str", "None")
	case string:
		if n, ok := number(v); ok {
			p.Field(key, n)
		} else {
			p.Field(key+"_str", v)
		}
	}
}

// number parses a finite number.
func number(text string) (float64, bool) {
	if text == "" || text[0] > '9' { // a word; an error would allocate
		return 0, false
	}
	v, err := strconv.ParseFloat(text, 64)
	return v, err == nil && !math.IsInf(v, 0)
}
