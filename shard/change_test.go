package shard

import (
	"slices"
	"testing"
)

func TestChanges(t *testing.T) {
	base := uuids(6, 7)
	with := func(change func(n []Node)) []Node {
		nodes := slices.Clone(base)
		change(nodes)
		return nodes
	}
	rows := []struct {
		name   string
		nodes  []Node
		change int // index in base, −1: none
	}{
		{"all are active", base, -1},
		{"one joins", with(func(n []Node) { n[2].State, n[2].Since = Joining, 5 }), 2},
		{"one leaves", with(func(n []Node) { n[2].State, n[2].Since = Leaving, 5 }), 2},
		{"the earlier of two ends the change", with(func(n []Node) { n[1].State, n[1].Since, n[4].State, n[4].Since = Joining, 6, Joining, 5 }), 4},
		{"a leaver before a joiner", with(func(n []Node) { n[1].State, n[1].Since, n[4].State, n[4].Since = Leaving, 6, Joining, 5 }), 1},
		{"two leave together", with(func(n []Node) { n[1].State, n[1].Since, n[4].State, n[4].Since = Leaving, 6, Leaving, 5 }), 4},
		{"an observer is no change", with(func(n []Node) { n[3].State, n[3].Observer = Joining, true }), -1},
	}
	for _, row := range rows {
		r := ringOf(t, row.nodes, 3)
		want := -1
		if row.change >= 0 {
			want = r.Index(base[row.change].ID)
		}
		if r.Change() != want || r.Changing() != (want >= 0) {
			t.Errorf("%s: the change is node %d, want %d", row.name, r.Change(), want)
		}
		checkChange(t, row.name, r)
	}
}

// checkChange checks the properties that every ring must have.
func checkChange(t *testing.T, name string, r *Ring) {
	t.Helper()
	var owned, written []*Set
	for i := range r.Nodes() {
		owned, written = append(owned, r.Owned(i)), append(written, r.Written(i))
	}
	for p := range uint16(Partitions) {
		owners, next, writers := r.Owners(p), r.Next(p), r.Writers(p)
		for _, o := range writers {
			if !slices.Contains(owners, o) && !slices.Contains(next, o) {
				t.Fatalf("%s: partition %d is written to %d, which has no part in it", name, p, o)
			}
		}
		for _, o := range slices.Concat(owners, next) {
			if !slices.Contains(writers, o) {
				t.Fatalf("%s: partition %d is not written to %d", name, p, o)
			}
		}
		for i, n := range r.Nodes() {
			is, will := slices.Contains(owners, uint16(i)), slices.Contains(next, uint16(i))
			switch {
			case n.Observer && (is || will), n.State == Joining && is,
				n.State == Joining && will && !slices.Contains(r.Coming(), i), n.State == Leaving && will:
				t.Fatalf("%s: partition %d goes from %v to %v, and node %d is %v", name, p, owners, next, i, n.State)
			}
			if is != owned[i].Has(p) || slices.Contains(writers, uint16(i)) != written[i].Has(p) {
				t.Fatalf("%s: the sets of node %d and the owners of partition %d differ", name, i, p)
			}
		}
	}
}

func TestJoinTogether(t *testing.T) {
	base := uuids(6, 7)
	joins := func(since int64, replaces string) Node {
		return Node{State: Joining, Since: since, Replaces: replaces}
	}
	for _, row := range []struct {
		name  string
		nodes []Node // they replace the last ones of base
		want  []int  // indexes in base
	}{
		{"none", nil, nil},
		{"at once", []Node{joins(5, ""), joins(5, ""), joins(7, "")}, []int{3, 4, 5}},
		{"one comes late", []Node{joins(5, ""), joins(5+joinGap, ""), joins(6+2*joinGap, "")}, []int{3, 4}},
		{"a replacement comes first", []Node{joins(6, ""), joins(5, base[0].ID), joins(7, "")}, []int{4}},
		{"a replacement waits", []Node{joins(5, ""), joins(6, base[0].ID), joins(7, "")}, []int{3, 5}},
		{"an observer has nothing to copy", []Node{joins(5, ""), {State: Joining, Since: 5, Observer: true}}, []int{4}},
		{"a node leaves before", []Node{joins(5, ""), {State: Leaving, Since: 9}}, nil},
	} {
		nodes := slices.Clone(base)
		for i, n := range row.nodes {
			at := len(nodes) - len(row.nodes) + i
			n.ID = nodes[at].ID
			nodes[at] = n
		}
		r := ringOf(t, nodes, 3)
		var want []int
		for _, i := range row.want {
			want = append(want, r.Index(base[i].ID))
		}
		if slices.Sort(want); !slices.Equal(r.Coming(), want) {
			t.Errorf("%s: nodes %v join, want %v", row.name, r.Coming(), want)
		}
		checkChange(t, row.name, r)
		for _, i := range r.Coming() {
			nodes[slices.IndexFunc(nodes, func(n Node) bool { return n.ID == r.Nodes()[i].ID })].State = Active
		}
		if after := ringOf(t, nodes, 3); len(want) > 0 && row.want[0] == 3 {
			for p := range uint16(Partitions) {
				if got, want := after.Owners(p), r.Next(p); !slices.Equal(got, want) {
					t.Fatalf("%s: partition %d is on %v when the change is over, want %v", row.name, p, got, want)
				}
			}
		}
	}
}

