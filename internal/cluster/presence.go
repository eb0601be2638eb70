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

// BackupDataLocator finds the nodes on which the data in a backup belongs now, and the hosts that still have copies of it.
type BackupDataLocator struct {
	membership *Membership
	quorum     *Quorum
	workloads  *Workloads
	homes      *DataHomes
	sources    *Sources

	copies memo[entryList, map[string][]int]
}

// CurrentLocationOf returns a new Source that describes where a backed-up source belongs now. ok is false if that is not known.
//
// A block of the same name decides, preferably one in the backup's own backup block, and else a block that has only
// been given another label. Any other source belongs on the node where its services run instead of on its data home,
// else on that home, else on the successor of the node that it was read on.
func (loc *BackupDataLocator) CurrentLocationOf(b *state.Backup, held state.BackupData) (place *Source, ok bool) {
	if _, into := state.SplitSourceAndRestoreTarget(held.Name); into != "" {
		return loc.renamedRestoreTarget(held, into), true
	}
	declared, found := loc.currentSourcesOf(b, held)
	if declared != nil {
		own := *declared
		own.Name, own.Node = held.Name, cmp.Or(loc.membership.successorNameByOldName[own.Node], own.Node)
		return &own, true
	}
	node, subject := "", held.Location()
	if subject == "" {
		return &Source{}, false
	}
	var misplaced *Node
	if discoveredNameOf(held) == held.Name {
		misplaced = loc.homes.misplacedNodeOfCopy(held)
	}
	isRedirected := loc.membership.successorNameByOldName != nil
	isFoundReadable := found != nil && found.inventoryEntry.UnreadableReason == ""
	former := loc.membership.Successor(held.Node, held.NodeID)
	if isFoundReadable && found.inventoryEntry.IsIdle && former != nil {
		isFoundReadable = false // no user has taken the data to that node
	}
	switch {
	case misplaced != nil && !isRedirected:
		node = misplaced.Declared.Name
	case isFoundReadable && !isRedirected && !loc.hasOtherCopyForNode(b, held, found.Node):
		node = found.Node
		if found.IsAnonymous { // its container may have been recreated, with another volume
			subject = found.Volume
		}
	case former != nil:
		node = former.Declared.Name
	case found != nil && loc.membership.Successor(found.Node, "") != nil: // its host was replaced twice since the backup
		node = loc.membership.Successor(found.Node, "").Declared.Name
	}
	place = newDiscoveredSource(held.Kind, held.Name, subject, node)
	if former != nil && !fitsRestoredConstraints(b, place, loc.membership.Node(node)) {
		place.Node = former.Declared.Name
	}
	place.IsInsideSharedDirectory = held.Inside != nil || held.OuterPath() != ""
	if v, isOfService := held.ServiceVolume(); isOfService {
		place.Volume, place.ReplacedAnonymousVolume = v.Named(), &v
	}
	return place, node != ""
}

// currentSourcesOf returns the declared and the discovered source that correspond to a backed-up one. Either may be nil.
func (loc *BackupDataLocator) currentSourcesOf(b *state.Backup, held state.BackupData) (declared, found *Source) {
	var relabelled *Source
	discoveredName := discoveredNameOf(held)
	for _, s := range loc.sources.matchingAny(held.Name, discoveredName, held.Location()) {
		hasSameLabel := !s.IsDiscovered && s.Name == held.Name
		switch {
		case s.Kind != held.Kind:
		case s.IsDiscovered && s.Name == discoveredName:
			found = s
		case s.IsDiscovered:
		case hasSameLabel && (declared == nil || s.Block == b.Backup):
			declared = s
		case s.IsDeclaredFor(held):
			relabelled = s
		}
	}
	if held.Found {
		return declared, cmp.Or(found, relabelled)
	}
	return cmp.Or(declared, relabelled), found
}

// discoveredNameOf returns the name that a backed-up source has without a block, or "" if its location is unknown.
func discoveredNameOf(held state.BackupData) string {
	if held.Found {
		return held.Name
	}
	return state.DiscoveredSourceName(held.Location(), "")
}

// fitsRestoredConstraints reports whether a service that mounts place may run on n once the backup's swarm state is
// restored. It is true if the backup was not opened, which only such a restore does. n may be nil.
func fitsRestoredConstraints(b *state.Backup, place *Source, n *Node) bool {
	if n == nil || n.Entry == nil {
		return true
	}
	users := lists.Filter(b.Opening.Applications(), func(a state.Application) bool { return place.isMountedBy(&a) })
	return len(users) == 0 || slices.ContainsFunc(users, func(a state.Application) bool {
		entry := *n.Entry
		if labels, isListed := b.Opening.Store.NodeLabels[entry.ID]; isListed {
			entry.Labels = labels
		}
		return len(placement.UnsatisfiedConstraints(&entry, state.OwnConstraints(a.Constraints))) == 0
	})
}

// PresenceOnHosts reports whether a backed-up source still exists on the hosts. It returns Unknown if the host on which the
// source belongs was not observed.
func (loc *BackupDataLocator) PresenceOnHosts(b *state.Backup, held state.BackupData) state.Presence {
	if held.Image != nil {
		return loc.imagePresence(held.Image.Reference)
	}
	if held.Dump != nil && loc.workloads.ServiceByName(held.Dump.Service) == nil {
		return state.Absent
	} else if held.Dump != nil {
		return state.Present
	}
	d, placed := loc.CurrentLocationOf(b, held)
	switch {
	case d.ReplacedAnonymousVolume != nil && loc.workloads.ServiceByName(d.ReplacedAnonymousVolume.Service) == nil:
		return state.Absent
	case d.ReplacedAnonymousVolume != nil: // each task of the service has a volume at that path
		return state.Present
	case len(loc.NodesStillHolding(b, held)) > 0:
		return state.Present
	case !placed && held.Location() != "": // the source's node is gone
		return state.Absent
	case !placed || loc.membership.Node(d.Node) == nil:
		return state.Unknown
	}
	return loc.membership.Node(d.Node).PresenceOf(d, held)
}

