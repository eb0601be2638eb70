package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Home is a node on which a service's volume or directory is live.
type Home struct {
	Service, Kind, Subject, Node string
	// IsGone reports that its host is lost. Another host may have the node's name by now.
	IsGone bool
}

func (f *finder) homesOf(kind, subject string) []Home {
	return lists.Filter(f.Homes, func(h Home) bool { return h.Kind == kind && h.Subject == subject })
}

// markHomes marks the copies that are at their home, and those that are not. An empty one that nothing uses is no source.
func (f *finder) markHomes() {
	for key, s := range f.sources {
		homes := f.homesOf(s.Kind, s.Subject)
		if len(homes) == 0 || s.Shared && !s.inUse { // a share in use may be another copy than a local home
			continue
		}
		n := f.node(s.Node)
		isObserved := n != nil && n.storage() != nil && s.Unreadable == ""
		s.isAtHome = slices.ContainsFunc(homes, func(h Home) bool { return h.Node == s.Node && (!h.IsGone || !isObserved) })
		isUserWithoutHome := func(name string) bool {
			a := f.services[name]
			hasHome := slices.ContainsFunc(homes, func(h Home) bool { return h.Service == name })
			if n == nil || a == nil || hasHome {
				return false
			}
			if a.IsJob() || a.Finished { // it counts where it has run, unless a service has strayed there too
				isOfJob := func(c state.LocalContainer) bool { return c.Service == name }
				return isObserved && !s.inUse && slices.ContainsFunc(n.storage().Containers, isOfJob)
			}
			return len(f.tasksOn(a, n)) > 0
		}
		s.IsLeftBehind = !s.isAtHome && len(s.Containers) == 0 && !slices.ContainsFunc(s.Services, isUserWithoutHome)
		isAbandoned := s.IsLeftBehind && !s.inUse
		if isAbandoned && (!isObserved || n.hasNoFiles(s)) {
			delete(f.sources, key)
		}
	}
}

func (n *Node) hasNoFiles(s *Source) bool {
	measured, path := n.storage().Copy(s.Kind+"."+state.SourceName(s.Subject, "")), n.storage().Path(s.Subject)
	return measured != nil && measured.IsEmpty || path != nil && path.Kind == state.PathEmpty
}

// missingHomes keeps the data of a home listed that no longer has them, or is lost. Backups then say that they lack them, their
// last copy stays, and no other copy gets their name.
func (f *finder) missingHomes() {
	for _, h := range f.Homes {
		own := f.sources[sourceKey{kind: h.Kind, node: h.Node, subject: h.Subject}]
		isListed := slices.ContainsFunc(f.Listed, func(d state.BackupData) bool { return d.Kind == h.Kind && d.Subject() == h.Subject && !d.IsLeftBehind })
		if own != nil && !own.IsLeftBehind || !isListed {
			continue
		}
		s := f.source(sourceKey{kind: h.Kind, node: h.Node, subject: h.Subject, variant: "home"})
		s.isAtHome, s.Unreadable = true, "its home, "+h.Node+", does not have it any more"
		if h.IsGone {
			s.Unreadable = "its home, " + h.Node + ", is lost"
		}
		s.usedBy(serviceUser(f.services[h.Service]))
	}
}

// formerBinds returns the directories that backups have stored from a node which is not their home. These copies stay
// sources after Docker has removed the last container that mounted them.
func (f *finder) formerBinds(n *Node) (list []bind) {
	for _, d := range f.Listed {
		isLocalDirectory := d.Kind == state.DataDirectory && d.Node == n.Name && !d.Shared
		if !isLocalDirectory || n.storage().Path(d.Subject()) == nil {
			continue
		}
		homes := f.homesOf(d.Kind, d.Subject())
		if slices.ContainsFunc(homes, func(h Home) bool { return h.Node == n.Name }) {
			continue
		}
		for _, h := range homes {
			list = append(list, bind{d.Subject(), serviceUser(f.services[h.Service])})
		}
	}
	return list
}
