package promql

import (
	"encoding/json"
	"math"
	"strconv"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/stats"
)

// queryData writes the result of a query. It writes the statistics unless they are nil.
func (e *encoder) queryData(v parser.Value, st stats.QueryStats) {
	e.raw(`{"resultType":"`)
	e.raw(string(v.Type()))
	e.raw(`","result":`)
	switch v := v.(type) {
	case prom.Vector:
		e.vector(v)
	case prom.Matrix:
		e.matrix(v)
	case prom.Scalar:
		e.buf = appendTime(append(e.buf, '['), v.T)
		e.raw(`,"`)
		e.buf = strconv.AppendFloat(e.buf, v.V, 'f', -1, 64)
		e.raw(`"]`)
	case prom.String:
		e.buf = appendTime(append(e.buf, '['), v.T)
		e.raw(",")
		e.string(v.V)
		e.raw("]")
	}
	if st != nil {
		b, err := json.Marshal(st.Builtin())
		if err != nil && e.err == nil {
			e.err = err
		}
		e.raw(`,"stats":`)
		e.buf = append(e.buf, b...)
	}
	e.raw("}")
}

func (e *encoder) vector(v prom.Vector) {
	e.raw("[")
	var at []byte // the common time of all samples
	for i := range v {
		s := &v[i]
		if i == 0 || s.T != v[i-1].T {
			at = append(appendTime(append(at[:0], `,"value":[`...), s.T), `,`...)
		}
		if i > 0 {
			e.raw(",")
		}
		e.raw(`{"metric":`)
		e.buf = appendLabels(e.buf, s.Metric)
		if s.H == nil {
			e.buf = append(appendQuoted(append(e.buf, at...), s.F), ']')
			e.spill()
		} else {
			e.raw(`,"histogram":`)
			e.histogram(s.T, s.H)
		}
		e.raw("}")
		if e.err != nil {
			return
		}
	}
	e.raw("]")
}

func (e *encoder) matrix(m prom.Matrix) {
	e.raw("[")
	for i := range m {
		s := &m[i]
		if i > 0 {
			e.raw(",")
		}
		e.raw(`{"metric":`)
		e.buf = appendLabels(e.buf, s.Metric)
		e.floats(s.Floats)
		open := `,"histograms":[`
		for _, p := range s.Histograms {
			e.raw(open)
			open = ","
			e.histogram(p.T, p.H)
		}
		if len(s.Histograms) > 0 {
			e.raw("]")
		}
		e.raw("}")
		if e.err != nil {
			return
		}
	}
	e.raw("]")
}

// stamp is the text that opens a point, such as [1700000000," with its time in ms.
type stamp struct {
	t    int64
	n    uint8
	text [31]byte
}

// floats writes the points of a series. Series share their times, and a sensor often repeats its
// value, so both texts are reused.
func (e *encoder) floats(points []prom.FPoint) {
	if len(points) == 0 {
		return
	}
	b := append(e.buf, `,"values":`...)
	var value []byte // the text of the previous value, while it is in the buffer
	separator := byte('[')
	for i, p := range points {
		s := &e.stamps[uint(i)%uint(len(e.stamps))]
		if s.t != p.T || s.n == 0 {
			s.t, s.n = p.T, uint8(len(append(appendTime(append(s.text[:0], '['), p.T), `,"`...)))
		}
		b, separator = append(append(b, separator), s.text[:s.n]...), ','
		if from := len(b); value != nil && math.Float64bits(p.F) == math.Float64bits(points[i-1].F) {
			b = append(b, value...)
		} else {
			b = appendFloat(b, p.F)
			value = b[from:]
		}
		if b = append(b, `"]`...); len(b) >= flushSize {
			e.buf = b
			e.flush()
			b, value = e.buf, nil
		}
	}
	e.buf = append(b, ']')
}

func (e *encoder) histogram(t int64, h *histogram.FloatHistogram) {
	b := appendTime(append(e.buf, '['), t)
	b = appendHistogram(append(b, ','), h)
	e.buf = append(b, ']')
	e.spill()
}

// labelSets writes the answer for series.
func (e *encoder) labelSets(sets []labels.Labels) {
	e.raw("[")
	for i, ls := range sets {
		if i > 0 {
			e.raw(",")
		}
		e.buf = appendLabels(e.buf, ls)
		e.spill()
	}
	e.raw("]")
}

// exemplars writes the answer for query_exemplars.
func (e *encoder) exemplars(res []exemplar.QueryResult) {
	e.raw("[")
	for i, s := range res {
		if i > 0 {
			e.raw(",")
		}
		e.raw(`{"seriesLabels":`)
		e.buf = appendLabels(e.buf, s.SeriesLabels)
		e.raw(`,"exemplars":[`)
		for j, x := range s.Exemplars {
			if j > 0 {
				e.raw(",")
			}
			e.raw(`{"labels":`)
			e.buf = appendLabels(e.buf, x.Labels)
			e.buf = appendQuoted(append(e.buf, `,"value":`...), x.Value)
			e.buf = appendTime(append(e.buf, `,"timestamp":`...), x.Ts)
			e.raw("}")
			e.spill()
		}
		e.raw("]}")
	}
	e.raw("]")
}
