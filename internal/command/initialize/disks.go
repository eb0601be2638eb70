package initialize

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// UnlockKeyEnvName is the environment variable from which a locked swarm's configuration takes the unlock key.
const UnlockKeyEnvName = "UNLOCK_KEY"

// NodeID returns the swarm node ID of a host, or "". It falls back to the raft log if the host's certificate is lost.
func NodeID(h *state.Host) string {
	if log := h.SwarmDir.Raft; log != nil {
		return cmp.Or(h.NodeID(), log.NodeID)
	}
	return h.NodeID()
}

// SwarmID returns the ID of a host's swarm, or "". It falls back to the raft log if the host's certificate is lost.
func SwarmID(h *state.Host) string {
	if log := h.SwarmDir.Raft; log != nil {
		return cmp.Or(h.SwarmID(), log.ClusterID)
	}
	return h.SwarmID()
}

// HasManagerStateOnDisk reports whether a host's disk contains the state of a manager, including its node ID and swarm ID.
func HasManagerStateOnDisk(h *state.Host) bool {
	isManager := h.SwarmDir.HasRaft || h.SwarmDir.Role == state.RoleManager
	return isManager && NodeID(h) != "" && SwarmID(h) != ""
}

// swarmFromDisks reconstructs the swarm of the node FromID from the hosts' disks: its ID, and each node's role,
// hostname and address. It omits values that may be outdated on a disk, such as labels, so that a plan recovers the
// swarm and changes nothing else.
func (m *maker) swarmFromDisks() state.Swarm {
	from := m.in.Hosts[m.in.FromID]
	s := state.Swarm{ID: SwarmID(&from)}
	entries := m.nodesFromDisks(s.ID)
	// A node that rejoined has left an old entry with the same address. The entry that its host confirms sorts first.
	rank := func(n state.SwarmNode) int {
		switch {
		case m.seen(n):
			return 0
		case n.Votes():
			return 1
		}
		return 2
	}
	slices.SortFunc(entries, func(a, b state.SwarmNode) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.ID, b.ID)) })
	taken := map[string]bool{}
	for _, n := range entries {
		h := m.in.Hosts[n.ID]
		n.Hostname = cmp.Or(h.Hostname, n.Hostname)
		address := m.address(n, h)
		switch {
		case taken[address]:
		case address == "" && !n.Votes():
			m.warn("A node is left out", fmt.Sprintf("No host's disk records the address of the %s.", describe(n)),
				"Add a node block for it after the recovery.")
		case SwarmID(&h) != "" && SwarmID(&h) != s.ID:
			m.warn("A node is left out", fmt.Sprintf("The host of the %s is now in another swarm, %s.", describe(n),
				SwarmID(&h)),
				"If that is the swarm that you want, run init again with -from set to that host, and a different -out.")
		case h.Fresh() && !n.Votes(): // the node has left, and the quorum does not depend on it
		default:
			taken[address] = true
			s.Nodes = append(s.Nodes, n)
		}
	}
	return s
}

// nodesFromDisks returns the swarm's nodes according to the most advanced raft log on the hosts. If no log can be read,
// it returns the managers that the hosts last knew.
func (m *maker) nodesFromDisks(swarmID string) []state.SwarmNode {
	var furthest state.SwarmDir
	var known []state.Peer
	for _, id := range slices.Sorted(maps.Keys(m.in.Hosts)) {
		h := m.in.Hosts[id]
		if SwarmID(&h) != swarmID {
			continue
		}
		known = append(known, h.SwarmDir.Managers...)
		log := h.SwarmDir.Raft
		hasMembers := log != nil && len(log.Members) > 0
		if hasMembers && hasLaterTermAndIndex(log, furthest.Raft) {
			furthest = h.SwarmDir
		}
	}
	if furthest.Raft != nil {
		known = nil
		for _, member := range furthest.Raft.Members {
			known = append(known, state.Peer{NodeID: member.NodeID, Addr: member.Addr})
		}
	}
	entries := map[string]state.SwarmNode{m.in.FromID: {ID: m.in.FromID, Role: state.RoleManager}}
	for _, p := range known {
		entries[p.NodeID] = state.SwarmNode{ID: p.NodeID, Role: state.RoleManager, ManagerAddr: p.Addr}
	}
	if furthest.Store != nil {
		for id, stored := range furthest.Store.Nodes {
			n := entries[id]
			n.ID, n.Role = id, cmp.Or(n.Role, m.in.Hosts[id].SwarmDir.Role, state.RoleWorker)
			n.Hostname, n.Addr = stored.Hostname, stored.Addr
			entries[id] = n
		}
	}
	return slices.Collect(maps.Values(entries))
}

// hasLaterTermAndIndex reports whether a raft log has a later term and index than other, which may be nil.
func hasLaterTermAndIndex(log, other *state.RaftReport) bool {
	return other == nil || cmp.Or(cmp.Compare(log.Term, other.Term), cmp.Compare(log.Index, other.Index)) > 0
}

// declareClusterFromDisks adds the cluster block for a swarm that does not answer, using only what the hosts' disks
// show.
func (m *maker) declareClusterFromDisks() {
	c := schema.Cluster{Name: m.in.Name, ID: m.in.Swarm.ID}
	for _, h := range m.in.Hosts {
		if h.SwarmDir.Locked && SwarmID(&h) == c.ID {
			c.UnlockKey = schema.UnknownSecret()
		}
	}
	m.out.Config.Cluster = c
}

// warnManagerHasLeft warns that a recovery will rejoin a manager that has left the swarm, but still counts towards its
// quorum.
func (m *maker) warnManagerHasLeft(name string) {
	m.comment("node "+name, "It has left the swarm.")
	m.warn("A manager has left the swarm",
		fmt.Sprintf("%s is not in any swarm, but still counts towards the quorum. The recovery will rejoin it.", name),
		"To keep it out, delete its node block before you plan.")
}
