package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// FormerNodeIdentities returns the node IDs and hostnames that the declared hosts have had in the swarm, according to the
// recorded data homes, all backups and the old entries in the node list. Unlike BackupNodesWithSuccessors, it ignores
// the names of node blocks, which may have passed to other hosts since.
func (ms *Membership) FormerNodeIdentities() (list []FormerNode) {
	seen := map[[2]string]bool{}
	add := func(id, hostname string, n *Node) {
		if key := [2]string{id, hostname}; n != nil && id != "" && !seen[key] {
			seen[key] = true
			list = append(list, FormerNode{state.BackupNode{Name: n.Declared.Name, NodeID: id, Hostname: hostname}, n})
		}
	}
	for _, h := range hostsInHomesAndBackups(ms.Observed) {
		add(h.NodeID, h.Hostname, ms.nodeWithSameHost(h))
	}
	for _, n := range ms.Nodes {
		hasNodeAddress := func(m *state.SwarmNode) bool { return SameAddress(n.Declared.Address, m) }
		if !slices.ContainsFunc(ms.index.lost, hasNodeAddress) {
			continue
		}
		for _, old := range ms.OldEntries(n) {
			if SameAddress(n.Declared.Address, old) {
				add(old.ID, old.Hostname, n)
			}
		}
	}
	return list
}

// RejoinedNodeByFormerID returns the declared node whose host once had the given node ID, and is now in the swarm under another
// one. It returns nil if there is none.
func (ms *Membership) RejoinedNodeByFormerID(nodeID string) *Node {
	for _, h := range lists.Filter(hostsInHomesAndBackups(ms.Observed), func(h state.HomeHost) bool {
		return h.NodeID == nodeID
	}) {
		n := ms.nodeWithSameHost(h)
		if n == nil || n.Entry == nil {
			continue
		}
		if n.Entry.ID != nodeID && n.Entry.Ready() {
			return n
		}
	}
	return nil
}

// hostsInHomesAndBackups returns each distinct description of a host in the swarm's recorded data homes and in the backups.
func hostsInHomesAndBackups(st *state.State) (hosts []state.HomeHost) {
	seen := map[state.HomeHost]bool{}
	add := func(h state.HomeHost) {
		if !seen[h] {
			seen[h] = true
			hosts = append(hosts, h)
		}
	}
	if st.Swarm != nil {
		for _, home := range st.Swarm.Homes {
			for _, h := range slices.Concat(home.Hosts, home.Others) {
				add(h)
			}
		}
	}
	for _, r := range st.Repositories {
		for i := range r.Backups {
			for _, n := range r.Backups[i].Nodes {
				add(state.HomeHost{
					Name: n.Name, NodeID: n.NodeID, Hostname: n.Hostname, Machine: n.Setup.Machine, Address: n.Setup.Address,
				})
			}
		}
	}
	return hosts
}

// nodeWithSameHost returns the declared node that has a recorded host's node ID, or else its machine ID and address. It
// returns nil if there is none.
func (ms *Membership) nodeWithSameHost(h state.HomeHost) *Node {
	return cmp.Or(ms.NodeByEntryID(h.NodeID), lists.Find(ms.Nodes, func(n *Node) bool {
		return h.Machine != "" && h.Machine == state.MachineMark(n.Host.MachineID) && h.Address == n.Declared.Address
	}))
}

// IsHostnameAmbiguous reports whether a former hostname is or was that of another host too. A constraint on it may mean
// either.
func (ms *Membership) IsHostnameAmbiguous(f FormerNode, formers []FormerNode) bool {
	isSame := func(hostname string) bool { return strings.EqualFold(hostname, f.Hostname) }
	wasUsedByOther := func(o FormerNode) bool { return o.Successor != f.Successor && isSame(o.Hostname) }
	return slices.ContainsFunc(formers, wasUsedByOther) ||
		slices.ContainsFunc(ms.Observed.Swarm.Nodes, func(n state.SwarmNode) bool {
			owner := ms.NodeByEntryID(n.ID)
			return isSame(n.Hostname) && owner != f.Successor && (owner != nil || !n.Lost())
		})
}
