package compact

import (
	"cmp"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/minitrue/minitrue/chunk"
	"github.com/minitrue/minitrue/chunk/block"
)

// Day is the length of the aligned windows that are downsampled as a whole: (start, start+Day].
const Day = 24 * time.Hour

// A DownsampleJob makes the buckets of some days from blocks of a finer resolution.
type DownsampleJob struct {
	Resolution int64 // length of the buckets; ms
	Days       []block.Coverage
	Sources    []ulid.ULID // blocks with samples or finer buckets of these days
	Old        ulid.ULID   // block of this resolution that has these days already and is replaced; zero means none
}

// maxDays bounds the days of a job, and thus the memory for a series.
const maxDays = 32

// mostDays bounds how far back a block is downsampled. A sample with a wrong year would otherwise
// cost a lot.
const mostDays = 20_000

// PlanDownsample returns the jobs to downsample blocks of one resolution (ms; 0 means samples) to a
// coarser one.
//
// A day is due when it is over, all its blocks are older than Options.Quiet, and a flush has
// brought samples since its buckets were made. So late samples also reach the buckets. empty are
// days without samples. The result depends on the arguments only.
func PlanDownsample(metas []block.Meta, now int64, from, to int64, empty []block.Coverage, o Options) []DownsampleJob {
	o = o.withDefaults()
	p := downPlanner{now: now, Options: o, to: to, due: map[int64]*block.Coverage{}, made: []block.Meta{{Origin: block.Origin{Covers: empty}}}}
	for _, m := range metas {
		switch m.Resolution {
		case from:
			p.source(m)
			p.sources = append(p.sources, m)
		case to:
			p.made = append(p.made, m)
		}
	}
	return p.jobs()
}

// PlanReceived returns the jobs that add a downsampled block of another node to the own ones. A day
// keeps its generation, and a new day has 0. So the own samples of each day still get their turn.
func PlanReceived(metas []block.Meta, received block.Meta) (jobs []DownsampleJob) {
	add := func(old ulid.ULID, days []block.Coverage) {
		if len(days) > 0 {
			jobs = append(jobs, DownsampleJob{Resolution: received.Resolution, Days: days, Sources: []ulid.ULID{received.ULID}, Old: old})
		}
	}
	rest := slices.Clone(received.Covers)
	for i := range rest {
		rest[i].Generation = 0
	}
	for _, m := range metas {
		if m.Resolution == received.Resolution {
			add(m.ULID, without(m.Covers, without(m.Covers, rest))) // the days that both have
			rest = without(rest, m.Covers)
		}
	}
	add(ulid.ULID{}, rest)
	return jobs
}

type downPlanner struct {
	Options
	now     int64
	to      int64
	sources []block.Meta
	made    []block.Meta
	due     map[int64]*block.Coverage // by the end of the day
	young   []block.Meta
}

// source notes the days of a block that may be due.
func (p *downPlanner) source(m block.Meta) {
	day := Day.Milliseconds()
	if !p.Force && int64(m.ULID.Time())+p.Quiet.Milliseconds() > p.now {
		p.young = append(p.young, m)
	}
	last := min(chunk.BucketEnd(m.MaxTime, day), p.now-p.Grace.Milliseconds())
	for end := max(chunk.BucketEnd(m.MinTime, day), last/day*day-mostDays*day); end <= last; end += day {
		c := p.due[end]
		if c == nil {
			c = &block.Coverage{Start: end - day, End: end}
			p.due[end] = c
		}
		c.Generation = max(c.Generation, m.Generation)
	}
}

// jobs drops days that are not due, and groups the others by the block that has their buckets.
func (p *downPlanner) jobs() []DownsampleJob {
	for end, c := range p.due {
		if Covered(p.made, *c) || slices.ContainsFunc(p.young, func(m block.Meta) bool { return touches(m, *c) }) {
			delete(p.due, end)
		}
	}
	days := make([]block.Coverage, 0, len(p.due))
	for _, c := range p.due {
		days = append(days, *c)
	}
	slices.SortFunc(days, func(a, b block.Coverage) int { return cmp.Compare(a.End, b.End) })
	var jobs []DownsampleJob
	most := maxDays
	if p.MaxRange > 0 {
		most = min(max(int(p.MaxRange/Day), 1), maxDays)
	}
	open := map[ulid.ULID]int{} // the job for the days of a block
	for _, d := range days {
		old := p.owner(d)
		i, ok := open[old]
		if !ok || len(jobs[i].Days) >= most {
			if ok && old != (ulid.ULID{}) {
				continue // the other days are due again when the block is replaced
			}
			i = len(jobs)
			open[old] = i
			jobs = append(jobs, DownsampleJob{Resolution: p.to, Old: old})
		}
		jobs[i].Days = append(jobs[i].Days, d)
	}
	for i := range jobs {
		for _, m := range p.sources {
			if slices.ContainsFunc(jobs[i].Days, func(d block.Coverage) bool { return touches(m, d) }) {
				jobs[i].Sources = append(jobs[i].Sources, m.ULID)
			}
		}
		slices.SortFunc(jobs[i].Sources, ulid.ULID.Compare)
	}
	return jobs
}

// owner returns the block that has the old buckets of a day.
func (p *downPlanner) owner(d block.Coverage) ulid.ULID {
	for _, m := range p.made[1:] {
		if slices.ContainsFunc(m.Covers, func(c block.Coverage) bool { return c.Start < d.End && d.Start < c.End }) {
			return m.ULID
		}
	}
	return ulid.ULID{}
}

func touches(m block.Meta, c block.Coverage) bool { return m.MinTime <= c.End && m.MaxTime > c.Start }

// Covered reports whether downsampled blocks have all days of a range, made from all flushes up to
// its generation.
func Covered(made []block.Meta, want block.Coverage) bool {
	day := Day.Milliseconds()
	last := chunk.BucketEnd(want.End, day)
	for end := max(chunk.BucketEnd(want.Start+1, day), last-mostDays*day); end <= last; end += day {
		if !slices.ContainsFunc(made, func(m block.Meta) bool {
			return slices.ContainsFunc(m.Covers, func(c block.Coverage) bool {
				return c.Start <= end-day && end <= c.End && c.Generation >= want.Generation
			})
		}) {
			return false
		}
	}
	return true
}

// JoinCoverage returns the union of coverages. No day may be in two of them.
func JoinCoverage(cs ...[]block.Coverage) []block.Coverage {
	all := slices.Concat(cs...)
	slices.SortFunc(all, func(a, b block.Coverage) int { return cmp.Compare(a.Start, b.Start) })
	out := all[:0]
	for _, c := range all {
		if n := len(out); n > 0 && out[n-1].End == c.Start && out[n-1].Generation == c.Generation {
			out[n-1].End = c.End
			continue
		}
		out = append(out, c)
	}
	return out
}
