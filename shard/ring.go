package shard

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"
)

// State is the role of a node in the cluster. Operators and the node itself change it. A node that
// does not answer keeps its state; that is a matter of health.
type State uint8

// The states of a node, in the order of its life.
const (
	Joining State = iota // receives writes of its future partitions, and copies their old data
	Active
	Leaving // keeps its partitions until the others have copied them
)

var stateNames = []string{"joining", "active", "leaving"}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "state " + strconv.Itoa(int(s))
}

// MarshalText returns the name of the state.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText accepts the name of a state.
func (s *State) UnmarshalText(b []byte) error {
	i := slices.Index(stateNames, string(b))
	if i < 0 {
		return fmt.Errorf("%q is not a state of a node: use one of %s", b, strings.Join(stateNames, ", "))
	}
	*s = State(i)
	return nil
}

// Node is what placement needs to know about a node.
type Node struct {
	ID     string  `json:"id"` // a UUID that belongs to its data folder
	Zone   string  `json:"zone,omitempty"`
	Weight float64 `json:"weight,omitempty"` // share of the data, relative to other nodes; 0 means 1
	State  State   `json:"state"`
	// When it began to join or leave, Unix ms; nodes join in this order.
	Since int64  `json:"since"`
	Place string `json:"place,omitempty"` // seed for its points on the ring; "" means its ID
	// ID of the node that it replaces when it becomes active.
	Replaces string `json:"replaces,omitempty"`
	Observer bool   `json:"observer,omitempty"` // answers queries and stores no data
}

// Resize is a change of the number of replicas. The zero value is no change.
type Resize struct {
	To    int   // new number of replicas
	Since int64 // when it was decided, Unix ms
}

// Ring maps each partition to the nodes that own it. It is immutable. All nodes that know the same
// members have the same ring.
//
// A ring has two placements. The current one has the nodes that hold the data. The next one differs
// while a node joins or leaves, or while the number of replicas changes. Queries ask the current
// owners. Writes go to the owners of both, so the change loses nothing.
type Ring struct {
	nodes       []Node // by ID
	replication int
	resize      Resize
	resizing    bool
	epoch       uint64
	change      int                  // index of the node that joins or leaves; −1: none
	going       []int                // see Going
	coming      []int                // see Coming
	current     [Partitions][]uint16 // owners as indexes of nodes, the nearest first
	next        [Partitions][]uint16 // shares the slices of current when nothing changes
	writers     [Partitions][]uint16 // current owners, then the next ones that are new
}

// MaxNodes is the largest number of nodes in a cluster.
const MaxNodes = 1024

// NewRing returns the ring of these nodes. Every partition has as many owners as replication says,
// or fewer if there are fewer nodes. Nodes that wait for another node's change have no data yet.
func NewRing(nodes []Node, replication int) (*Ring, error) {
	return NewResizedRing(nodes, replication, Resize{})
}

// NewResizedRing is NewRing with a pending change of the number of replicas. That change waits for
// its turn like those of nodes.
func NewResizedRing(nodes []Node, replication int, z Resize) (*Ring, error) {
	return UpdateRing(nil, nodes, replication, z)
}

// UpdateRing is NewResizedRing, but returns old if that is the same ring. old may be nil.
func UpdateRing(old *Ring, nodes []Node, replication int, z Resize) (*Ring, error) {
	if len(nodes) > MaxNodes {
		return nil, fmt.Errorf("ring: %d nodes, the limit is %d", len(nodes), MaxNodes)
	}
	r := &Ring{nodes: slices.Clone(nodes), replication: max(1, replication), resize: z, change: -1}
	slices.SortFunc(r.nodes, func(a, b Node) int { return strings.Compare(a.ID, b.ID) })
	for i, n := range r.nodes {
		switch {
		case i > 0 && n.ID == r.nodes[i-1].ID:
			return nil, fmt.Errorf("ring: node %s is listed twice", n.ID)
		case !(n.Weight >= 0 && n.Weight <= 100):
			return nil, fmt.Errorf("ring: node %s has weight %v, which is not between 0 and 100", n.ID, n.Weight)
		case n.State > Leaving:
			return nil, fmt.Errorf("ring: node %s has an unknown %v", n.ID, n.State)
		}
	}
	r.chooseChange()
	if r.epoch = r.hash(); old != nil && old.epoch == r.epoch {
		return old, nil
	}
	r.placeAll()
	return r, nil
}

