package main

import (
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/alecthomas/units"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/chunk/budget"
	"github.com/minitrue/minitrue/cmd/internal/gc"
	"github.com/minitrue/minitrue/ingest/inbox"
)

// memoryFlags say how much memory the node may use, and who has how much of it.
type memoryFlags struct {
	Memory string

	memory       int64          // bytes, of all
	seriesMemory int64          // of the labels of active series; for some time there may be twice as much
	cacheMemory  int64          // of decompressed parts of blocks
	brokerMemory int            // for each of these: large MQTT packets, messages for sessions, and bytes for sockets
	textMemory   int            // of exemplars, of metadata, and of what devices say about themselves: each
	queryMemory  *budget.Memory // of requests that read
	writeMemory  *budget.Memory // of requests that bring samples
}

// leastMemory is enough for a node with a few thousand series.
const leastMemory = 64 << 20

// leastHeap has room for queries beside the parts of a fixed size. The program itself takes 7 MiB,
// and a flush and a merge take 12 MiB each.
const leastHeap = 72 << 20

func (f *memoryFlags) register(s *pflag.FlagSet) {
	s.StringVar(&f.Memory, "memory", "", "how much memory the node may use, such as 2GB (default: half of what the machine has, or the container's limit allows; 75MB on a machine with 512MB)")
}

func (f *memoryFlags) settleMemory() (err error) {
	if f.Memory == "" {
		f.memory = max(available()/2, leastMemory)
	} else if f.memory, err = size(f.Memory); err != nil {
		return err
	}
	if err := check(f.memory >= leastMemory, "%s is less than 64MB", f.Memory); err != nil {
		return err
	}
	f.seriesMemory, f.cacheMemory, f.textMemory = f.memory/8, f.memory/8, int(min(f.memory/64, 64<<20))
	f.brokerMemory = int(min(f.memory/16, 256<<20))
	f.queryMemory, f.writeMemory = budget.Queries(f.memory/4), budget.Writes(f.memory/8)
	return nil
}

// inboxOptions limit what is remembered of MQTT messages. A topic takes up to 5 KiB, and a rejection
// up to 17 KiB.
func (f *memoryFlags) inboxOptions() inbox.Options {
	return inbox.Options{Topics: min(f.textMemory/(5<<10), 10_000), Rejections: min(f.textMemory/(17<<10), 1000), Facts: f.textMemory}
}

// available is the memory of the machine, or of the control group that this process runs in.
func available() int64 {
	machine, err := memlimit.FromSystem()
	if err != nil {
		machine = 2 << 30 // no system that Go runs on today
	}
	if machine < 600<<20 {
		machine = 150 << 20 // a small Raspberry Pi needs the rest for its other programs
	}
	if group, err := memlimit.FromCgroup(); err == nil {
		machine = min(machine, group)
	}
	return int64(machine)
}

// limitHeap leaves to Go's heap what memtables and series do not take, unless the environment has a
// GOMEMLIMIT. When a collection leaves more than three quarters of the heap in use, the query that
// holds the most ends.
func (f *flags) limitHeap(log *slog.Logger, reg prometheus.Registerer) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(f.memory-2*max(f.memtableSize, f.memtableMost)-2*f.seriesMemory, f.memory/4, leastHeap))
	}
	limit := debug.SetMemoryLimit(-1)
	metrics := promauto.With(reg)
	ended := metrics.NewCounter(prometheus.CounterOpts{Name: "minitrue_memory_ended_queries_total",
		Help: "Queries that were ended because the node was short of memory."})
	gc.After(func(live uint64) {
		if int64(live) > limit/4*3 && f.queryMemory.Relieve(time.Now()) {
			ended.Inc()
			log.Warn("ended the query that held the most memory, since the heap is full: see --memory", "bytes", live, "limit", limit)
		}
	})
	gauge := func(name, help, part string, value func() int64) {
		metrics.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"part": part}},
			func() float64 { return float64(value()) })
	}
	for part, b := range map[string]*budget.Memory{"queries": f.queryMemory, "writes": f.writeMemory} {
		gauge("minitrue_memory_budget_bytes", budgetHelp, part, b.Max)
		gauge("minitrue_memory_used_bytes", "Memory that requests in flight have asked for, by part of the budget.", part, b.Used)
	}
	gauge("minitrue_memory_budget_bytes", budgetHelp, "series", func() int64 { return f.seriesMemory })
	gauge("minitrue_memory_budget_bytes", budgetHelp, "cache", func() int64 { return f.cacheMemory })
	gauge("minitrue_memory_budget_bytes", budgetHelp, "all", func() int64 { return f.memory })
}

const budgetHelp = "Memory that the node may use, in all and by part: see --memory."

// size parses a number of bytes, such as 2GB.
func size(s string) (int64, error) {
	if s == "0" {
		return 0, nil
	}
	n, err := units.ParseBase2Bytes(s)
	if err == nil && n < 0 {
		err = fmt.Errorf("%s is negative, or too much", s)
	}
	return int64(n), err
}
