package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Locator finds where the data in a backup belong now, and which hosts still have copies of them.
type Locator struct {
	membership *Membership
	quorum     *Quorum
	workloads  *Workloads
	homes      *DataHomes
	sources    *Sources
}

// PlaceOf returns a source of a backup where it belongs now, as a copy; ok is false where that is not known.
// A block that has its name wins: that of its own backup block, else that of another. A found source belongs where
// its services run in place of its home, else at that home, else on the successor of the node that it was read on.
func (loc *Locator) PlaceOf(b *state.Backup, held state.BackupData) (place *Source, ok bool) {
	if _, into := state.SplitRenamed(held.Name); into != "" {
		return loc.renamedPlace(held, into), true
	}
	var declared, found *Source
	for _, s := range loc.sources.All {
		switch {
		case s.Kind != held.Kind || s.Name != held.Name:
		case s.Found:
			found = s
		case declared == nil || s.Block == b.Backup:
			declared = s
		}
	}
	if declared != nil {
		own := *declared
		own.Node = cmp.Or(loc.membership.redirect[own.Node], own.Node)
		return &own, true
	}
	if !held.Found {
		return &Source{}, false
	}
	node, subject := "", held.Subject()
	if away := loc.homes.misplacedNodeOfCopy(held); away != nil && loc.membership.redirect == nil {
		node = away.Declared.Name
	} else if found != nil && loc.membership.redirect == nil && found.origin.Unreadable == "" && !loc.holdsCopyFor(b, held, found.Node) {
		if node = found.Node; found.IsAnonymous { // its container may have been made anew, with another volume
			subject = found.Volume
		}
	} else if n := loc.membership.Successor(held.Node, held.NodeID); n != nil {
		node = n.Declared.Name
	} else if found != nil && loc.membership.Successor(found.Node, "") != nil { // its host was replaced twice since the backup
		node = loc.membership.Successor(found.Node, "").Declared.Name
	}
	place = foundAt(held.Kind, held.Name, subject, node)
	if former := loc.membership.Successor(held.Node, held.NodeID); former != nil && !suitsRestored(b, place, loc.membership.Node(node)) {
		place.Node = former.Declared.Name
	}
	place.IsInner = held.Inside != nil || held.OuterPath() != ""
	if v, isOfService := held.ServiceVolume(); isOfService {
		place.Volume, place.Replaces = v.Named(), &v
	}
	return place, node != ""
}

// suitsRestored reports whether a service of some data can run on a node, once the swarm of a backup is restored.
// Only such a restore opens the backup. n may be nil.
func suitsRestored(b *state.Backup, place *Source, n *Node) bool {
	if n == nil || n.Entry == nil {
		return true
	}
	users := lists.Filter(b.Opening.Applications(), func(a state.Application) bool { return place.isMountedBy(&a) })
	return len(users) == 0 || slices.ContainsFunc(users, func(a state.Application) bool {
		entry := *n.Entry
		if labels, isListed := b.Opening.Store.NodeLabels[entry.ID]; isListed {
			entry.Labels = labels
		}
		return len(placement.Unfulfilled(&entry, state.OwnConstraints(a.Constraints))) == 0
	})
}

// Presence reports whether the hosts still have a source of a backup. It is Unknown where the host that it
// belongs on was not observed.
func (loc *Locator) Presence(b *state.Backup, held state.BackupData) state.Presence {
	if held.Image != nil {
		return loc.imagePresence(held.Image.Reference)
	}
	if held.Dump != nil && loc.workloads.Application(held.Dump.Service) == nil {
		return state.Absent
	} else if held.Dump != nil {
		return state.Present
	}
	d, placed := loc.PlaceOf(b, held)
	switch {
	case d.Replaces != nil && loc.workloads.Application(d.Replaces.Service) == nil:
		return state.Absent
	case d.Replaces != nil: // each of its tasks has a volume at that path
		return state.Present
	case len(loc.NodesHolding(b, held)) > 0:
		return state.Present
	case !placed && held.Found: // its node is gone
		return state.Absent
	case !placed || loc.membership.Node(d.Node) == nil:
		return state.Unknown
	}
	return loc.membership.Node(d.Node).Has(d, held)
}

