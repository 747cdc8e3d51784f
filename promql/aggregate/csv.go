package aggregate

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"
)

// writeCSV writes the table for spreadsheets. Its times are those of the zone.
func (t *table) writeCSV(w io.Writer, zone *time.Location) error {
	out := csv.NewWriter(w)
	texts := make([]string, len(t.columns))
	for i, c := range t.columns {
		texts[i] = harmless(c.name)
	}
	_ = out.Write(texts) // Error reports a failure
	t.rows(func(cells []parquet.Value) {
		for i, v := range cells {
			texts[i] = t.columns[i].kind.text(v, zone)
		}
		_ = out.Write(texts)
	})
	out.Flush()
	return out.Error()
}

func (k kind) text(v parquet.Value, zone *time.Location) string {
	switch {
	case v.IsNull():
		return ""
	case k == kindLabel:
		return harmless(v.String())
	case k == kindTime:
		return time.UnixMilli(v.Int64()).In(zone).Format("2006-01-02 15:04:05.999")
	case k == kindCount:
		return strconv.FormatInt(v.Int64(), 10)
	}
	return strings.Trim(string(appendNumber(nil, v.Double())), `"`) // JSON quotes NaN and infinities
}

// harmless puts an apostrophe before a text that begins like a formula. Spreadsheets run formulas,
// and anybody can name a device.
func harmless(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}