func TestReplacementTakesExactlyThePlace(t *testing.T) {
	nodes := uuids(6, 9)
	nodes[5].State, nodes[5].Place, nodes[5].Replaces = Joining, nodes[2].ID, nodes[2].ID
	r := ringOf(t, nodes, 3)
	old, heir := r.Index(nodes[2].ID), r.Index(nodes[5].ID)
	for p := range uint16(Partitions) {
		want := slices.Clone(r.Owners(p))
		if i := slices.Index(want, uint16(old)); i >= 0 {
			want[i] = uint16(heir)
		}
		if !slices.Equal(r.Next(p), want) {
			t.Fatalf("partition %d goes from %v to %v", p, r.Owners(p), r.Next(p))
		}
	}
	nodes[5].State, nodes[5].Replaces = Active, ""
	after := ringOf(t, slices.Delete(nodes, 2, 3), 3)
	for p := range uint16(Partitions) {
		if got, want := ids(after, after.Owners(p)), ids(r, r.Next(p)); !slices.Equal(got, want) {
			t.Fatalf("partition %d is on %v when the replacement is over, want %v", p, got, want)
		}
	}
}

func TestResize(t *testing.T) {
	nodes := uuids(5, 11)
	for _, row := range []struct{ from, to int }{{1, 3}, {3, 2}, {2, 3}, {3, 9}} {
		r, err := NewResizedRing(nodes, row.from, Resize{To: row.to, Since: 3})
		if err != nil {
			t.Fatal(err)
		}
		if r.Resizing() != row.to || !r.Changing() || r.Change() != -1 || r.Replication() != row.from {
			t.Errorf("from %d to %d copies: resizing to %d, change %d", row.from, row.to, r.Resizing(), r.Change())
		}
		checkChange(t, "resize", r)
		now, next := ringOf(t, nodes, row.from), ringOf(t, nodes, row.to)
		for p := range uint16(Partitions) {
			if !slices.Equal(r.Owners(p), now.Owners(p)) || !slices.Equal(r.Next(p), next.Owners(p)) {
				t.Fatalf("from %d to %d copies: partition %d goes from %v to %v", row.from, row.to, p, r.Owners(p), r.Next(p))
			}
		}
	}
	nodes[2].State, nodes[2].Since = Leaving, 2
	if r, err := NewResizedRing(nodes, 2, Resize{To: 3, Since: 3}); err != nil || r.Resizing() != 0 || r.Change() < 0 {
		t.Errorf("a later resize goes before a node that leaves: %v", err)
	}
	if r, err := NewResizedRing(nodes, 2, Resize{To: 3, Since: 1}); err != nil || r.Resizing() != 0 || r.Change() < 0 {
		t.Errorf("an earlier resize goes before a node that leaves: %v", err)
	}
}

func TestCopying(t *testing.T) {
	nodes := uuids(3, 13)
	two := ringOf(t, nodes[:2], 2)
	if n := two.Copying(0).Len(); n > 0 {
		t.Errorf("nothing changes, and %d partitions are to be copied", n)
	}
	nodes[2].State, nodes[2].Since = Joining, 1
	r := ringOf(t, nodes, 2)
	for i, n := range r.Nodes() {
		gained := r.Written(i)
		gained.Minus(r.Owned(i))
		if got := r.Copying(i); *got != *gained || n.State == Active && got.Len() > 0 {
			t.Errorf("a node that is %v copies %d partitions and gains %d", n.State, got.Len(), gained.Len())
		}
	}
	nodes[2].State = Leaving // of three owners two remain, and each must have all data
	r = ringOf(t, nodes, 3)
	for i, n := range r.Nodes() {
		if got := r.Copying(i).Len(); got != Partitions && n.State == Active || got > 0 && n.State == Leaving {
			t.Errorf("a node that is %v copies %d partitions", n.State, got)
		}
	}
}
