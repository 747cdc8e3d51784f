package cluster

import (
	"errors"

	"github.com/minitrue/minitrue/cmd/internal/backup"
)

// BackupPart describes the part of this node in a backup of the cluster.
func (n *Node) BackupPart() (backup.Part, error) {
	v := n.Gossip.View()
	p := backup.Part{Cluster: n.Gossip.ClusterID(), Node: n.Gossip.ID(), Nodes: map[string]string{}}
	if n.restored.Load() && !v.Alone() {
		return p, errors.New("this node was restored, and still fetches samples from the others")
	}
	for _, m := range v.Members {
		if !m.Observer {
			p.Nodes[m.ID] = m.DisplayName()
		}
	}
	if !v.Ring.Changing() { // during a change, some copies are on their way
		p.Spare = max(0, n.held.acks(min(v.Ring.Replication(), len(p.Nodes)))-1)
	}
	return p, nil
}
