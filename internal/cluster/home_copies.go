package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// OldCopy is a copy of a service's volume or directory that has the same name or path as the current data, but is on a
// node other than the data home.
type OldCopy struct {
	Home
	Node *Node
}

// UnusedCopiesOutsideHomes returns the unused copies of volumes and directories whose services all run on their data
// homes. Such a copy may still have the newest writes. Shared storage is never an old copy.
func (loc *BackupDataLocator) UnusedCopiesOutsideHomes() (list []OldCopy) {
	for _, h := range loc.homes.All() {
		homes, misplaced := loc.homes.homeAndMisplacedHosts(h.ID)
		if len(homes) == 0 || len(misplaced)+len(h.ConflictingCopies) > 0 {
			continue
		}
		place := SourceFromID(h.ID)
		for _, n := range loc.membership.Nodes {
			isListed := slices.ContainsFunc(list, func(o OldCopy) bool { return o.ID == h.ID && o.Node == n })
			if isListed || !n.hasLocalFiles(h.ID) {
				continue
			}
			if !loc.membership.isOneOfHosts(n, slices.Concat(homes, h.Spares)) && !loc.overlapsFilesInUse(n, place) {
				list = append(list, OldCopy{Home: h, Node: n})
			}
		}
	}
	return list
}

// hasLocalFiles reports whether the node is seen to have files in a volume or directory on its own disks.
func (n *Node) hasLocalFiles(id string) bool {
	place := SourceFromID(id)
	if n.Host.Storage == nil || n.ContentAt(place) != ContentData {
		return false
	}
	return !n.IsSeenWithoutFiles(id) && MayBeOnLocalDisk(n.Host.Storage, place)
}

// currentCopiesIn returns the services' volumes and directories that are inside a source, and whose data home is the
// source's node.
func (dh *DataHomes) currentCopiesIn(d *Source) (list []state.MovedCopy) {
	n := dh.membership.Node(d.Node)
	if n == nil || n.Host.Storage == nil {
		return nil
	}
	for _, h := range dh.All() {
		place := SourceFromID(h.ID)
		isInSource := place.isWithin(d.Volume) || place.isWithin(d.Path)
		isFile := state.ObservedPathKind(n.Host.Storage, place.Path) == state.PathFile
		if !isInSource || isFile {
			continue
		}
		if dh.workloads.ServiceByName(h.Service) != nil && dh.membership.isOneOfHosts(n, h.Hosts) {
			list = append(list, state.MovedCopy{Source: h.ID, Node: d.Node})
		}
	}
	return list
}

// ReasonToKeepOldCopy returns, as a clause, why a move must not set aside a copy that its plan names, or "" if it may.
func (mr *MoveResolver) ReasonToKeepOldCopy(m *state.Move, old state.MovedCopy) string {
	from, to := mr.membership.Node(old.Node), mr.membership.Node(m.Successors()[old.Node])
	homes, _ := mr.homes.homeAndMisplacedHosts(old.Source)
	switch {
	case !slices.Contains(m.OldCopies, old):
		return "its data was not part of the move"
	case from == nil || from.Host.Storage == nil:
		return "its host can't be checked"
	case from.IsSeenWithoutFiles(old.Source):
		return "it is empty, missing, or an anonymous volume" // an observation omits anonymous volumes that nothing mounts
	case to == nil || !mr.membership.isOneOfHosts(to, homes) || !to.hasLocalFiles(old.Source):
		return "the data was not found on the new node"
	case !slices.ContainsFunc(mr.locator.UnusedCopiesOutsideHomes(), func(o OldCopy) bool {
		return o.ID == old.Source && o.Node == from
	}):
		return "a service, a container or a declared source may still need it"
	}
	return ""
}

// overlapsFilesInUse reports whether a volume or directory on a node overlaps with files that are still needed: those of a
// running or standalone container, of a service whose data home is the node, or of a declared source.
func (loc *BackupDataLocator) overlapsFilesInUse(n *Node, place *Source) bool {
	overlaps := func(volume, path string) bool {
		isAround := path != "" && place.isWithin(path) && applications.MayHoldApplicationData(path, "")
		return place.Volume != "" && place.Volume == volume || place.equalsOrContains(path) || isAround
	}
	isMounted := slices.ContainsFunc(n.Host.Storage.Containers, func(o state.LocalContainer) bool {
		isOverlapping := func(m state.DataMount) bool { return overlaps(m.Source, m.Directory()) }
		return (o.Running || o.IsStandalone()) && slices.ContainsFunc(o.Mounts, isOverlapping)
	})
	isOtherHome := slices.ContainsFunc(loc.homes.All(), func(h Home) bool {
		other := SourceFromID(h.ID)
		return overlaps(other.Volume, other.Path) && loc.membership.isOneOfHosts(n, slices.Concat(h.Hosts, h.Spares))
	})
	isDeclared := func(d *Source) bool {
		return !d.IsDiscovered && d.Node == n.Declared.Name && overlaps(d.Volume, d.Path)
	}
	return isMounted || isOtherHome || slices.ContainsFunc(loc.sources.All, isDeclared)
}

// inventoryHomes converts the data homes of the existing services to the input of package applications.
func (dh *DataHomes) inventoryHomes() (list []applications.CurrentDataLocation) {
	for _, h := range lists.Filter(dh.All(), func(h Home) bool { return dh.workloads.ServiceByName(h.Service) != nil }) {
		place := SourceFromID(h.ID)
		for _, host := range slices.Concat(h.Hosts, h.Spares) {
			isGone := dh.membership.NodeOfHost(host) == nil &&
				(dh.membership.isHostUndeclaredAndDown(host) || dh.membership.Node(host.Name) != nil)
			list = append(list, applications.CurrentDataLocation{
				Service: h.Service, Kind: place.Kind, VolumeNameOrPath: state.UnescapeSourceNameWithoutNode(place.Name),
				Node: host.Name, IsHostLost: isGone,
			})
		}
	}
	return list
}

// IsAcceptedSinceLastBackup reports whether an operator has accepted a source's current data in place of the copy that the newest
// backup has.
func (dh *DataHomes) IsAcceptedSinceLastBackup(d *Source) bool {
	if slices.ContainsFunc(dh.homesOfSource(d), func(h Home) bool { return dh.history.isLastGoodBackupBefore(d, h.AcceptedAt) }) {
		return true
	}
	n := dh.membership.Node(d.Node)
	return n != nil && !d.inventoryEntry.IsOutdatedCopyOnOtherNode && slices.ContainsFunc(dh.accepted(), func(h Home) bool {
		isHere := dh.membership.isOneOfHosts(n, h.Hosts)
		if place := SourceFromID(h.ID); !isHere || !place.isWithin(d.Volume) && !place.isWithin(d.Path) {
			return false
		}
		newest := dh.history.newestGoodBackup(d)
		here := &state.BackupData{Node: n.Declared.Name, NodeID: n.NodeID(), Machine: state.MachineMark(n.Host.MachineID)}
		return newest != nil && !newest.Source(d.ID()).SamePlace(here)
	})
}

// IsOldCopy reports whether a source is an old copy of a service's data, on a node that is not the data home.
func (s *Source) IsOldCopy() bool { return s.inventoryEntry.IsOutdatedCopyOnOtherNode }
