package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Successor returns the declared node that corresponds to a node named in a backup, or nil. That is the node whose host
// still has the ID, else the node that replaces it, else the node with the same name.
func (ms *Membership) Successor(name, nodeID string) *Node {
	if target := ms.successorNameByOldName[name]; target != "" {
		return ms.Node(target)
	}
	for _, is := range []func(*Node) bool{
		func(n *Node) bool { return nodeID != "" && n.NodeID() == nodeID },
		func(n *Node) bool { return slices.Contains(n.Declared.Replaces, name) },
	} {
		if at := slices.IndexFunc(ms.Nodes, is); at >= 0 {
			return ms.Nodes[at]
		}
	}
	if ms.Node(name) == nil && name != "" && !ms.Declared.Capabilities().OwnsHistory { // The original may have gained nodes.
		return lists.Find(ms.Nodes, func(n *Node) bool { return n.Declared.Role == schema.RoleManager })
	}
	return ms.Node(name)
}

// FormerNode is a node as it was at the time of a backup, with the declared node that corresponds to it now.
type FormerNode struct {
	state.BackupNode
	Successor *Node
}

// BackupNodesWithSuccessors returns the nodes in a backup that have a successor among the declared nodes. store is the
// backup's swarm state, or nil if the backup was not opened. A node that the manifest does not name is identified by
// its hostname.
func (ms *Membership) BackupNodesWithSuccessors(b *state.Backup, store *state.Store) (list []FormerNode) {
	for _, n := range nodesOfBackup(b, store) {
		if successor := ms.Successor(n.Name, n.NodeID); successor != nil {
			list = append(list, FormerNode{n, successor})
		}
	}
	return list
}

// FormerNodesForSwarmRestore is like BackupNodesWithSuccessors, for the restore of a whole swarm, which brings removed
// nodes back. A node block need not list its predecessor forever: if only one node lacks a successor, the newer node
// that holds all its data takes its place.
func (loc *BackupDataLocator) FormerNodesForSwarmRestore(b *state.Backup, store *state.Store) []FormerNode {
	list := loc.membership.BackupNodesWithSuccessors(b, store)
	lacksSuccessor := func(n state.BackupNode) bool { return loc.membership.Successor(n.Name, n.NodeID) == nil }
	orphans := lists.Filter(nodesOfBackup(b, store), lacksSuccessor)
	if len(orphans) != 1 || !loc.quorum.IsSwarmUsable() || loc.membership.SwarmEntryByID(orphans[0].NodeID) != nil {
		return list
	}
	holder := loc.nodeWithAllDataOf(b, orphans[0].NodeID)
	if holder == nil || slices.ContainsFunc(list, func(f FormerNode) bool { return f.Successor == holder }) {
		return list
	}
	return append(list, FormerNode{orphans[0], holder})
}

// nodesOfBackup returns each node that a backup's manifest or swarm state lists, once for each of its hostnames. A node
// has several if it was renamed between the backups that a recovery merges. store may be nil.
func nodesOfBackup(b *state.Backup, store *state.Store) (list []state.BackupNode) {
	var entries map[string]state.StoreNode
	if store != nil {
		entries = store.Nodes
	}
	known := append(slices.Clone(b.Nodes), state.BackupNode{Name: b.Node, NodeID: b.NodeID})
	for _, d := range b.Data {
		known = append(known, state.BackupNode{Name: d.Node, NodeID: d.NodeID})
	}
	for _, id := range slices.Sorted(maps.Keys(entries)) {
		known = append(known, state.BackupNode{Name: entries[id].Hostname, NodeID: id})
	}
	seen := map[string]bool{"": true}
	for i, n := range known {
		n.Hostname = cmp.Or(n.Hostname, entries[n.NodeID].Hostname)
		wasRenamed := i < len(b.Nodes) && n.NodeID != "" && !slices.ContainsFunc(list, n.HasSameIdentity)
		if !seen[n.NodeID] || wasRenamed {
			seen[n.NodeID] = true
			list = append(list, n)
		}
	}
	return list
}

