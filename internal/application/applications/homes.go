package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// CurrentDataLocation names a node that holds the current data of a service's volume or directory.
type CurrentDataLocation struct {
	Service, Kind, VolumeNameOrPath, Node string
	// IsHostLost reports that the node's host was lost. Another host may have taken the node's name since.
	IsHostLost bool
}

func (f *sourceFinder) dataHomes(kind, subject string) []CurrentDataLocation {
	var homes []CurrentDataLocation
	for _, at := range f.homePositionsBySubject[subject] {
		if h := &f.CurrentDataLocations[at]; h.Kind == kind {
			homes = append(homes, *h)
		}
	}
	return homes
}

// markCurrentAndStaleCopies marks each source as being on its home, the node that holds its current data, or as left
// behind on another node. It drops a left-behind copy that nothing uses if the copy is empty or was not observed.
func (f *sourceFinder) markCurrentAndStaleCopies() {
	for key, s := range f.sources {
		homes := f.dataHomes(s.Kind, s.VolumePathOrImageReference)
		if len(homes) == 0 {
			continue
		}
		// A share that is in use is not skipped: it may be another copy than a local home.
		if s.IsOnNetworkShare && !s.isMountedByRunningContainer {
			continue
		}
		n := f.nodeByName(s.ReadFromNodeName)
		isObserved := n != nil && n.observedStorage() != nil && s.UnreadableReason == ""
		s.isCurrentCopy = slices.ContainsFunc(homes, func(h CurrentDataLocation) bool {
			return h.Node == s.ReadFromNodeName && (!h.IsHostLost || !isObserved)
		})
		isUserWithoutHome := func(name string) bool {
			a := f.services[name]
			hasHome := slices.ContainsFunc(homes, func(h CurrentDataLocation) bool { return h.Service == name })
			if n == nil || a == nil || hasHome {
				return false
			}
			// A job counts on the nodes where it has run, unless a misplaced service uses the same copy.
			if a.IsJob() || a.Finished {
				isOfJob := func(c state.LocalContainer) bool { return c.Service == name }
				return isObserved && !s.isMountedByRunningContainer &&
					slices.ContainsFunc(n.observedStorage().Containers, isOfJob)
			}
			return len(f.tasksOrPlaceholderOnNode(a, n)) > 0
		}
		s.IsOutdatedCopyOnOtherNode = !s.isCurrentCopy && len(s.Containers) == 0 &&
			!slices.ContainsFunc(s.Services, isUserWithoutHome)
		isAbandoned := s.IsOutdatedCopyOnOtherNode && !s.isMountedByRunningContainer
		if isAbandoned && (!isObserved || n.isSourceEmpty(s)) {
			delete(f.sources, key)
		}
	}
}

func (n *Node) isSourceEmpty(s *Source) bool {
	measured := n.observedStorage().Copy(s.Kind + "." + state.DiscoveredSourceName(s.VolumePathOrImageReference, ""))
	if measured != nil && measured.IsEmpty {
		return true
	}
	path := n.observedStorage().Path(s.VolumePathOrImageReference)
	return path != nil && path.Kind == state.PathEmpty
}

// addSourcesLostFromDataNode adds an unreadable source for backed-up data whose home node is lost or no longer has them.
// New backups then report the data as missing, retention keeps their last copy, and no copy on another node takes over
// their name.
func (f *sourceFinder) addSourcesLostFromDataNode() {
	for _, h := range f.CurrentDataLocations {
		own := f.sources[sourceKey{kind: h.Kind, node: h.Node, subject: h.VolumeNameOrPath}]
		if own != nil && !own.IsOutdatedCopyOnOtherNode {
			continue
		}
		isListed := slices.ContainsFunc(f.PreviouslyDiscoveredSources, func(d state.BackupData) bool {
			return d.Kind == h.Kind && d.Subject() == h.VolumeNameOrPath && !d.IsLeftBehind
		})
		if !isListed {
			continue
		}
		s := f.ensureSource(sourceKey{kind: h.Kind, node: h.Node, subject: h.VolumeNameOrPath, variant: "home"})
		s.isCurrentCopy = true
		s.UnreadableReason = "its home, " + h.Node + ", does not have it any more"
		if h.IsHostLost {
			s.UnreadableReason = "its home, " + h.Node + ", is lost"
		}
		s.addUser(userForService(f.services[h.Service]))
	}
}

// leftBehindBindMounts returns the directories that the newest backups read from this node, although their current data are
// on another node. Such copies remain sources after Docker has removed the last container that mounted them.
func (f *sourceFinder) leftBehindBindMounts(n *Node) (list []bindMount) {
	for _, d := range f.PreviouslyDiscoveredSources {
		isLocalDirectory := d.Kind == state.DataDirectory && d.Node == n.Name && !d.Shared
		if !isLocalDirectory || n.observedStorage().Path(d.Subject()) == nil {
			continue
		}
		homes := f.dataHomes(d.Kind, d.Subject())
		if slices.ContainsFunc(homes, func(h CurrentDataLocation) bool { return h.Node == n.Name }) {
			continue
		}
		for _, h := range homes {
			list = append(list, bindMount{d.Subject(), userForService(f.services[h.Service])})
		}
	}
	return list
}
