package shard

import (
	"cmp"
	"slices"
)

// chooseChange chooses the change that is under way. Nodes that leave come first, because one of
// them may be dead and would block any other change. A node joins before that only if no other node
// would be left.
func (r *Ring) chooseChange() {
	leaver, joiner := r.earliest(Leaving), r.earliest(Joining)
	r.change = joiner
	if leaver >= 0 && (joiner < 0 || r.anyStays()) {
		r.change = leaver
	}
	z := r.resize
	if z.To > 0 && z.To != r.replication && leaver < 0 && (joiner < 0 || z.Since < r.nodes[joiner].Since) {
		r.change, r.resizing = -1, true
	}
	if r.change >= 0 {
		r.going, r.coming = r.findGoing(), r.findComing()
	}
}

// joinTogether limits which nodes join in one change: those that began at most so many ms after the
// first. A node that has copied for hours does not wait for one that has just begun.
const joinTogether = 60_000

// joinGap is the longest pause (ms) between two nodes that join in one change. Every change takes
// longer than that. So no newcomer enters a change that has just ended on another node. Writes
// would then miss some new owners.
const joinGap = 5_000

// findComing returns the nodes that join with the current change. A node that replaces another one
// joins alone. It takes exactly that node's place, and no other data moves.
func (r *Ring) findComing() (out []int) {
	c := r.nodes[r.change]
	switch {
	case c.State != Joining:
		return nil
	case c.Replaces != "":
		return []int{r.change}
	}
	for i, n := range r.nodes {
		if n.State == Joining && !n.Observer && n.Replaces == "" && n.Since-c.Since <= joinTogether {
			out = append(out, i)
		}
	}
	slices.SortFunc(out, func(a, b int) int { return cmp.Compare(r.nodes[a].Since, r.nodes[b].Since) })
	for k := 1; k < len(out); k++ {
		if r.nodes[out[k]].Since-r.nodes[out[k-1]].Since > joinGap {
			out = out[:k]
		}
	}
	slices.Sort(out)
	return out
}

// earliest returns the index of the node that has been in a state for the longest time, or −1.
func (r *Ring) earliest(s State) int {
	first := -1
	for i, n := range r.nodes {
		if n.State == s && !n.Observer && (first < 0 || n.before(r.nodes[first])) {
			first = i
		}
	}
	return first
}

func (n Node) before(o Node) bool {
	return n.Since < o.Since || n.Since == o.Since && n.ID < o.ID
}

// anyStays reports whether any node with data stays in the cluster.
func (r *Ring) anyStays() bool {
	return slices.ContainsFunc(r.nodes, func(n Node) bool { return n.State == Active && !n.Observer && !r.replaced(n) })
}

// replaced reports whether a joining node will replace this node, which is dead then.
func (r *Ring) replaced(n Node) bool {
	return slices.ContainsFunc(r.nodes, func(o Node) bool { return o.State == Joining && o.Replaces == n.ID })
}

// findGoing returns the nodes that are removed when the change ends. All leaving nodes go together,
// and so do replaced ones, because any of them may be dead and cannot copy another's data.
func (r *Ring) findGoing() (out []int) {
	c := r.nodes[r.change]
	if c.State == Leaving && !r.anyStays() {
		return []int{r.change} // the last node cannot leave
	}
	leaves := r.earliest(Leaving) >= 0
	for i, n := range r.nodes {
		if !n.Observer && (n.State == Leaving || n.State == Active && (n.ID == c.Replaces || leaves && r.replaced(n))) {
			out = append(out, i)
		}
	}
	return out
}

// together reports whether a node leaves while another change is pending, or several nodes join at
// once. Older releases place such a ring differently, so its epoch must differ.
func (r *Ring) together() bool {
	if len(r.coming) > 1 {
		return true
	}
	wanted := 0
	for _, n := range r.nodes {
		if n.State != Active && !n.Observer {
			wanted++
		}
	}
	if r.resize.To > 0 && r.resize.To != r.replication {
		wanted++
	}
	return wanted > 1 && r.earliest(Leaving) >= 0
}
