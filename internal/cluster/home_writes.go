package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// shutdownTime is how long a task that is being stopped may go on writing.
const shutdownTime = 2 * time.Minute

// writtenElsewhere returns the hosts on which a service has written to another copy of its data, with no run having
// seen it there. recorded is the home before this observation.
func (f *homeFinder) writtenElsewhere(d serviceData, recorded state.DataHome) (hosts []state.HomeHost) {
	if recorded.ReviewedAt.IsZero() || f.Observed.Swarm.Move.IsOpen() {
		return nil
	}
	known := slices.Concat(recorded.KnownWriters(), d.assigned, f.sentBackFrom(d, recorded))
	for _, n := range f.Nodes {
		measured := n.Host.Storage.Copy(d.id)
		if measured == nil || f.isAmong(n, known) {
			continue
		}
		writtenAt := measured.ChangedAt.Add(-n.Host.ClockSkew)
		isNew := writtenAt.After(recorded.ReviewedAt) && writtenAt.Before(f.Observed.ObservedAt.Add(MaxSkew))
		if isNew && f.isOnlyWriter(d, n, writtenAt) && !f.isRestoredSince(d, n, writtenAt) {
			hosts = append(hosts, hostOf(n))
		}
	}
	return hosts
}

// sentBackFrom returns the hosts from which a person has sent the service back since the record was written.
func (f *homeFinder) sentBackFrom(d serviceData, recorded state.DataHome) (hosts []state.HomeHost) {
	names := d.service.SentBack.Nodes(recorded)
	for _, n := range f.Nodes {
		if len(names) > 0 && n.Entry != nil && slices.Contains(names, f.Observed.NodeArgument(n.Entry)) {
			known := lists.Find(recorded.Others, func(o state.HomeHost) bool { return o.NodeID == n.Entry.ID })
			hosts = append(hosts, cmp.Or(known, f.hostWithID(n.Entry.ID))) // a host that is off does not tell its machine
		}
	}
	return hosts
}

// isOnlyWriter reports whether a write to a node's copy counts as the service's. Anything on a host may write to a
// directory, so there it takes a container of the service, or a directory to which nothing else has written before.
func (f *homeFinder) isOnlyWriter(d serviceData, n *Node, writtenAt time.Time) bool {
	place := PlaceNamed(d.id)
	isHomeOfOther := slices.ContainsFunc(f.recorded, func(o Home) bool {
		return o.ID == d.id && f.isAmong(n, slices.Concat(o.Hosts, o.Spares))
	})
	users := n.containersMounting(place)
	isOwn := func(o state.LocalContainer) bool { return o.Service == d.service.Name }
	if isHomeOfOther || slices.ContainsFunc(users, func(o state.LocalContainer) bool { return o.Running && !isOwn(o) }) {
		return false
	}
	hasOtherUsers := len(users) > 0 || slices.ContainsFunc(f.Observed.Swarm.Applications, func(o state.Application) bool {
		return o.Name != d.service.Name && place.isMountedBy(&o)
	})
	return n.hasRun(d) || !hasOtherUsers && (place.Volume != "" || f.isSoleWriter(d, n, writtenAt))
}

// hasRun reports whether a container shows that a service has run on the node with some data. The node was observed.
func (n *Node) hasRun(d serviceData) bool {
	containers := slices.Concat(n.Host.Storage.Containers, n.Host.Storage.EarlierTasks)
	isOwn := func(o state.LocalContainer) bool { return o.Service == d.service.Name }
	return slices.ContainsFunc(writersOf(containers, PlaceNamed(d.id)), isOwn)
}

// containersMounting returns the node's containers, stopped ones too, that may write to a volume or directory.
func (n *Node) containersMounting(place *Source) []state.LocalContainer {
	return writersOf(cmp.Or(n.Host.Storage, &state.Storage{}).Containers, place)
}

func writersOf(containers []state.LocalContainer, place *Source) []state.LocalContainer {
	writes := func(m state.DataMount) bool { return !m.ReadOnly && m.Source == cmp.Or(place.Volume, place.Path) }
	return lists.Filter(containers, func(o state.LocalContainer) bool { return slices.ContainsFunc(o.Mounts, writes) })
}

// isRestoredSince reports whether a node has got some data from a backup since a time.
func (f *homeFinder) isRestoredSince(d serviceData, n *Node, since time.Time) bool {
	return slices.ContainsFunc(f.restoresOf(d), func(r hostRestore) bool { return r.node == n && r.IsDoneSince(since) })
}

// reviewTime returns the time up to which writes to other copies count as known, when a home is recorded or decided.
func (f *homeFinder) reviewTime(d serviceData, homes []state.HomeHost) time.Time {
	isRunning := func(o state.LocalContainer) bool { return o.Running && o.Service == d.service.Name }
	place := PlaceNamed(d.id)
	isStopping := slices.ContainsFunc(f.Nodes, func(n *Node) bool {
		return slices.ContainsFunc(n.containersMounting(place), isRunning) && !f.isAmong(n, homes)
	})
	if isStopping {
		return f.Observed.ObservedAt.UTC().Add(shutdownTime)
	}
	return f.Observed.ObservedAt.UTC()
}
