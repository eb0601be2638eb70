package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// hasSuspectCopy reports whether the newest copy of some data is suspect.
func (c *Cluster) hasSuspectCopy(id string) bool {
	newest := c.NewestCopy(id, func(held *state.BackupData) bool { return !held.IsLeftBehind })
	return newest != nil && newest.Held.IsSuspect()
}

// IsReportedAsReplaced reports whether the directory of some data was replaced, and a backup has reported the loss.
func (c *Cluster) IsReportedAsReplaced(id string) bool {
	isReplaced := func(d state.HomeDirectory) bool { return d.Fault.IsOtherDirectory() }
	homes := lists.Filter(c.Homes(), func(h Home) bool { return h.ID == id })
	isOtherCase := func(h Home) bool { // the approval of one copy must not decide about other copies
		hasOneCopy := len(h.Hosts) == 1 && slices.Equal(h.Hosts, homes[0].Hosts) && len(h.Away)+len(h.Left) == 0
		return !hasOneCopy || !slices.ContainsFunc(h.Faulty, isReplaced)
	}
	return len(homes) > 0 && !slices.ContainsFunc(homes, isOtherCase) && c.hasSuspectCopy(id)
}

// homesOfSource returns the homes of the data that a source holds on its node, or of which it is a dump.
func (c *Cluster) homesOfSource(d *Source) Homes {
	if d.Dump != nil {
		return c.Homes().OfService(d.Dump.Service)
	}
	id := d.Kind + "." + state.SourceName(cmp.Or(d.Volume, d.Path), "")
	isRead := func(o state.HomeDirectory) bool { return c.reads(d, id, o) }
	return lists.Filter(c.Homes(), func(h Home) bool {
		return h.ID == id && c.Application(h.Service) != nil && slices.ContainsFunc(h.Directories, isRead)
	})
}

// reads reports whether a source reads a home's directory. A share that has replaced the directory is the same on
// every node.
func (c *Cluster) reads(d *Source, id string, directory state.HomeDirectory) bool {
	if directory.Node == d.Node {
		return true
	}
	share := c.Node(directory.Node).shareOf(id)
	return directory.Fault.IsOtherDirectory() && share != "" && share == c.Node(d.Node).shareOf(id)
}

// DirectoryFault returns why the directory of a source is not its service's data, or "".
func (c *Cluster) DirectoryFault(d *Source) state.DirectoryFault {
	for _, h := range c.homesOfSource(d) {
		for _, faulty := range h.Faulty {
			if d.Dump == nil && c.reads(d, h.ID, faulty) {
				return faulty.Fault
			}
		}
	}
	return ""
}

// IsRenewed reports whether a source's service was deployed again with new data since its newest good copy.
func (c *Cluster) IsRenewed(d *Source) bool {
	return slices.ContainsFunc(c.homesOfSource(d), func(h Home) bool { return c.isBackedUpBefore(d, h.RenewedAt) })
}

// HasNewDirectory reports whether a source's data are rightly in another directory than a backup has read.
func (c *Cluster) HasNewDirectory(d *Source, newest *state.Backup) bool {
	held := newest.Source(d.ID())
	isRepaired := held != nil && held.IsOtherDirectory && c.Usable() && c.DirectoryFault(d) == ""
	return isRepaired || c.IsRenewed(d)
}

// isBackedUpBefore reports whether the newest good copy of a source is from before a time, which may be zero.
func (c *Cluster) isBackedUpBefore(d *Source, at time.Time) bool {
	if at.IsZero() {
		return false
	}
	newest := c.newestGoodBackup(d)
	return newest != nil && newest.TakenAt.Before(at)
}

func (c *Cluster) newestGoodBackup(d *Source) *state.Backup {
	return c.NewestBackup(func(b *state.Backup) bool {
		return b.Backup == d.Block && b.Kind != state.KindQuick && b.Holds(d.ID()) && !b.Source(d.ID()).IsSuspect()
	})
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