// NodesStillHolding returns the nodes that still have a backed-up source: the node on which it belongs, or else all nodes to
// which a discovered volume may have moved.
func (loc *BackupDataLocator) NodesStillHolding(b *state.Backup, held state.BackupData) (list []*Node) {
	d, _ := loc.CurrentLocationOf(b, held)
	if n := loc.membership.Node(d.Node); n != nil && n.PresenceOf(d, held) == state.Present {
		return []*Node{n}
	}
	if !d.IsDiscovered || d.Kind != schema.DataVolume || held.Unused || b.HoldsPerNode(held) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(loc.membership.Nodes), func(n *Node) bool {
		return n.PresenceOf(d, held) != state.Present
	})
}

// Content classifies what a node has at a volume or path: nothing, an empty directory, a special file or data.
type Content int

// These are the kinds of content. Docker does not report what is in a volume, so a volume is ContentEmpty only if an
// interrupted restore has created it and not filled it yet.
const (
	ContentUnknown Content = iota
	ContentMissing
	ContentEmpty   // a directory with nothing in it
	ContentSpecial // see state.PathSpecial
	ContentData
)

// IsMissingOrEmpty reports whether the volume or path is known to be missing or empty, so that a restore would replace nothing.
func (c Content) IsMissingOrEmpty() bool { return c == ContentMissing || c == ContentEmpty }

var contentByPathState = map[string]Content{
	state.PathMissing:   ContentMissing,
	state.PathEmpty:     ContentEmpty,
	state.PathSpecial:   ContentSpecial,
	state.PathDirectory: ContentData,
	state.PathFile:      ContentData,
}

// ContentAt returns what the node has at a source's volume or path. Every check of whether data still exists is based on
// it.
func (n *Node) ContentAt(s *Source) Content {
	storage, v := n.Host.Storage, n.Host.Volume(s.Volume)
	wasAsked := s.Kind == state.DataVolume && v != nil && v.Looked != state.Unknown
	switch {
	case wasAsked && v.Looked == state.Absent:
		return ContentMissing
	case n.isVolumeAwaitingRestore(s):
		return ContentEmpty
	case wasAsked:
		return ContentData
	case storage == nil:
		return ContentUnknown
	case s.Kind == state.DataDirectory && storage.Path(s.Path) == nil:
		return ContentUnknown
	case s.Kind == state.DataDirectory:
		return contentByPathState[storage.Path(s.Path).Kind]
	case storage.Volume(s.Volume) == nil:
		return ContentMissing
	}
	return ContentData
}

// isVolumeAwaitingRestore reports whether an interrupted restore has created a volume without filling it, and no
// container has mounted the volume since.
func (n *Node) isVolumeAwaitingRestore(s *Source) bool {
	storage := n.Host.Storage
	if s.Kind != state.DataVolume || storage == nil || storage.Volume(s.Volume) == nil {
		return false
	}
	mounts := func(c state.LocalContainer) bool {
		return slices.ContainsFunc(c.Mounts, func(m state.DataMount) bool { return m.Source == s.Volume })
	}
	records := n.RestoresOf(s.ID())
	isFinished := func(r state.HostRestore) bool { return !r.WasEmpty || r.Phase == state.RestoreDone }
	if len(records) == 0 || isFinished(slices.MaxFunc(records, compareRestoresByID)) {
		return false
	}
	return !slices.ContainsFunc(storage.Containers, mounts)
}

// compareRestoresByID orders the restores of one source by time. Their IDs begin with a timestamp.
func compareRestoresByID(a, b state.HostRestore) int { return strings.Compare(a.ID, b.ID) }

// RestoresOf returns the records that the node's host has of the restores of a source.
func (n *Node) RestoresOf(source string) []state.HostRestore {
	return lists.Filter(n.Host.DataRestores, func(r state.HostRestore) bool {
		return strings.HasSuffix(r.ID, "."+state.SourceKeyOnHost(source))
	})
}

// FinishedRestoresSince returns the restores of a source that the node has begun and finished since a time. n may be nil.
func (n *Node) FinishedRestoresSince(source string, since time.Time) []state.HostRestore {
	if n == nil || since.IsZero() {
		return nil
	}
	return lists.Filter(n.RestoresOf(source), func(r state.HostRestore) bool { return r.IsDoneSince(since) })
}

// PresenceOf reports whether the node has a source's volume or path. An empty directory counts only if the backed-up copy is
// empty too.
func (n *Node) PresenceOf(s *Source, held state.BackupData) state.Presence {
	switch content := n.ContentAt(s); {
	case content == ContentUnknown:
		return state.Unknown
	case content == ContentMissing, content == ContentEmpty && !held.Empty():
		return state.Absent
	}
	return state.Present
}

// imagePresence reports whether any node has an image, also under the tag that a restore gives it.
func (loc *BackupDataLocator) imagePresence(reference string) state.Presence {
	presence := state.Absent
	for _, n := range loc.membership.Nodes {
		switch s := n.Host.Storage; {
		case s == nil:
			presence = state.Unknown
		case s.Resolve(reference) != nil || s.Resolve(state.TagForRestoredImage(reference)) != nil:
			return state.Present
		}
	}
	return presence
}
