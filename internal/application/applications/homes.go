package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Home names a node that holds the current data of a service's volume or directory.
type Home struct {
	Service, Kind, Subject, Node string
	// IsHostLost reports that the node's host was lost. Another host may have taken the node's name since.
	IsHostLost bool
}

func (f *finder) dataHomes(kind, subject string) []Home {
	return lists.Filter(f.Homes, func(h Home) bool { return h.Kind == kind && h.Subject == subject })
}

// markCurrentAndStaleCopies marks each source as being on its home, the node that holds its current data, or as left
// behind on another node. It drops a left-behind copy that nothing uses if the copy is empty or was not observed.
func (f *finder) markCurrentAndStaleCopies() {
	for key, s := range f.sources {
		homes := f.dataHomes(s.Kind, s.Subject)
		if len(homes) == 0 {
			continue
		}
		if s.IsOnNetworkShare && !s.inUse { // A share that is in use is not skipped: it may be another copy than a local home.
			continue
		}
		n := f.nodeByName(s.Node)
		isObserved := n != nil && n.storage() != nil && s.UnreadableReason == ""
		s.isCurrentCopy = slices.ContainsFunc(homes, func(h Home) bool {
			return h.Node == s.Node && (!h.IsHostLost || !isObserved)
		})
		isUserWithoutHome := func(name string) bool {
			a := f.services[name]
			hasHome := slices.ContainsFunc(homes, func(h Home) bool { return h.Service == name })
			if n == nil || a == nil || hasHome {
				return false
			}
			// A job counts on the nodes where it has run, unless a misplaced service uses the same copy.
			if a.IsJob() || a.Finished {
				isOfJob := func(c state.LocalContainer) bool { return c.Service == name }
				return isObserved && !s.inUse && slices.ContainsFunc(n.storage().Containers, isOfJob)
			}
			return len(f.tasksOn(a, n)) > 0
		}
		s.IsLeftBehind = !s.isCurrentCopy && len(s.Containers) == 0 && !slices.ContainsFunc(s.Services, isUserWithoutHome)
		isAbandoned := s.IsLeftBehind && !s.inUse
		if isAbandoned && (!isObserved || n.isSourceEmpty(s)) {
			delete(f.sources, key)
		}
	}
}

func (n *Node) isSourceEmpty(s *Source) bool {
	measured := n.storage().Copy(s.Kind + "." + state.SourceName(s.Subject, ""))
	if measured != nil && measured.IsEmpty {
		return true
	}
	path := n.storage().Path(s.Subject)
	return path != nil && path.Kind == state.PathEmpty
}

// addSourcesMissingFromHome adds an unreadable source for backed-up data whose home node is lost or no longer has them.
// New backups then report the data as missing, retention keeps their last copy, and no copy on another node takes over
// their name.
func (f *finder) addSourcesMissingFromHome() {
	for _, h := range f.Homes {
		own := f.sources[sourceKey{kind: h.Kind, node: h.Node, subject: h.Subject}]
		if own != nil && !own.IsLeftBehind {
			continue
		}
		isListed := slices.ContainsFunc(f.BackedUpSources, func(d state.BackupData) bool {
			return d.Kind == h.Kind && d.Subject() == h.Subject && !d.IsLeftBehind
		})
		if !isListed {
			continue
		}
		s := f.ensureSource(sourceKey{kind: h.Kind, node: h.Node, subject: h.Subject, variant: "home"})
		s.isCurrentCopy = true
		s.UnreadableReason = "its home, " + h.Node + ", does not have it any more"
		if h.IsHostLost {
			s.UnreadableReason = "its home, " + h.Node + ", is lost"
		}
		s.addUser(userForService(f.services[h.Service]))
	}
}

// formerBindMounts returns the directories that the newest backups read from this node, although their current data are
// on another node. Such copies remain sources after Docker has removed the last container that mounted them.
func (f *finder) formerBindMounts(n *Node) (list []bindMount) {
	for _, d := range f.BackedUpSources {
		isLocalDirectory := d.Kind == state.DataDirectory && d.Node == n.Name && !d.Shared
		if !isLocalDirectory || n.storage().Path(d.Subject()) == nil {
			continue
		}
		homes := f.dataHomes(d.Kind, d.Subject())
		if slices.ContainsFunc(homes, func(h Home) bool { return h.Node == n.Name }) {
			continue
		}
		for _, h := range homes {
			list = append(list, bindMount{d.Subject(), userForService(f.services[h.Service])})
		}
	}
	return list
}
