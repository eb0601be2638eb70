package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// IsReplacementAlreadyReported reports whether the only copy of a volume or directory was replaced by another directory, and a
// suspect backup has already reported the loss.
func (dh *DataHomes) IsReplacementAlreadyReported(id string) bool {
	isReplaced := func(d state.HomeDirectory) bool { return d.Fault.IsOtherDirectory() }
	homes := lists.Filter(dh.All(), func(h Home) bool { return h.ID == id })
	isOtherCase := func(h Home) bool { // the approval of one copy must not decide about other copies
		hasOneCopy := len(h.Hosts) == 1 && slices.Equal(h.Hosts, homes[0].Hosts) &&
			len(h.MisplacedHosts)+len(h.ConflictingCopies) == 0
		return !hasOneCopy || !slices.ContainsFunc(h.FaultyDirectories, isReplaced)
	}
	return len(homes) > 0 && !slices.ContainsFunc(homes, isOtherCase) && dh.history.isNewestCopySuspect(id)
}

// homesOfSource returns the data homes of the volume or directory that a source reads on its node. For a dump, it
// returns all homes of the dumped service.
func (dh *DataHomes) homesOfSource(d *Source) Homes {
	if d.Dump != nil {
		return dh.All().OfService(d.Dump.Service)
	}
	id := d.Kind + "." + state.DiscoveredSourceName(cmp.Or(d.Volume, d.Path), "")
	isRead := func(o state.HomeDirectory) bool { return dh.readsDirectory(d, id, o) }
	return lists.Filter(dh.OfSource(id), func(h Home) bool {
		return dh.workloads.ServiceByName(h.Service) != nil && slices.ContainsFunc(h.Directories, isRead)
	})
}

// readsDirectory reports whether a source reads a data home's directory. That includes a source on another node if a
// network share that both nodes mount has replaced the directory.
func (dh *DataHomes) readsDirectory(d *Source, id string, directory state.HomeDirectory) bool {
	if directory.Node == d.Node {
		return true
	}
	share := dh.membership.Node(directory.Node).networkShareOf(id)
	return directory.Fault.IsOtherDirectory() && share != "" && share == dh.membership.Node(d.Node).networkShareOf(id)
}

// DirectoryFault returns why the directory of a source is not its service's data, or "".
func (dh *DataHomes) DirectoryFault(d *Source) state.DirectoryFault {
	for _, h := range dh.homesOfSource(d) {
		for _, faulty := range h.FaultyDirectories {
			if dh.isAffectedBy(d, h, faulty) {
				return faulty.Fault
			}
		}
	}
	return ""
}

// isAffectedBy reports whether a source reads a faulty directory, or is the dump of a server in a replaced one.
func (dh *DataHomes) isAffectedBy(d *Source, h Home, faulty state.HomeDirectory) bool {
	if d.Dump == nil {
		return dh.readsDirectory(d, h.ID, faulty)
	}
	n := dh.membership.Node(d.Node)
	isReplacedHere := faulty.Node == d.Node && faulty.Fault.IsOtherDirectory() && faulty.Fault.IsCertain()
	return n != nil && isReplacedHere && dh.holdsDatabaseOf(h.Service, h.ID, n)
}

// WasRedeployedWithNewData reports whether a source's service was deployed again with new data since its newest good
// copy.
func (dh *DataHomes) WasRedeployedWithNewData(d *Source) bool {
	return slices.ContainsFunc(dh.homesOfSource(d), func(h Home) bool {
		return dh.history.isLastGoodBackupBefore(d, h.RenewedAt)
	})
}

// HasLegitimateNewDirectory reports whether a source's data is legitimately in another directory than the one that the newest
// backup read: a wrong directory was repaired, or the service was redeployed with new data.
func (dh *DataHomes) HasLegitimateNewDirectory(d *Source, newest *state.Backup) bool {
	held := newest.Source(d.ID())
	wasWrongDirectory := held != nil && held.IsOtherDirectory
	isRepaired := wasWrongDirectory && dh.quorum.IsSwarmUsable() && dh.DirectoryFault(d) == ""
	return isRepaired || dh.WasRedeployedWithNewData(d)
}

// DescribeDirectoryFault describes what is wrong with a volume or directory on some nodes. The result completes a sentence that
// starts with the service's name.
func DescribeDirectoryFault(fault state.DirectoryFault, data, nodes string) string {
	switch fault {
	case state.DirectoryNotMounted:
		return "lacks " + data + " on " + nodes + ": the network share is not mounted"
	case state.DirectoryMountedLate:
		return "runs on " + nodes + " without " + data + ": the file system was not mounted when the task started"
	case state.DirectoryMountsUnknown:
		return "may run without " + data + ": the mounts of its task on " + nodes + " could not be read"
	case state.DirectoryUnverified:
		return "may lack the files of " + data + ": the directory on " + nodes + " could not be checked"
	case state.DirectoryRecreated:
		return "may have lost files of " + data + ": the volume on " + nodes +
			" was recreated before any of them were backed up"
	case state.DirectoryEmptied:
		return "lacks the backed-up database in " + data + ": the directory on " + nodes + " was emptied or initialised again"
	case state.DirectoryOverwritten:
		return "may have an outdated copy of " + data + ": the directory on " + nodes +
			" was replaced after the service had used another node's copy"
	case state.DirectoryRemoved:
		return "would start without its data: " + nodes + " no longer has " + data
	}
	return "lacks most of the backed-up files of " + data + ": the directory on " + nodes + " was replaced or recreated"
}

// DescribeUnexplainedWrites describes unexplained changes to copies on nodes that are not the data home. The result completes a
// sentence that starts with the service's name.
func DescribeUnexplainedWrites(data, nodes string) string {
	return "may lack writes to " + data + ": files on " + nodes + " were changed, by the service or by another program"
}
