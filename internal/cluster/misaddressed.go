package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// MisaddressedHost is a node's host that answers at the address of another node block, for example because DHCP has
// exchanged two addresses.
type MisaddressedHost struct {
	// NodeInBackup is the node as the newest backup describes it. Its block still has that name and that address.
	NodeInBackup state.BackupNode
	// ObservedHost is the observation of the host, which has the name and the address of the other block.
	ObservedHost *state.Host
}

// MisaddressedHosts returns the hosts that answer at the address of another node block. Blocks that were renamed or
// given new addresses on purpose do not count, because they no longer have the recorded name and address.
func MisaddressedHosts(st *state.State) []MisaddressedHost {
	if st.Swarm == nil {
		return nil
	}
	records := newestBackupNodesByID(st)
	var candidates []MisaddressedHost
	for i := range st.Hosts {
		h := &st.Hosts[i]
		recorded, isRecorded := records[h.NodeID()]
		if !isRecorded || recorded.Name == h.Name || !isSameMachine(recorded, h) {
			continue
		}
		if own := st.Host(recorded.Name); own != nil && own.Address == recorded.Address {
			candidates = append(candidates, MisaddressedHost{recorded, h})
		}
	}
	return lists.Filter(candidates, func(m MisaddressedHost) bool {
		// If a new host answers at the old address, the operator has given both blocks their hosts on purpose.
		own := st.Host(m.NodeInBackup.Name)
		reachesOtherNode := slices.ContainsFunc(candidates, func(o MisaddressedHost) bool { return o.ObservedHost == own })
		return reachesOtherNode || own.Looked != state.Present
	})
}

// newestBackupNodesByID returns the newest description of each node in the swarm's backups, by node ID.
func newestBackupNodesByID(st *state.State) map[string]state.BackupNode {
	var backups []*state.Backup
	for _, r := range st.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; b.SwarmID == st.Swarm.ID {
				backups = append(backups, b)
			}
		}
	}
	slices.SortStableFunc(backups, func(a, b *state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	records := map[string]state.BackupNode{}
	for _, b := range backups {
		for _, n := range b.Nodes {
			records[n.NodeID] = n
		}
	}
	return records
}

// isSameMachine reports whether a host is the recorded one. Its node ID does not prove that, because a recovery gives
// the ID of the backed-up manager to another host.
func isSameMachine(recorded state.BackupNode, h *state.Host) bool {
	machine := state.MachineMark(h.MachineID)
	return machine != "" && machine == recorded.Setup.Machine && strings.EqualFold(h.Hostname, recorded.Hostname)
}

// markMisaddressedNodes keeps every step off the nodes whose hosts answer at each other's addresses. A plan would
// otherwise give each host the labels and the role of the other. All of them share one Unmet.
func (ms *Membership) markMisaddressedNodes() {
	hosts := lists.Filter(MisaddressedHosts(ms.Observed), func(m MisaddressedHost) bool {
		own, other := ms.Node(m.NodeInBackup.Name), ms.Node(m.ObservedHost.Name)
		return own != nil && other != nil && other.Doubt == nil
	})
	if len(hosts) == 0 {
		return
	}
	var clauses, edits []string
	for _, m := range hosts {
		name, address := m.NodeInBackup.Name, m.ObservedHost.Address
		clauses = append(clauses, fmt.Sprintf("%s now answers at the address of %s (%s)", name, m.ObservedHost.Name, address))
		edits = append(edits, fmt.Sprintf("In node %q, set address = %q.", name, address))
	}
	slices.Sort(clauses)
	slices.Sort(edits)
	edits = append(edits, "If a connection block has an old address, change it there too.")
	doubt := &Unmet{
		Code: diag.AddressesExchanged, About: Goal{Value: "reach each node at its declared address"},
		Reason: words.List(clauses) + ". These nodes are not changed, and their data is not backed up.",
		Remedy: strings.Join(edits, "\n"),
	}
	for _, m := range hosts {
		for _, n := range []*Node{ms.Node(m.ObservedHost.Name), ms.Node(m.NodeInBackup.Name)} {
			n.Doubt = cmp.Or(n.Doubt, doubt)
		}
	}
}

// IsMisaddressed reports whether the node is one of those whose hosts answer at each other's addresses. n may be nil.
func (n *Node) IsMisaddressed() bool {
	return n != nil && n.Doubt != nil && n.Doubt.Code == diag.AddressesExchanged
}

// UnidentifiedNodeReasons returns each distinct reason why a declared node can't be identified.
func (ms *Membership) UnidentifiedNodeReasons() (list []*Unmet) {
	for _, n := range ms.Nodes {
		if n.Doubt != nil {
			list = lists.AppendIfAbsent(list, n.Doubt)
		}
	}
	return list
}
