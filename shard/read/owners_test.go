package read

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/minitrue/minitrue/shard"
)

// unowned returns a series, a node that does not own it, and its owners.
func (c *readCluster) unowned(t *testing.T) (ls labels.Labels, self int, owners []uint16) {
	t.Helper()
	for d := range 1000 {
		ls = labels.FromStrings("__name__", "m", "device_id", fmt.Sprint("d", d))
		owners = c.ring.Owners(shard.Partition(ls, "device_id"))
		for i := range c.nodes {
			if !slices.Contains(owners, uint16(i)) {
				return ls, i, owners
			}
		}
	}
	t.Fatal("every node owns everything")
	return
}

// refuses makes a node answer with its digests only.
func (n *readNode) refuses() {
	f := func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/peer/v1/digests" {
			return true
		}
		http.Error(w, "no", http.StatusInternalServerError)
		return false
	}
	n.before.Store(&f)
}

// of is a question about one series and all times.
func of(ls labels.Labels) testQuery {
	q := testQuery{mint: math.MinInt64, maxt: math.MaxInt64}
	ls.Range(func(l labels.Label) { q.ms = append(q.ms, labels.MustNewMatcher(labels.MatchEqual, l.Name, l.Value)) })
	return q
}

// wantSamples reads a series by a node.
func (c *readCluster) wantSamples(t *testing.T, node int, ls labels.Labels, want int) {
	t.Helper()
	q := of(ls)
	got, err := scanAll(t.Context(), c.nodes[node].reader, q)
	if err != nil || len(got[ls.String()]) != want {
		t.Errorf("scan: %d of %d samples, %v", len(got[ls.String()]), want, err)
	}
	s, err := c.nodes[node].reader.Aggregate(t.Context(), q.mint, q.maxt, q.ms...)
	if err != nil || s.Samples != uint64(want) {
		t.Errorf("aggregate: %d of %d samples, %v", s.Samples, want, err)
	}
}

// When a replica fails, the one that it was to be compared with takes its place: then a third is to
// be heard of the newest data.
func TestThirdReplicaIsHeard(t *testing.T) {
	c := newReadCluster(t, 4, 3, Options{Fresh: time.Hour})
	ls, self, owners := c.unowned(t)
	old, fresh := written{ls: ls, t: firstTime, v: 1}, written{ls: ls, t: lastTime - 1000, v: 2}
	for _, o := range owners {
		appendTo(t, c.nodes[o].store, []written{old})
	}
	appendTo(t, c.nodes[owners[0]].store, []written{fresh})
	appendTo(t, c.nodes[owners[2]].store, []written{fresh})
	c.wantSamples(t, self, ls, 2)
	c.nodes[owners[0]].refuses()
	c.wantSamples(t, self, ls, 2)
}

// When all replicas that were found equal fail, the others are enough if they are as many as must
// be heard.
func TestOthersAreEnough(t *testing.T) {
	c := newReadCluster(t, 5, 4, Options{Fresh: time.Hour})
	ls, self, owners := c.unowned(t)
	for i, o := range owners {
		appendTo(t, c.nodes[o].store, []written{{ls: ls, t: firstTime, v: 1}})
		if i != 3 {
			appendTo(t, c.nodes[o].store, []written{{ls: ls, t: firstTime + 1, v: 2}})
		}
		if i != 2 {
			appendTo(t, c.nodes[o].store, []written{{ls: ls, t: lastTime - 1, v: 3}})
		}
	}
	c.nodes[owners[0]].refuses()
	c.nodes[owners[1]].refuses()
	c.wantSamples(t, self, ls, 3)
	q := of(ls)
	if s, err := c.nodes[self].reader.Aggregate(t.Context(), q.mint, firstTime+1000, q.ms...); err != nil || s.Samples != 2 {
		t.Errorf("aggregate of what is old: %d samples, %v", s.Samples, err)
	}
	c.nodes[owners[2]].refuses()
	_, err := scanAll(t.Context(), c.nodes[self].reader, of(ls))
	wantUnavailable(t, "scan", err, c.nodes[self].View().Members[owners[2]].DisplayName())
}