// placeAll computes the current and the next owners.
func (r *Ring) placeAll() {
	points := r.points()
	in := func(i int) bool { return r.nodes[i].State != Joining && !r.nodes[i].Observer }
	r.place(&r.current, points, r.replication, in)
	r.next, r.writers = r.current, r.current
	if !r.Changing() {
		return
	}
	copies := r.replication
	if r.resizing {
		copies = r.resize.To
	}
	r.place(&r.next, points, copies, func(i int) bool {
		return (in(i) || slices.Contains(r.coming, i)) && !slices.Contains(r.going, i)
	})
	for p := range r.writers {
		if slices.Equal(r.current[p], r.next[p]) {
			r.next[p] = r.current[p]
		} else {
			r.writers[p] = union(r.current[p], r.next[p])
		}
	}
}

func union(a, b []uint16) []uint16 {
	out := slices.Clone(a)
	for _, i := range b {
		if !slices.Contains(out, i) {
			out = append(out, i)
		}
	}
	return out
}

// hash returns the epoch. It covers everything that affects placement.
func (r *Ring) hash() uint64 {
	b := binary.AppendUvarint(nil, uint64(r.replication))
	b = fmt.Appendf(b, "%d\x00%d\x00", r.resize.To, r.resize.Since)
	for _, n := range r.nodes {
		b = fmt.Appendf(b, "%q%q%g %d %d %q%q%t\n", n.ID, n.Zone, n.Weight, n.State, n.Since, n.Place, n.Replaces, n.Observer)
	}
	if r.together() {
		b = append(b, "together"...)
	}
	return xxh3.Hash(b)
}

// Epoch identifies the ring. Rings with the same epoch are equal.
func (r *Ring) Epoch() uint64 { return r.epoch }

// Nodes returns all nodes, sorted by ID. Do not change the slice.
func (r *Ring) Nodes() []Node { return r.nodes }

// Replication returns the number of owners of a partition when there are enough nodes.
func (r *Ring) Replication() int { return r.replication }

// Change returns the index of the node that is joining or leaving now, or −1. Other nodes may join
// or leave together with it, see Coming and Going.
func (r *Ring) Change() int { return r.change }

// Going returns the indexes of the nodes that are removed when the current change ends.
func (r *Ring) Going() []int { return r.going }

// Coming returns the indexes of the nodes that become active when the current change ends.
func (r *Ring) Coming() []int { return r.coming }

// Resizing returns the number of replicas that the ring is changing to, or 0.
func (r *Ring) Resizing() int {
	if !r.resizing {
		return 0
	}
	return r.resize.To
}

// Changing reports whether a change is under way.
func (r *Ring) Changing() bool { return r.change >= 0 || r.resizing }

// Owners returns the indexes of the nodes that own a partition. Do not change the slice.
func (r *Ring) Owners(partition uint16) []uint16 { return r.current[partition] }

// Next returns the nodes that will own a partition after the current change.
func (r *Ring) Next(partition uint16) []uint16 { return r.next[partition] }

// Writers returns the nodes that receive writes to a partition: its current and its next owners.
func (r *Ring) Writers(partition uint16) []uint16 { return r.writers[partition] }

// Owned returns the partitions that a node owns.
func (r *Ring) Owned(node int) *Set { return r.of(&r.current, node) }

// Written returns the partitions for which a node receives writes.
func (r *Ring) Written(node int) *Set { return r.of(&r.writers, node) }

func (r *Ring) of(owners *[Partitions][]uint16, node int) *Set {
	s := &Set{}
	for p := range owners {
		if slices.Contains(owners[p], uint16(node)) {
			s.Add(uint16(p))
		}
	}
	return s
}

// Copying returns the partitions that a node must copy from a quorum of their owners before the
// current change may end. These are the partitions that it gains. When the number of owners
// shrinks, they include the ones that it keeps: later queries ask fewer owners, so each must have
// every acknowledged sample.
func (r *Ring) Copying(node int) *Set {
	s := &Set{}
	for p := range r.next {
		now, next := r.current[p], r.next[p]
		if slices.Contains(next, uint16(node)) && (len(next) < len(now) || !slices.Contains(now, uint16(node))) {
			s.Add(uint16(p))
		}
	}
	return s
}

// Index returns the index of a node in Nodes, or −1.
func (r *Ring) Index(id string) int {
	i, ok := slices.BinarySearchFunc(r.nodes, id, func(n Node, id string) int { return strings.Compare(n.ID, id) })
	if !ok {
		return -1
	}
	return i
}
