package aggregate

import (
	"errors"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
)

// writeParquet writes the table with typed columns. Its times are timestamps in UTC.
func (t *table) writeParquet(w io.Writer) (err error) {
	out := parquet.NewWriter(w, t.schema(), parquet.Compression(&parquet.Snappy), parquet.MaxRowsPerRowGroup(1<<17),
		parquet.PageBufferSize(32<<10))
	row := make(parquet.Row, len(t.columns))
	t.rows(func(cells []parquet.Value) {
		for i, v := range cells {
			if row[i] = v.Level(0, 1, i); v.IsNull() {
				row[i] = v.Level(0, 0, i)
			}
		}
		if err == nil {
			_, err = out.WriteRows([]parquet.Row{row})
		}
	})
	return errors.Join(err, out.Close())
}

// schema returns the columns. If two have the same name, the first one gets an underscore.
func (t *table) schema() *parquet.Schema {
	types := [...]parquet.Node{
		kindLabel: parquet.Encoded(parquet.String(), &parquet.RLEDictionary), kindTime: parquet.Timestamp(parquet.Millisecond),
		kindNumber: parquet.Leaf(parquet.DoubleType), kindCount: parquet.Int(64),
	}
	root := ordered{parquet.Group{}, make([]parquet.Field, len(t.columns))}
	for i, c := range slices.Backward(t.columns) {
		for root.Group[c.name] != nil {
			c.name += "_"
		}
		node := parquet.Optional(types[c.kind])
		root.Group[c.name], root.fields[i] = node, parquet.Group{c.name: node}.Fields()[0]
	}
	return parquet.NewSchema("query", root)
}

// ordered is a group that keeps the order of its fields. The library would sort them by name.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

func (o ordered) Fields() []parquet.Field { return o.fields }
