package influxdata

import (
	"fmt"
	"strings"
)

// Point writes a line. Call Begin, then Tag, then Field, and then Line. It checks nothing, because
// the converter reports a bad line.
type Point struct {
	text   []byte
	fields int
}

// Begin starts a new line.
func (p *Point) Begin(measurement string) {
	p.text, p.fields = escaped(p.text[:0], measurement, ", "), 0
}

// Tag adds a tag, unless its value is empty.
func (p *Point) Tag(key, value string) {
	if value != "" {
		p.key(',', key)
		p.text = escaped(p.text, value, ",= ")
	}
}

// Field adds a float64, a json.Number, a bool or a string. It skips nil.
func (p *Point) Field(key string, value any) {
	if value == nil {
		return
	}
	if p.fields++; p.fields == 1 {
		p.key(' ', key)
	} else {
		p.key(',', key)
	}
	if text, ok := value.(string); ok {
		p.text = append(escaped(append(p.text, '"'), text, `"\`), '"')
	} else {
		p.text = fmt.Append(p.text, value)
	}
}

// Line adds the timestamp and returns the line. It is valid until the next Begin.
func (p *Point) Line(timestamp string) []byte {
	p.text = append(append(p.text, ' '), timestamp...)
	return p.text
}

func (p *Point) key(separator byte, key string) {
	p.text = append(escaped(append(p.text, separator), key, ",= "), '=')
}

func escaped(dst []byte, text, special string) []byte {
	for i := range len(text) {
		if strings.IndexByte(special, text[i]) >= 0 {
			dst = append(dst, '\\')
		}
		dst = append(dst, text[i])
	}
	return dst
}
