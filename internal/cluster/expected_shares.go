package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// WouldLackShare reports whether a task on the node would get a local directory instead of the network share that holds
// the service's data. restored are the nodes that get the data from a backup first.
func (dh *DataHomes) WouldLackShare(h Home, n *Node, restored []*Node) bool {
	if n == nil || !h.IsShare() || dh.workloads.ServiceByName(h.Service) == nil {
		return false
	}
	hasShare := func(other *Node) bool { return other.networkShareOf(h.ID) != "" }
	isChosenByRestore := slices.Contains(restored, n) && !slices.ContainsFunc(restored, hasShare)
	if isChosenByRestore {
		return false
	}
	f := &homeFinder{DataHomes: dh, recordedHomes: Homes{h}}
	expected, _ := f.resolveHome(serviceData{
		service: dh.workloads.ServiceByName(h.Service), sourceID: h.ID, assignedHosts: []state.HomeHost{homeHostOf(n)},
	})
	isOnNode := func(d state.HomeDirectory) bool { return d.Node == n.Declared.Name }
	return lists.Find(expected.FaultyDirectories, isOnNode).Fault == state.DirectoryNotMounted
}