// NodesHolding returns the nodes that have a source of a backup: its own, or else those to which a found volume may
// have moved.
func (loc *Locator) NodesHolding(b *state.Backup, held state.BackupData) (list []*Node) {
	d, _ := loc.PlaceOf(b, held)
	if n := loc.membership.Node(d.Node); n != nil && n.Has(d, held) == state.Present {
		return []*Node{n}
	}
	if !d.Found || d.Kind != schema.DataVolume || b.HoldsPerNode(held) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(loc.membership.Nodes), func(n *Node) bool { return n.Has(d, held) != state.Present })
}

// Content is what a node has in the place of a volume or a path.
type Content int

// The contents of a place. Engines do not report what is in a volume, so only one that awaits its data is ContentEmpty.
const (
	ContentUnknown Content = iota
	ContentMissing
	ContentEmpty   // a directory with nothing in it
	ContentSpecial // see state.PathSpecial
	ContentData
)

// IsVacant reports whether a place is known to have nothing that a restore would replace.
func (c Content) IsVacant() bool { return c == ContentMissing || c == ContentEmpty }

var pathContents = map[string]Content{state.PathMissing: ContentMissing, state.PathEmpty: ContentEmpty, state.PathSpecial: ContentSpecial,
	state.PathDirectory: ContentData, state.PathFile: ContentData}

// Content returns what the node has in the place of a source. Every judgement of whether data are still there
// starts from it.
func (n *Node) Content(s *Source) Content {
	storage, v := n.Host.Storage, n.Host.Volume(s.Volume)
	wasAsked := s.Kind == state.DataVolume && v != nil && v.Looked != state.Unknown
	switch {
	case wasAsked && v.Looked == state.Absent:
		return ContentMissing
	case n.awaitsData(s):
		return ContentEmpty
	case wasAsked:
		return ContentData
	case storage == nil:
		return ContentUnknown
	case s.Kind == state.DataDirectory && storage.Path(s.Path) == nil:
		return ContentUnknown
	case s.Kind == state.DataDirectory:
		return pathContents[storage.Path(s.Path).Kind]
	case storage.Volume(s.Volume) == nil:
		return ContentMissing
	}
	return ContentData
}

// awaitsData reports whether an interrupted restore has made a volume, which no container has mounted since.
func (n *Node) awaitsData(s *Source) bool {
	storage := n.Host.Storage
	if s.Kind != state.DataVolume || storage == nil || storage.Volume(s.Volume) == nil {
		return false
	}
	mounts := func(c state.LocalContainer) bool {
		return slices.ContainsFunc(c.Mounts, func(m state.DataMount) bool { return m.Source == s.Volume })
	}
	records := n.RestoresOf(s.ID())
	isFinished := func(r state.HostRestore) bool { return !r.WasEmpty || r.Phase == state.RestoreDone }
	return len(records) > 0 && !isFinished(slices.MaxFunc(records, byID)) && !slices.ContainsFunc(storage.Containers, mounts)
}

// byID orders the records of one source by time, with which their IDs begin.
func byID(a, b state.HostRestore) int { return strings.Compare(a.ID, b.ID) }

// RestoresOf returns the records that the node's host has of the restores of a source.
func (n *Node) RestoresOf(source string) []state.HostRestore {
	return lists.Filter(n.Host.DataRestores, func(r state.HostRestore) bool { return strings.HasSuffix(r.ID, "."+state.SourceKey(source)) })
}

// RestoresSince returns the restores of a source that the node has begun and finished since a time. n may be nil.
func (n *Node) RestoresSince(source string, since time.Time) []state.HostRestore {
	if n == nil || since.IsZero() {
		return nil
	}
	return lists.Filter(n.RestoresOf(source), func(r state.HostRestore) bool { return r.IsDoneSince(since) })
}

// Has reports whether a node has a volume or a path. An empty directory counts only where the backup's
// copy is empty too.
func (n *Node) Has(s *Source, held state.BackupData) state.Presence {
	switch content := n.Content(s); {
	case content == ContentUnknown:
		return state.Unknown
	case content == ContentMissing, content == ContentEmpty && !held.Empty():
		return state.Absent
	}
	return state.Present
}

// imagePresence reports whether any node has an image, also under the tag that a restore gives it.
func (loc *Locator) imagePresence(reference string) state.Presence {
	presence := state.Absent
	for _, n := range loc.membership.Nodes {
		switch s := n.Host.Storage; {
		case s == nil:
			presence = state.Unknown
		case s.Resolve(reference) != nil || s.Resolve(state.LocalTag(reference)) != nil:
			return state.Present
		}
	}
	return presence
}
