package gossip

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/shard"
)

// A node dies for good while another one leaves. One command leads out: no partition waits for the
// dead.
func TestADeadNodeDoesNotHoldUpAChange(t *testing.T) {
	rows := []struct {
		name string
		do   func(w *world, a *node)
		left []string // names of those that are there in the end
	}{
		{"forgotten", func(_ *world, a *node) {
			if err := a.Forget("n3"); err != nil {
				t.Error(err)
			}
		}, []string{"n1"}},
		{"replaced", func(w *world, a *node) {
			o := w.options(4, addrOf(1))
			o.Replaces = "n3"
			d := w.start(o)
			sees(t, a, "n4 is there", func(v *shard.View) bool { return v.Ring.Index(d.ID()) >= 0 })
		}, []string{"n1", "n4"}},
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			w := newWorld(t)
			a, b, c := three(w)
			if err := a.Leave("n2"); err != nil {
				t.Fatal(err)
			}
			w.kill(c)
			sees(t, a, "n3 is down", up(c.ID(), false))
			if s := a.Status(); !slices.ContainsFunc(s.Warnings, func(text string) bool { return strings.Contains(text, "minitruectl ring forget n3") }) {
				t.Errorf("no warning says what helps: %q", s.Warnings)
			}
			row.do(w, a)
			agree(t, a, b)
			v := a.View()
			for p := range uint16(shard.Partitions) {
				if next := v.Ring.Next(p); !slices.Equal(next, []uint16{uint16(v.Self)}) {
					t.Fatalf("partition %d goes to %v, and the only one that stays is %d", p, next, v.Self)
				}
			}
			until(t, "n2 leaves", func() error { return b.Left(t.Context(), b.View().Ring.Epoch()) })
			sees(t, a, "both are gone", func(v *shard.View) bool {
				var names []string
				for _, m := range v.Members {
					names = append(names, m.Name)
				}
				slices.Sort(names)
				return slices.Equal(names, row.left)
			})
			if err := ended(t, b); !errors.Is(err, ErrRemoved) {
				t.Errorf("the node that left ends with: %v", err)
			}
		})
	}
}
