package influxdata

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/minitrue/minitrue/cmd/internal/flow"
)

// No export and no answer causes a panic. The size of reads does not change the samples.
func FuzzRead(f *testing.F) {
	f.Add("# DML\na\\ b,c=d e=\"f\ng\" 2\n%,domain=s,entity_id=x value=1 1\r\na x=1 3\nb=\"")
	f.Add(`{"results":[{"series":[{"name":"a","columns":["time","b"],"values":[[1,"x"],[2,null]]}]}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var got [2]strings.Builder
		for i, r := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			_ = ReadExport(t.Context(), r, Options{}, 0, func(r *flow.Run) error {
				_, err := fmt.Fprintln(&got[i], r.Labels, r.Floats)
				return err
			}, func(int64) error { return nil })
		}
		if got[0].String() != got[1].String() {
			t.Errorf("at once:\n%s\nbyte by byte:\n%s", &got[0], &got[1])
		}
		_ = tables(strings.NewReader(text), func(x table) error { return x.convert(NewConverter(Options{}), nil) })
	})
}
