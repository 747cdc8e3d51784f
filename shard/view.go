package shard

import (
	"cmp"
	"slices"
)

// Member is a node as other nodes see it.
type Member struct {
	Node
	Name   string `json:"name"`   // for people: its --node-id
	Gossip string `json:"gossip"` // host:port
	Peer   string `json:"peer"`   // host:port for requests between nodes
	HTTP   string `json:"http"`   // host:port
	Up     bool   `json:"-"`      // it answers, as far as this node knows
	Run    uint32 `json:"-"`      // changes when another node restarts, also if it was never seen down
}

// DisplayName is what people call the node: its name, or its id if it has none.
func (m *Member) DisplayName() string { return cmp.Or(m.Name, m.ID) }

// View is this node's view of its cluster at one moment. It is immutable.
type View struct {
	Ring    *Ring
	Members []Member // in the order of Ring.Nodes
	Self    int      // index of this node in both; −1 while it is in no cluster
}

// Alone reports whether this node is the only one.
func (v *View) Alone() bool { return len(v.Members) == 1 && v.Self == 0 }

// Accepts reports whether this node may store a write that was sent by the ring of an epoch. A node
// that leaves accepts only its own ring. With another one, the next owners may not get the write,
// and this node may have handed its data over already.
func (v *View) Accepts(epoch uint64, partition uint16) bool {
	return v.Self >= 0 && slices.Contains(v.Ring.Writers(partition), uint16(v.Self)) &&
		(epoch == v.Ring.Epoch() || v.Ring.Nodes()[v.Self].State != Leaving)
}