// nodeWithAllDataOf returns the node that now holds all the data that a backup read from the local disks of the node with
// an ID. It returns nil if there is no single such node.
func (loc *BackupDataLocator) nodeWithAllDataOf(b *state.Backup, nodeID string) *Node {
	var holders []*Node
	for _, held := range b.Data {
		isOnItsDisk := held.NodeID == nodeID && held.Found && !held.Shared && held.Kind != state.DataImage
		if !isOnItsDisk {
			continue
		}
		if place, isPlaced := loc.CurrentLocationOf(b, held); isPlaced {
			holders = lists.AppendIfAbsent(holders, loc.membership.Node(place.Node))
		}
	}
	if len(holders) != 1 {
		return nil
	}
	return holders[0]
}

// hasOtherCopyForNode reports whether a backup has another copy of the same volume or directory that is in use and
// belongs on the named node.
func (loc *BackupDataLocator) hasOtherCopyForNode(b *state.Backup, held state.BackupData, node string) bool {
	isOtherCopy := func(at int) bool {
		o := &b.Data[at]
		isCopy := o.Kind == held.Kind && o.Name != held.Name
		if !isCopy || o.Missing || loc.homes.IsOldCopyInBackup(b, *o) {
			return false
		}
		return loc.membership.Successor(o.Node, o.NodeID) == loc.membership.Node(node)
	}
	return slices.ContainsFunc(loc.positionsOfCopies(b, &held), isOtherCopy)
}

// entryList identifies a backup's list of sources. Copies of a backup share it, and one with borrowed sources has another.
// The entries of a list must keep their locations and positions once a locator has seen it.
type entryList struct {
	first  *state.BackupData
	length int
}

// positionsOfCopies returns the positions of a backup's entries that have the volume name or the path of held.
func (loc *BackupDataLocator) positionsOfCopies(b *state.Backup, held *state.BackupData) []int {
	if len(b.Data) == 0 {
		return nil
	}
	locationOf := func(d *state.BackupData) string {
		if d.Found {
			return state.UnescapeSourceNameWithoutNode(d.Name)
		}
		return cmp.Or(d.Volume, d.Path)
	}
	return loc.copies.get(entryList{&b.Data[0], len(b.Data)}, func() map[string][]int {
		positions := make(map[string][]int, len(b.Data))
		for i := range b.Data {
			location := locationOf(&b.Data[i])
			positions[location] = append(positions[location], i)
		}
		return positions
	})[locationOf(held)]
}

// wasRecordedAs reports whether a data home or a backup records the lost node with an ID under a name that n has or
// replaces.
func (ms *Membership) wasRecordedAs(n *Node, nodeID string) bool {
	isOfNode := func(name string) bool { return ms.Successor(name, nodeID) == n }
	return slices.ContainsFunc(ms.index.recordedNames[nodeID], isOfNode)
}

// recordedNamesByNodeID maps the ID of each entry to the node names under which the data homes and the backups of applications
// list it. A node that joined after the last backup appears only in the data homes.
func (ms *Membership) recordedNamesByNodeID(entries []*state.SwarmNode) map[string][]string {
	names := map[string][]string{}
	for _, m := range entries {
		names[m.ID] = nil
		for _, home := range ms.Observed.Swarm.Homes {
			if at := slices.IndexFunc(home.Hosts, func(h state.HomeHost) bool { return h.NodeID == m.ID }); at >= 0 {
				names[m.ID] = lists.AppendIfAbsent(names[m.ID], home.Hosts[at].Name)
			}
		}
	}
	for _, r := range ms.Observed.Repositories {
		for i := range r.Backups {
			block := ms.Declared.Backup(r.Backups[i].Backup)
			if len(entries) == 0 || block == nil || block.Applications == nil {
				continue
			}
			for _, listed := range r.Backups[i].Nodes {
				if known, isWanted := names[listed.NodeID]; isWanted {
					names[listed.NodeID] = lists.AppendIfAbsent(known, listed.Name)
				}
			}
		}
	}
	return names
}

// RedirectSuccessors makes the data and containers of some nodes belong on other nodes, for all later calls. successors
// maps the old nodes' names to the new ones.
func (ms *Membership) RedirectSuccessors(successors map[string]string) {
	ms.successorNameByOldName = successors
}
