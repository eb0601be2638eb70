package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// OldCopy is a copy of a service's data under their live name, on a node that is not their home.
type OldCopy struct {
	Home
	Node *Node
	// HasLost reports that the service has worked with it, and is at home now. The next apply sets it aside.
	HasLost bool
}

// OldCopies returns the copies that nothing uses, of data whose services are all at home.
func (c *Cluster) OldCopies() (list []OldCopy) {
	for _, h := range c.Homes() {
		homes, away := c.hostsOf(h.ID)
		if len(homes) == 0 || len(away) > 0 || h.IsUndecided {
			continue
		}
		place := PlaceNamed(h.ID)
		for _, n := range c.Nodes {
			isThere := func(host state.HomeHost) bool { return c.NodeAt(host) == n }
			hasLost := slices.ContainsFunc(h.Others, isThere)
			hasFiles := n.Host.Storage != nil && n.Content(place) == ContentData && !n.HasNoCopy(h.ID)
			if !hasFiles || slices.ContainsFunc(slices.Concat(homes, h.Spares), isThere) || c.isUsedOn(n, place) {
				continue
			}
			known := lists.Pointer(list, func(o *OldCopy) bool { return o.ID == h.ID && o.Node == n })
			if known == nil {
				list = append(list, OldCopy{Home: h, Node: n})
				known = &list[len(list)-1]
			}
			known.HasLost = known.HasLost || hasLost && c.isSettled(h)
		}
	}
	return list
}

// isSettled reports whether a service runs at its home, or is not to run while its home is there.
func (c *Cluster) isSettled(h Home) bool {
	a := c.Application(h.Service)
	isAbsent := func(host state.HomeHost) bool {
		return c.NodeAt(host) == nil || c.NodeAt(host).Content(PlaceNamed(h.ID)) != ContentData
	}
	return a != nil && (a.Ran() || !a.IsToRun()) && len(h.Hosts) > 0 && !slices.ContainsFunc(h.Hosts, isAbsent) && len(c.Observed.Swarm.Restores) == 0
}

// isUsedOn reports whether a place of a node has files of something else: of a container that runs or is outside the swarm,
// of a service that is at home there, or of a declared source.
func (c *Cluster) isUsedOn(n *Node, place *Source) bool {
	overlaps := func(volume, path string) bool {
		return place.Volume != "" && place.Volume == volume || place.Path != "" && path != "" && (state.Within(path, place.Path) || state.Within(place.Path, path) && applications.IsData(path, ""))
	}
	isMounted := slices.ContainsFunc(n.Host.Storage.Containers, func(o state.LocalContainer) bool {
		return (o.Running || o.IsStandalone()) && slices.ContainsFunc(o.Mounts, func(m state.DataMount) bool { return overlaps(m.Source, m.Directory()) })
	})
	isOtherHome := slices.ContainsFunc(c.Homes(), func(h Home) bool {
		return overlaps(PlaceNamed(h.ID).Volume, PlaceNamed(h.ID).Path) && slices.ContainsFunc(slices.Concat(h.Hosts, h.Spares), func(host state.HomeHost) bool { return c.NodeAt(host) == n })
	})
	return isMounted || isOtherHome || slices.ContainsFunc(c.Sources, func(d *Source) bool { return !d.Found && d.Node == n.Declared.Name && overlaps(d.Volume, d.Path) })
}

// inventoryHomes returns the homes as an inventory needs them.
func (c *Cluster) inventoryHomes() (list []applications.Home) {
	for _, h := range lists.Filter(c.Homes(), func(h Home) bool { return c.Application(h.Service) != nil }) {
		place := PlaceNamed(h.ID)
		for _, host := range slices.Concat(h.Hosts, h.Spares) {
			list = append(list, applications.Home{Service: h.Service, Kind: place.Kind, Subject: state.SourceSubject(place.Name), Node: host.Name,
				IsGone: c.NodeAt(host) == nil && (c.isGone(host) || c.Node(host.Name) != nil)})
		}
	}
	return list
}

// IsNewlyAccepted reports whether a person has accepted a source in place of the copy that the newest backup has of it.
func (c *Cluster) IsNewlyAccepted(d *Source) bool {
	n := c.Node(d.Node)
	return n != nil && !d.origin.IsLeftBehind && slices.ContainsFunc(c.Homes(), func(h Home) bool {
		if !h.IsAccepted {
			return false
		}
		isHere := slices.ContainsFunc(h.Hosts, func(host state.HomeHost) bool { return c.NodeAt(host) == n })
		if place := PlaceNamed(h.ID); !isHere || !place.liesIn(d.Volume) && !place.liesIn(d.Path) {
			return false
		}
		newest := c.NewestBackup(func(b *state.Backup) bool {
			return b.Backup == d.Block && b.Holds(d.ID()) && !b.Source(d.ID()).IsSuspect()
		})
		return newest != nil && !newest.Source(d.ID()).SamePlace(&state.BackupData{Node: n.Declared.Name, NodeID: n.NodeID(), Machine: state.MachineMark(n.Host.MachineID)})
	})
}

// IsLeftBehind reports whether a source is a copy of a service's data on a node that is not their home.
func (s *Source) IsLeftBehind() bool { return s.origin.IsLeftBehind }

// homeElsewhere says that a declared source is an old copy, since the home of its service is another node. It is "" otherwise.
func (c *Cluster) homeElsewhere(d *Source) string {
	id, n := d.Kind+"."+state.SourceName(cmp.Or(d.Volume, d.Path), ""), c.Node(d.Node)
	if d.Found || len(d.Containers) > 0 {
		return ""
	}
	for _, h := range c.Homes() {
		hasMoved := h.ID == id && (h.IsAccepted || slices.ContainsFunc(h.Others, func(host state.HomeHost) bool { return c.NodeAt(host) == n }))
		if homes, away := c.hostsOf(h.ID); hasMoved && len(homes) == 1 && len(away) == 0 && c.NodeAt(homes[0]) != nil && c.NodeAt(homes[0]) != n {
			return fmt.Sprintf("The data of %s are on %s now, but the block of %s still says node = %q", h.Service, homes[0].Name, d.ID(), d.Node)
		}
	}
	return ""
}
