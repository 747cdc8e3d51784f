package querytest

import (
	"fmt"
	"strings"
	"time"
)

// Query is a PromQL query at one time or several.
type Query struct {
	Text       string
	Start, End time.Time
	Step       time.Duration // 0: instant
	Lookback   time.Duration // 0 means the default
}

func (q Query) String() string {
	return fmt.Sprintf("%s from %d to %d step %v lookback %v", q.Text, q.Start.UnixMilli(), q.End.UnixMilli(), q.Step, q.Lookback)
}

func (r Random) one(of ...string) string { return of[r.IntN(len(of))] }

// Selector returns a random series selector.
func (r Random) Selector() string {
	if !r.Orderless && r.IntN(6) == 0 {
		return Spiky
	}
	return r.one("requests_total", "celsius", "drift", "odd_total", "requests_total", "celsius", `{__name__=~"celsius|drift"}`, `celsius{site="a"}`,
		`requests_total{rack=~".+"}`, `drift{site!="b"}`, `{site="c"}`, "nothing", `requests_total{device_id="d1"}`, `{__name__="requests_total",device_id=~"d[0-2]"}`)
}

func (r Random) modifiers() string {
	return r.one("", "", "", "", " offset 7m", " offset -3m", fmt.Sprintf(" @ %d", (r.Start+r.Int64N(r.Span))/1000), " @ start()", " @ end() offset 90s", " offset 1h")
}

func (r Random) leaf() string {
	if r.IntN(4) == 0 {
		return r.Selector() + r.modifiers()
	}
	if r.IntN(5) == 0 {
		f := r.word("changes(%s) resets(%s) irate(%s) idelta(%s) deriv(%s) predict_linear(%s,60) quantile_over_time(0.9,%s) stddev_over_time(%s) stdvar_over_time(%s)")
		return fmt.Sprintf(f, r.Selector()+"["+r.window()+"]"+r.modifiers())
	}
	f := r.one("rate", "increase", "delta", "sum_over_time", "count_over_time", "avg_over_time", "min_over_time", "max_over_time", "last_over_time", "present_over_time")
	extended := ""
	if !strings.HasSuffix(f, "_over_time") {
		extended = r.one("", "", " anchored", " smoothed")
	}
	return fmt.Sprintf("%s(%s[%s]%s%s)", f, r.Selector(), r.window(), extended, r.modifiers())
}

func (r Random) window() string {
	return r.one("1m", "5m", "17s", "30m", "1h", "3h", "13m7s", "2h")
}

func (r Random) grouped() string {
	return r.one("", " by (site)", " by (device_id)", " without (device_id)", " by (site, rack)", " by (nothing)", " by (__name__)", " without (site, rack)", " by (__type__, site)")
}

func (r Random) shape() string {
	if r.IntN(3) == 0 {
		return r.leaf()
	}
	return r.one("sum", "count", "avg", "min", "max", "group") + r.grouped() + " (" + r.leaf() + ")"
}

// top returns a topk or bottomk.
func (r Random) top() string {
	if !r.Orderless {
		return fmt.Sprintf("topk(2, %s)", r.shape())
	}
	// No two series of this metric have equal values.
	leaf := r.one("drift", `drift{site!="b"}`) + r.modifiers()
	if r.IntN(4) > 0 {
		leaf = fmt.Sprintf("%s(drift[%s]%s)", r.one("avg_over_time", "sum_over_time", "min_over_time", "max_over_time", "last_over_time"), r.window(), r.modifiers())
	}
	return fmt.Sprintf("%s%s (%d, %s)", r.one("topk", "bottomk"), r.grouped(), 1+r.IntN(4), leaf)
}

func (r Random) tree() string {
	switch r.IntN(9) {
	case 0:
		return fmt.Sprintf("%s / %s", r.shape(), r.shape())
	case 1:
		return fmt.Sprintf("sum by (site) (%s) / sum by (site) (%s) > 0", r.leaf(), r.leaf())
	case 2:
		return r.top()
	case 3:
		return fmt.Sprintf("-(%s) or %s", r.shape(), r.shape())
	case 4:
		return fmt.Sprintf("abs(%s) > %g", r.shape(), r.Float64()*100)
	case 5:
		return fmt.Sprintf("max_over_time((%s)[20m:3m])", r.shape())
	case 6:
		return fmt.Sprintf("quantile(0.7, %s)", r.leaf())
	case 7:
		return r.one("absent", "timestamp", "sort", "scalar", "ceil") + "(" + r.shape() + ")"
	}
	return fmt.Sprintf("%s unless on (site) %s", r.shape(), r.shape())
}

// Query returns a random query.
func (r Random) Query() Query {
	x := Query{Text: r.shape()}
	if r.IntN(4) == 0 {
		x.Text = r.tree()
	}
	if r.IntN(5) == 0 {
		x.Lookback = time.Duration(1+r.IntN(1200)) * time.Second
	}
	x.Start = time.UnixMilli(r.Time())
	x.End = x.Start
	if r.IntN(2) == 0 {
		x.Step = []time.Duration{time.Second * 15, time.Minute, 7 * time.Minute, time.Hour, 61 * time.Second}[r.IntN(5)]
		x.End = x.Start.Add(time.Duration(r.IntN(100)) * x.Step)
	}
	return x
}

// Time returns a time in ms during the samples or up to 20 minutes after them.
func (r Random) Time() int64 {
	t := r.Start + r.Int64N(r.Span+20*60*1000)
	return t - t%[]int64{1, 5000, 60_000}[r.IntN(3)]
}
