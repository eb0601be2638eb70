package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// NodesWithUnrecordedCopies returns the nodes with a copy of a volume or directory that its recorded data home does not
// account for. Copies are measured only while a swarm answers, so until then it is unknown whether the service has
// written to them.
func (dh *DataHomes) NodesWithUnrecordedCopies(h state.DataHome) []*Node {
	return lists.Filter(dh.membership.Nodes, func(n *Node) bool {
		if slices.ContainsFunc(slices.Concat(h.Hosts, h.Spares), n.isSameInstallationAs) {
			return false
		}
		containers := lists.Filter(n.Host.Containers, func(o state.Container) bool { return o.ServiceName == h.Service })
		if slices.ContainsFunc(containers, func(o state.Container) bool { return o.State == "running" }) {
			return true
		}
		if slices.ContainsFunc(h.Others, n.isSameInstallationAs) {
			return false
		}
		if len(containers) > 0 {
			return !n.IsSeenWithoutFiles(h.ID)
		}
		return n.hasLocalFiles(h.ID) && !dh.history.hasBackedUpOldCopy(h.ID, n)
	})
}

// HomeInBackup returns the data home of a service's volume or directory according to the backup with the ID backup. If
// backup is "", it uses the newest backup that holds the data.
func (bh *BackupHistory) HomeInBackup(service, id, backup string) state.DataHome {
	home := state.DataHome{Service: service, ID: id}
	isInUse := func(d state.BackupData) bool {
		return !d.IsLeftBehind && !d.Shared && sourceIDWithoutNode(d.ID()) == id
	}
	b := bh.NewestUsableBackup(func(b *state.Backup) bool {
		return (backup == "" || b.ID == backup) && slices.ContainsFunc(b.Data, isInUse)
	})
	if b == nil {
		return home
	}
	for _, d := range lists.Filter(b.Data, isInUse) {
		home.Hosts = append(home.Hosts, state.HomeHost{Name: d.Node, NodeID: d.NodeID, Machine: d.Machine})
	}
	return home
}

// isSameInstallationAs reports whether the node is a recorded host, and has not been reinstalled since.
func (n *Node) isSameInstallationAs(host state.HomeHost) bool {
	isSameMachine := host.Machine == "" || host.Machine == state.MachineMark(n.Host.MachineID)
	hasNameOrAddress := host.Name == n.Declared.Name || host.Address == n.Declared.Address
	return n.Host.IsNode(host.NodeID) || isSameMachine && hasNameOrAddress
}

// hasBackedUpOldCopy reports whether a backup has marked the node's copy of a volume or directory as no longer used.
func (bh *BackupHistory) hasBackedUpOldCopy(id string, n *Node) bool {
	isOldCopy := func(d state.BackupData) bool {
		return d.IsLeftBehind && d.Node == n.Declared.Name && sourceIDWithoutNode(d.ID()) == id
	}
	return bh.NewestUsableBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, isOldCopy) }) != nil
}
