package days

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/minitrue/minitrue/chunk"
)

// hourly returns a file for series 7, with a sample in each of so many hours since 1970.
func hourly(hours int64) *File {
	chunks := make([]chunk.Chunk, hours)
	for i := range hours {
		chunks[i].Observe(i*hour+5, 1)
	}
	var out bytes.Buffer
	w := Writer{Out: &out}
	w.Add(7, chunks)
	w.Finish()
	return &File{Data: out.Bytes()}
}

// Runs alone answer for each day of three years, also where the clocks change.
func TestWalk(t *testing.T) {
	const hours = 1100 * 24
	f := hourly(hours)
	for _, name := range []string{"UTC", "Europe/London", "Europe/Rome", "America/New_York", "Australia/Sydney"} {
		zone, _ := time.LoadLocation(name)
		sum, runs := 0.0, 0
		next, done := f.Walk(7, 0, math.MaxInt64, func(t int64) int64 {
			y, m, d := time.UnixMilli(t).In(zone).Date()
			return time.Date(y, m, d+1, 0, 0, 0, 0, zone).UnixMilli() - 1
		}, func(r *Run) { sum, runs = sum+r.Sum, runs+1 })
		if !done || sum != hours || runs > hours/12 {
			t.Errorf("%s: %d runs have %v samples, and chunk %d is next", name, runs, sum, next)
		}
	}
}

func FuzzRuns(f *testing.F) {
	good := hourly(30)
	f.Add(good.Data, uint8(3))
	f.Fuzz(func(t *testing.T, data []byte, h uint8) {
		if got := (&File{Data: data}).runs(&scratch{}, 7, int(h%24)); got != nil && !slices.Equal(got, good.runs(&scratch{}, 7, int(h%24))) {
			t.Errorf("damage gives the runs %v", got)
		}
	})
}
