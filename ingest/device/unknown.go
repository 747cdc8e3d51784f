package device

import (
	"bytes"
	"cmp"
	"unicode"
	"unicode/utf8"

	"github.com/minitrue/minitrue/ingest/device/message"
	"github.com/minitrue/minitrue/ingest/reading"
)

// times are the fields in which devices send the time of their readings, best first.
var times = [][]string{
	{"timestamp"}, {"time"}, {"ts"}, {"Time"}, {"Timestamp"}, {"datetime"}, {"date_time"}, {"measured_at"}, {"reported_at"}, {"received_at"}, {"last_seen"}, {"_timestamp"}, {"t"},
}

// unknown reads messages that no other family knows. The topic is the device.
//
//	{"oil":{"temp":61.3}}   oil_temp{device_id=topic}
//	{"volts":[3.1,3.2]}     volts{device_id=topic,channel="0"} and channel="1"
//	612                     value{device_id=topic}
func (d *Decoder) unknown(m *message.Message) bool {
	switch {
	case len(m.Payload) == 0:
		return m.Ignore("it is empty, as when a retained message is cleared")
	case m.JSON() && m.Doc.Find(0, "metric_name") > 0 && m.Doc.Find(0, "value") > 0:
		m.Set.Own(reading.Place{}, m.Payload, message.AtReceipt)
	case m.JSON() && m.Doc.Node(0).Kind == reading.Object:
		object(m, 0)
	case m.JSON():
		list(m)
	case !utf8.Valid(m.Payload) || bytes.ContainsFunc(bytes.TrimSpace(m.Payload), unicode.IsControl):
		return m.Ignore("it is neither JSON nor a number nor a text")
	default:
		m.Set.AddText(m.From(m.Topic), d.plainName(m), m.Text())
	}
	return true
}

// plainName returns the metric for a payload that is a single value. A description for Home
// Assistant may contain it.
func (d *Decoder) plainName(m *message.Message) string {
	if m.Probe {
		return "value"
	}
	return cmp.Or(d.catalog.Metric(m.Topic), "value")
}

// object adds the readings in object i, with the time in it.
func object(m *message.Message, i int) {
	of, at := m.From(m.Topic), -1
	for _, path := range times {
		j := m.Doc.Find(i, path...)
		if t, ok := m.Doc.Time(i, m.Received, path...); ok {
			of.Time, at = t, j
			break
		}
	}
	m.Doc.Each(i, func(j int, n *reading.Node) {
		if j != at {
			m.Field(of, j, reading.Name(n.Key))
		}
	})
}

// list reads an array. Objects with their own time are successive readings of one device.
func list(m *message.Message) {
	timed := false
	m.Doc.Each(0, func(i int, n *reading.Node) {
		for _, path := range times {
			_, ok := m.Doc.Time(i, m.Received, path...)
			timed = timed || ok && n.Kind == reading.Object
		}
	})
	if !timed {
		m.Field(m.From(m.Topic), 0, "value")
		return
	}
	m.Doc.Each(0, func(i int, n *reading.Node) {
		if n.Kind == reading.Object {
			object(m, i)
		}
	})
}
