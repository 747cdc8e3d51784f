package shard

import "testing"

// A node without gossip still writes by the old ring. If the node that leaves accepted that, it
// would take the only copy with it.
func TestAccepts(t *testing.T) {
	old, _ := NewRing([]Node{{ID: "a", State: Active}, {ID: "b", State: Active}}, 1)
	ring, _ := NewRing([]Node{{ID: "a", State: Leaving}, {ID: "b", State: Active}}, 1)
	for _, r := range []struct {
		name        string
		self, owner int
		by          *Ring
		want        bool
	}{
		{"the node that leaves", 0, 0, ring, true},
		{"the node that leaves, by the old ring", 0, 0, old, false},
		{"the node that stays, by the old ring", 1, 1, old, true},
		{"the next owner", 1, 0, ring, true},
		{"no owner", 0, 1, ring, false},
		{"no member", -1, 0, ring, false},
	} {
		for p := range ring.Owned(r.owner).Partitions() {
			if got := (&View{Ring: ring, Self: r.self}).Accepts(r.by.Epoch(), p); got != r.want {
				t.Fatalf("%s: %v for partition %d", r.name, got, p)
			}
		}
	}
}
