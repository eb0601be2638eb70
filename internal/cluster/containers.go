package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// StandaloneContainersOf returns the containers outside the swarm that a backup block backs up. The containers in the
// block's newest backup stay listed, as missing, while their node can't be checked or an interrupted restore has yet to
// start them.
func (ss *Sources) StandaloneContainersOf(block schema.Backup) (list []state.BackupContainer) {
	if block.Applications == nil {
		return nil
	}
	newest := ss.history.newestOfBlock(block.Name)
	for _, n := range ss.membership.Nodes {
		if n.Doubt != nil || n.Host.Storage == nil {
			continue
		}
		for i := range n.Host.Storage.Containers {
			o := &n.Host.Storage.Containers[i]
			isSettled := !isContainerBeingRestored(ss.Observed, state.ContainerID(o.Name, n.Declared.Name))
			if !o.IsStandalone() || o.Excluded || !isSettled {
				continue
			}
			if applications.IncludesContainer(block.Applications, o.Name, n.Declared.Name) {
				list = append(list, state.BackupContainer{
					Name: o.Name, Node: n.Declared.Name, NodeID: n.NodeID(), Machine: state.MachineMark(n.Host.MachineID),
					Origin: o.Origin, Application: o.Application(), Image: backupImageReference(o, n, newest), Mounts: o.Mounts,
					Running: o.Running || o.Restarting, Restarting: o.Restarting, Unhealthy: o.Unhealthy,
					Guest: o.GuestOf != "", Ports: o.Ports,
				})
			}
		}
	}
	list = slices.DeleteFunc(list, func(o state.BackupContainer) bool {
		return !state.IncludesApplication(block.Included(), o.Application)
	})
	if newest == nil {
		return list
	}
	for _, held := range newest.Containers {
		n := ss.membership.Successor(held.Node, held.NodeID)
		isUnchecked := n != nil && n.cannotProveDataRemoved()
		if slices.ContainsFunc(list, func(o state.BackupContainer) bool { return o.ID() == held.ID() }) {
			continue
		}
		staysListed := isUnchecked || isContainerBeingRestored(ss.Observed, held.ID())
		if staysListed && applications.IncludesContainer(block.Applications, held.Name, held.Node) {
			held.Missing = true
			list = append(list, held)
		}
	}
	return list
}

// cannotProveDataRemoved reports whether the observation of a node is no proof that something in its last backup was
// removed: the node can't be identified, its storage was not observed, or its host is in no swarm.
func (n *Node) cannotProveDataRemoved() bool {
	return n.Doubt != nil || n.Host.Storage == nil || n.Fresh()
}

// backupImageReference returns the reference under which backups store a container's image. It falls back to the reference in
// the newest backup, because an engine that has lost the image shows only its ID. newest may be nil.
func backupImageReference(o *state.LocalContainer, n *Node, newest *state.Backup) string {
	if newest == nil || n.Host.Storage.Resolve(o.ImageID) != nil {
		return o.Image
	}
	held := newest.Container(state.ContainerID(o.Name, n.Declared.Name))
	if held != nil && held.Origin == o.Origin && n.Host.Storage.Resolve(held.Image) == nil {
		return held.Image
	}
	return o.Image
}

func isContainerBeingRestored(st *state.State, container string) bool {
	return IsRestorePending(st, container) || slices.ContainsFunc(PendingRestores(st), func(r *PendingRestore) bool {
		return slices.Contains(r.Stopped, container)
	})
}

// ContainerPresence reports whether a backed-up container exists, by its name, on the node where it now belongs.
func (loc *BackupDataLocator) ContainerPresence(held state.BackupContainer) state.Presence {
	switch n := loc.membership.Successor(held.Node, held.NodeID); {
	case n == nil:
		return state.Absent
	case n.Host.Storage == nil:
		return state.Unknown
	case n.Host.Storage.Container(held.Name) == nil:
		return state.Absent
	}
	return state.Present
}
