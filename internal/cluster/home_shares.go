package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// shareOf returns the share on which the node has some data, or "". n may be nil.
func (n *Node) shareOf(id string) string {
	if n == nil {
		return ""
	}
	return cmp.Or(n.Host.Storage.Directory(id), &state.LocalDirectory{}).Identity.Share
}

// backedUpShares returns the nodes that had some data on a share when their newest good copy was read.
func (f *homeFinder) backedUpShares(id string) []state.HomeDirectory {
	newest := f.NewestCopy(id, isGoodCopy)
	if newest == nil || newest.Held.Layout == nil || newest.Held.Layout.Server == "" {
		return nil
	}
	layout := newest.Held.Layout
	return lists.Map(layout.Nodes, func(node string) state.HomeDirectory {
		return state.HomeDirectory{Node: node, Identity: state.DirectoryIdentity{Share: layout.Server}}
	})
}

// checkShare brings the record of data on a share up to date, and reports whether the data are on one. Such data have
// no hosts: each node that runs a task must have mounted the share.
func (c *directoryCheck) checkShare() (isShare bool) {
	h, id := c.home, c.data.id
	hasShare := func(host state.HomeHost) bool { return c.NodeAt(host).shareOf(id) != "" }
	isMounted := slices.ContainsFunc(slices.Concat(h.Hosts, c.data.assigned), hasShare)
	if !isMounted && !h.IsShare() || c.isOnOtherShare() {
		return false
	}
	var list []state.HomeDirectory
	for _, n := range c.Nodes {
		list = append(list, c.checkShareOn(n))
	}
	c.store(list)
	h.Hosts, h.Spares, h.Others, h.IsUndecided, h.HasUnseenWrites = nil, nil, nil, false, false
	if isLocalNow := !isMounted && len(c.data.running) > 0 && (c.isGivenUp || len(c.restored) > 0); isLocalNow && len(h.Faults()) == 0 {
		h.Directories = lists.Filter(h.Directories, func(d state.HomeDirectory) bool { return d.Identity.Share == "" })
		return false
	}
	return true
}

// isOnOtherShare reports whether the home is a local directory, and the service has gone to a node on which that path
// is a share without the backed-up files. The service is then away, as on any other node.
func (c *directoryCheck) isOnOtherShare() bool {
	h, id := c.home, c.data.id
	isLocal := len(h.Hosts) > 0 && len(h.Directories) > 0 && !h.IsShare()
	isOfHome := func(held *state.BackupData) bool { return isGoodCopy(held) && !held.Shared }
	lacksFiles := func(host state.HomeHost) bool {
		n := c.NodeAt(host)
		if n.shareOf(id) == "" {
			return false
		}
		return c.hasBackedUpFiles(id, n.Host.Storage.Directory(id).Files, c.NewestCopy(id, isOfHome)) != state.Present
	}
	isDecided := c.isGivenUp || len(c.restored) > 0
	return isLocal && !isDecided && slices.ContainsFunc(without(c.data.assigned, h.Hosts), lacksFiles)
}

func (c *directoryCheck) checkShareOn(n *Node) state.HomeDirectory {
	id, entry := c.data.id, c.recordedOn(n.Declared.Name)
	now, wasShare := n.Host.Storage.Directory(id), entry.Identity.Share != ""
	isRecorded := now != nil && now.Identity.Equal(entry.Identity)
	isUnidentifiedLocal := now != nil && now.Identity.IsZero() && !wasShare
	// A restore that has filled the share too has not chosen a local directory in its place.
	hasShare := func(other *Node) bool { return other.shareOf(id) != "" }
	isChosenByRestore := slices.Contains(c.restored, n) && !slices.ContainsFunc(c.restored, hasShare)
	switch {
	case !c.isAmong(n, c.data.assigned):
		hasStrayWrites := wasShare && c.hasWrittenToMountPoint(n)
		// An approval is for the data that the tasks have, so a local directory elsewhere has to be compared again.
		isForgotten := c.isGivenUp && (!wasShare || hasStrayWrites)
		if entry.Fault = ""; entry.Identity.IsZero() || isForgotten {
			entry.Identity = state.DirectoryIdentity{Share: n.shareOf(id)}
		} else if hasStrayWrites {
			entry.Fault = state.DirectoryNotMounted
		}
	case now == nil:
		if wasShare && n.Content(PlaceNamed(id)) == ContentMissing && !c.hasMountedShareAbove(n) {
			entry.Fault = state.DirectoryNotMounted
		}
		return c.checkUnobserved(n, entry)
	case now.Identity.Share != "" && entry.Identity.IsZero():
		entry.Identity = now.Identity
		return c.check(n, entry)
	case now.Identity.Share != "", isRecorded, isUnidentifiedLocal, c.isGivenUp, isChosenByRestore:
		return c.check(n, entry)
	case wasShare: // even with the backed-up files, since the mount may have hidden an older copy
		entry.Fault = state.DirectoryNotMounted
	default: // the server of a share has its files on a local disk
		switch c.hasBackedUpFiles(id, now.Files, c.Baseline(id, n)) {
		case state.Present:
			entry.Identity, entry.Fault = now.Identity, ""
		case state.Absent:
			entry.Fault = state.DirectoryNotMounted
		}
	}
	return entry
}

// hasWrittenToMountPoint reports whether a node without the share has files in its place, and a container of the service.
func (c *directoryCheck) hasWrittenToMountPoint(n *Node) bool {
	return n.hasOwnFiles(c.data.id) && n.hasRun(c.data)
}

// hasMountedShareAbove reports whether the missing directory of the data would lie on a share.
func (c *directoryCheck) hasMountedShareAbove(n *Node) bool {
	place := PlaceNamed(c.data.id)
	return place.Volume != "" || !IsOnOwnDisk(n.Host.Storage, place) // a task creates its volume
}
