package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// homeHostOf describes a declared node in the form in which the record of a data home stores it.
func homeHostOf(n *Node) state.HomeHost {
	return state.HomeHost{
		Name: n.Declared.Name, NodeID: n.NodeID(), Hostname: n.Host.Hostname,
		Machine: state.MachineMark(n.Host.MachineID), Address: n.Declared.Address,
	}
}

// hostByNodeID describes the host with a node ID. If the host was not observed, the details come from the recorded data
// homes and the swarm's node list.
func (f *homeFinder) hostByNodeID(id string) state.HomeHost {
	if n := f.membership.NodeByEntryID(id); n != nil && n.Host.IsNode(id) {
		return homeHostOf(n)
	}
	host := state.HomeHost{NodeID: id}
	for _, h := range f.recordedHomes {
		if at := slices.IndexFunc(h.Hosts, func(o state.HomeHost) bool { return o.NodeID == id }); at >= 0 {
			host = h.Hosts[at]
			break
		}
	}
	if entry := f.membership.SwarmEntryByID(id); entry != nil {
		host.Hostname = entry.Hostname
	}
	if n := f.membership.NodeByEntryID(id); n != nil {
		host.Name = n.Declared.Name
	}
	host.Name = cmp.Or(host.Name, host.Hostname)
	return host
}

// refreshRecordedHost returns the up-to-date description of a recorded host of the data with an ID. It returns host unchanged if
// the host can't be found.
func (f *homeFinder) refreshRecordedHost(id string, host state.HomeHost) state.HomeHost {
	if n := lists.Find(f.membership.Nodes, func(n *Node) bool { return n.Host.IsNode(host.NodeID) }); n != nil {
		return homeHostOf(n)
	}
	if entry := f.membership.SwarmEntryByID(host.NodeID); entry != nil && !entry.Down() {
		return f.hostByNodeID(entry.ID)
	}
	if n := f.nodeOnSameMachine(host); n != nil && !n.ContentAt(SourceFromID(id)).IsMissingOrEmpty() {
		now := homeHostOf(n)
		now.NodeID = cmp.Or(now.NodeID, host.NodeID)
		return now
	}
	return host
}

// hostList collects the hosts that are relevant to one volume or directory, each only once.
type hostList struct {
	*homeFinder
	sourceID string
	list     []listedHost
}

type listedHost struct {
	state.HomeHost
	node *Node // nil if the host is not declared
}

// add adds a recorded host to the list, and returns the description that the list has for it. For a network share, the
// record has only the host's name.
func (l *hostList) add(host state.HomeHost) state.HomeHost {
	if n := l.membership.Node(host.Name); n != nil && host == (state.HomeHost{Name: host.Name}) {
		return l.addNode(n)
	}
	host = l.refreshRecordedHost(l.sourceID, host)
	return l.addListed(listedHost{host, l.membership.NodeOfHost(host)})
}

func (l *hostList) addNode(n *Node) state.HomeHost { return l.addListed(listedHost{homeHostOf(n), n}) }

func (l *hostList) addListed(h listedHost) state.HomeHost {
	for _, o := range l.list {
		if o.HomeHost == h.HomeHost || h.node != nil && o.node == h.node {
			return o.HomeHost
		}
	}
	l.list = append(l.list, h)
	return h.HomeHost
}

// nodeOnSameMachine returns the declared node that is the recorded host under another node ID or under none, or nil.
// Hosts from one template share their machine ID, so the address has to match too. The node block's name is enough only
// if no other host has that machine ID.
func (f *homeFinder) nodeOnSameMachine(host state.HomeHost) *Node {
	alike := lists.Filter(f.membership.Nodes, func(n *Node) bool {
		return host.Machine != "" && state.MachineMark(n.Host.MachineID) == host.Machine
	})
	hasTwin := len(alike) > 1 || slices.ContainsFunc(f.recordedHomes, func(h Home) bool {
		return slices.ContainsFunc(h.Hosts, func(o state.HomeHost) bool {
			return o.Machine == host.Machine && o.Name != host.Name
		})
	})
	return lists.Find(alike, func(n *Node) bool {
		hasAddress := host.Address != "" && Canonical(n.Declared.Address) == Canonical(host.Address)
		return hasAddress || !hasTwin && n.Declared.Name == host.Name
	})
}

// NodeOfHost returns the declared node that corresponds to a host in a data home, or nil. The node's host may be
// unreachable.
func (ms *Membership) NodeOfHost(host state.HomeHost) *Node {
	n := ms.Node(host.Name)
	switch {
	case n == nil:
		return nil
	case n.Host.IsNode(host.NodeID), n.Host.Looked != state.Present && n.Entry != nil && n.Entry.ID == host.NodeID:
		return n
	}
	isOutOfSwarm := n.Host.Looked == state.Present && n.NodeID() == ""
	isSameMachine := state.MachineMark(n.Host.MachineID) == host.Machine
	if isOutOfSwarm && isSameMachine && n.Declared.Address == host.Address {
		return n
	}
	return nil
}

// isHostUndeclaredAndDown reports whether a host is neither declared nor a working node of the swarm.
func (ms *Membership) isHostUndeclaredAndDown(host state.HomeHost) bool {
	entry := ms.SwarmEntryByID(host.NodeID)
	return ms.NodeOfHost(host) == nil && (entry == nil || entry.Down())
}

// IsSeenWithoutFiles reports whether the node is seen to have no files in a volume or directory.
func (n *Node) IsSeenWithoutFiles(id string) bool {
	return n.ContentAt(SourceFromID(id)).IsMissingOrEmpty() || state.IsCopyKnownEmpty(n.Host.Storage, id)
}

// networkShareOf returns the network share on which the node keeps a volume or directory, or "". n may be nil.
func (n *Node) networkShareOf(id string) string {
	if n == nil {
		return ""
	}
	if d := n.Host.Storage.Directory(id); d != nil {
		return d.Identity.Share
	}
	return ""
}

func (ms *Membership) isOneOfHosts(n *Node, hosts []state.HomeHost) bool {
	return slices.ContainsFunc(hosts, func(host state.HomeHost) bool { return ms.NodeOfHost(host) == n })
}
