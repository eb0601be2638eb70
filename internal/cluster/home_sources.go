package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// IsReportedAsReplaced reports whether the directory of some data was replaced, and a backup has reported the loss.
func (dh *DataHomes) IsReportedAsReplaced(id string) bool {
	isReplaced := func(d state.HomeDirectory) bool { return d.Fault.IsOtherDirectory() }
	homes := lists.Filter(dh.All(), func(h Home) bool { return h.ID == id })
	isOtherCase := func(h Home) bool { // the approval of one copy must not decide about other copies
		hasOneCopy := len(h.Hosts) == 1 && slices.Equal(h.Hosts, homes[0].Hosts) && len(h.Away)+len(h.Left) == 0
		return !hasOneCopy || !slices.ContainsFunc(h.Faulty, isReplaced)
	}
	return len(homes) > 0 && !slices.ContainsFunc(homes, isOtherCase) && dh.history.hasSuspectCopy(id)
}

// ofSource returns the homes of the data that a source holds on its node, or of which it is a dump.
func (dh *DataHomes) ofSource(d *Source) Homes {
	if d.Dump != nil {
		return dh.All().OfService(d.Dump.Service)
	}
	id := d.Kind + "." + state.SourceName(cmp.Or(d.Volume, d.Path), "")
	isRead := func(o state.HomeDirectory) bool { return dh.readsDirectory(d, id, o) }
	return lists.Filter(dh.All(), func(h Home) bool {
		return h.ID == id && dh.workloads.Application(h.Service) != nil && slices.ContainsFunc(h.Directories, isRead)
	})
}

// readsDirectory reports whether a source reads a home's directory. A share that has replaced the directory is the same
// on every node.
func (dh *DataHomes) readsDirectory(d *Source, id string, directory state.HomeDirectory) bool {
	if directory.Node == d.Node {
		return true
	}
	share := dh.membership.Node(directory.Node).shareOf(id)
	return directory.Fault.IsOtherDirectory() && share != "" && share == dh.membership.Node(d.Node).shareOf(id)
}

// DirectoryFault returns why the directory of a source is not its service's data, or "".
func (dh *DataHomes) DirectoryFault(d *Source) state.DirectoryFault {
	for _, h := range dh.ofSource(d) {
		for _, faulty := range h.Faulty {
			if d.Dump == nil && dh.readsDirectory(d, h.ID, faulty) {
				return faulty.Fault
			}
		}
	}
	return ""
}

// WasRedeployedWithNewData reports whether a source's service was deployed again with new data since its newest good
// copy.
func (dh *DataHomes) WasRedeployedWithNewData(d *Source) bool {
	return slices.ContainsFunc(dh.ofSource(d), func(h Home) bool { return dh.history.isBackedUpBefore(d, h.RenewedAt) })
}

// HasNewDirectory reports whether a source's data are rightly in another directory than a backup has read.
func (dh *DataHomes) HasNewDirectory(d *Source, newest *state.Backup) bool {
	held := newest.Source(d.ID())
	isRepaired := held != nil && held.IsOtherDirectory && dh.quorum.IsSwarmUsable() && dh.DirectoryFault(d) == ""
	return isRepaired || dh.WasRedeployedWithNewData(d)
}

// FaultText describes a fault of some data on some nodes, as a clause whose subject is their service.
func FaultText(fault state.DirectoryFault, data, nodes string) string {
	switch fault {
	case state.DirectoryNotMounted:
		return "lacks " + data + " on " + nodes + ": the share is not mounted there"
	case state.DirectoryMountedLate:
		return "runs on " + nodes + " without " + data + ": the file system was not mounted when the task started"
	case state.DirectoryMountsUnknown:
		return "may run without " + data + ": the mounts of its task on " + nodes + " could not be read"
	case state.DirectoryUnlisted:
		return "may lack the files of " + data + ": the directory on " + nodes + " could not be checked"
	case state.DirectoryRecreated:
		return "may have lost files of " + data + ": the volume on " + nodes + " was created again before a backup had any"
	case state.DirectoryRemoved:
		return "would start without its data: " + nodes + " no longer has " + data
	}
	return "lacks most of the backed-up files of " + data + ": the directory on " + nodes + " was replaced or created again"
}

// MirrorText describes a change of some data on some nodes that are not their home, as a clause whose subject is their service.
func MirrorText(data, nodes string) string {
	return "may lack writes to " + data + ": files on " + nodes + " were changed, by the service or by another program"
}
