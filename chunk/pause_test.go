package chunk

import (
	"math/rand/v2"
	"testing"
)

// Pauses finds the longest pause to the millisecond, in both encodings.
func TestPauses(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		step, jitter, unit := 2+r.Int64N(1000), int64(1)<<r.IntN(14), []int64{1, 1000}[r.IntN(2)]
		times, longest := []int64{r.Int64N(1e12)}, int64(0)
		for i := range 1 + r.IntN(300) {
			pause := (step + r.Int64N(jitter) + r.Int64N(300)/299*r.Int64N(1e6)) * unit
			times, longest = append(times, times[i]+pause), max(longest, pause)
		}
		d, _ := new(denseEncoder).encode(nil, times, make([]float64, len(times)))
		x, err := d.Decode()
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []Chunk{d, {Stats: d.Stats, Encoding: XOR, Data: x.Bytes()}} {
			if c.Pauses(longest) || !c.Pauses(longest-1) {
				t.Fatalf("%v: the longest pause is not %d in %v", c.Encoding, longest, times)
			}
		}
	}
}
