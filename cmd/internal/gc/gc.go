package gc

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Most of a node's memory is outside Go's heap, and the heap has few pointers. So it may grow by
// half between two collections. On small heaps this would cause dozens of collections a second
// under load. So the heap may always grow by at least spare.
//
// The stacks of thousands of connections make each collection slow. So the heap may grow by a
// multiple of their size too. The memory limit still holds.
const (
	growth   = 50       // percent
	spare    = 24 << 20 // bytes
	perStack = 6        // bytes of growth for each byte of stacks
)

// Tune sets Go's garbage collector to growth and spare, unless GOGC is set.
func Tune() {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := growth
	debug.SetGCPercent(percent)
	stacks := []metrics.Sample{{Name: "/gc/scan/stack:bytes"}}
	After(func(live uint64) {
		metrics.Read(stacks)
		want := max(growth, int(max(spare, perStack*stacks[0].Value.Uint64())*100/max(live, 1<<20)))
		// Changing it stops the world.
		if want < percent*4/5 || want > percent*5/4 || want == growth && percent != growth {
			percent = want
			debug.SetGCPercent(percent)
		}
	})
}

// After calls f after each collection with the size of the live heap in bytes.
func After(f func(live uint64)) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	type sentinel struct{ _ [16]byte }
	var again func(*sentinel)
	again = func(s *sentinel) {
		metrics.Read(sample)
		f(sample[0].Value.Uint64())
		runtime.SetFinalizer(s, again) // the next collection finds the sentinel unreachable again
	}
	runtime.SetFinalizer(&sentinel{}, again)
}
