package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
)

// directoryCheck compares the directories of one service's data with the recorded ones.
type directoryCheck struct {
	*homeFinder
	data      serviceData
	home      *Home
	isGivenUp bool
	restored  []*Node // have got the data from a backup since the record was written
}

func (c *directoryCheck) recordedOn(node string) state.HomeDirectory {
	recorded := lists.Find(c.home.Directories, func(d state.HomeDirectory) bool { return d.Node == node })
	recorded.Node = node
	return recorded
}

// store replaces the home's directories by those of a list that say anything.
func (c *directoryCheck) store(list []state.HomeDirectory) {
	c.home.Directories = lists.Filter(list, func(d state.HomeDirectory) bool { return d != state.HomeDirectory{Node: d.Node} })
}

// checkHosts brings the directories of a home on local disks up to date.
func (c *directoryCheck) checkHosts() {
	var list []state.HomeDirectory
	areAllConfirmed := true
	for _, host := range slices.Concat(c.home.Hosts, c.home.Spares) {
		entry, n := c.recordedOn(host.Name), c.NodeAt(host)
		if n != nil && slices.Contains(c.home.Hosts, host) {
			entry = c.check(n, entry)
			now := n.Host.Storage.Directory(c.data.id)
			isIdentified := now != nil && !now.Identity.IsZero()
			isRecordedDirectory := isIdentified && now.Identity.Equal(entry.Identity)
			areAllConfirmed = areAllConfirmed && isRecordedDirectory
		} else {
			entry.Fault = "" // a lost host has an alarm of its own, and no task needs a spare
		}
		if entry.Fault == state.DirectoryRemoved && c.isGivenUp {
			c.home.Hosts, c.home.AcceptedAt = without(c.home.Hosts, []state.HomeHost{host}), c.Observed.ObservedAt.UTC()
			continue
		}
		list = append(list, entry)
	}
	if c.store(list); areAllConfirmed {
		c.home.ServiceCreatedAt = c.data.service.CreatedAt.UTC()
	}
}

// check returns the record of a node's directory. An entry stays as it is for as long as nothing else is known.
func (c *directoryCheck) check(n *Node, entry state.HomeDirectory) state.HomeDirectory {
	now := n.Host.Storage.Directory(c.data.id)
	isRestored := slices.Contains(c.restored, n) && c.hasRestoredDirectory(n)
	switch {
	case isRestored && (now == nil || now.Identity.IsZero()):
		return state.HomeDirectory{Node: entry.Node}
	case now == nil && n.Content(PlaceNamed(c.data.id)) == ContentMissing:
		entry.Fault = c.faultOfMissing(n)
		return entry
	case now == nil:
		return c.checkUnobserved(n, entry)
	case now.Identity.IsZero():
		return c.checkUnidentified(n, entry, now)
	case isRestored:
	case c.isRenewed(n, entry, now):
		c.home.RenewedAt = c.data.service.CreatedAt.UTC()
	case !now.Identity.Equal(entry.Identity):
		switch c.compare(n, entry, now) {
		case state.Unknown:
			if now.IsUnlisted {
				entry.Fault = faultOfUnchecked(entry)
			}
			return entry
		case state.Absent:
			entry.Fault = state.DirectoryReplaced
			return entry
		}
		if entry.Fault = c.faultOfUnsaved(n, entry, now); entry.Fault != "" {
			return entry
		}
	}
	entry.Identity, entry.Fault = now.Identity, c.faultOfMounts(now)
	return entry
}

// faultOfMounts judges whether the service's tasks have the directory that their host has.
func (c *directoryCheck) faultOfMounts(now *state.LocalDirectory) state.DirectoryFault {
	switch {
	case slices.Contains(now.StartedBeforeMount, c.data.service.Name):
		return state.DirectoryMountedLate
	case now.AreMountsUnknown:
		return state.DirectoryMountsUnknown
	}
	return ""
}

// checkUnobserved judges a recorded directory of which nothing was seen. A host that is out of reach has its own alarm.
func (c *directoryCheck) checkUnobserved(n *Node, entry state.HomeDirectory) state.HomeDirectory {
	asked := cmp.Or(n.Host.Storage, &state.Storage{}).Path(PlaceNamed(c.data.id).Path)
	isUnanswered := asked != nil && asked.Kind == ""
	if isUnanswered && !entry.Identity.IsZero() && c.isAmong(n, c.data.running) {
		entry.Fault = cmp.Or(entry.Fault, state.DirectoryMountsUnknown)
	}
	return entry
}

// checkUnidentified judges a directory by its files alone. Missing files prove no loss, since the application may have
// deleted them from the recorded directory.
func (c *directoryCheck) checkUnidentified(n *Node, entry state.HomeDirectory, now *state.LocalDirectory) state.HomeDirectory {
	switch {
	case entry.Identity.IsZero(): // its host may never tell
	case c.compare(n, entry, now) != state.Present:
		entry.Fault = faultOfUnchecked(entry)
	case c.isGivenUp:
		return state.HomeDirectory{Node: entry.Node}
	case !entry.Fault.IsCertain():
		entry.Fault = c.faultOfMounts(now)
	}
	return entry
}

// faultOfUnchecked returns the fault of a directory that may not be the recorded one. Its backup must not count as good.
func faultOfUnchecked(entry state.HomeDirectory) state.DirectoryFault {
	if entry.Fault == state.DirectoryReplaced || entry.Fault == state.DirectoryRecreated {
		return entry.Fault
	}
	return state.DirectoryUnlisted
}

// faultOfMissing judges a directory that does not exist. A task would create a volume, or fail for lack of a path.
func (c *directoryCheck) faultOfMissing(n *Node) state.DirectoryFault {
	isIdle := c.data.service.Mode == state.ModeReplicated && c.data.service.Replicas == 0
	isBetweenRuns := slices.ContainsFunc(c.data.service.Tasks, func(t state.PlannedTask) bool { return t.IsBetweenRuns })
	if !isIdle && !isBetweenRuns {
		return ""
	}
	if c.hasBackedUpFiles(c.data.id, &state.DirectoryFiles{}, c.Baseline(c.data.id, n)) == state.Absent {
		return state.DirectoryRemoved
	}
	return ""
}

// compare reports whether a directory that is not the recorded one counts as the data from now on.
func (c *directoryCheck) compare(n *Node, entry state.HomeDirectory, now *state.LocalDirectory) state.Presence {
	id := c.data.id
	if isFirstSeen := entry == (state.HomeDirectory{Node: entry.Node}); isFirstSeen && !c.isNewerThanBackup(n) {
		mayHaveUnseenCopy := c.unlistedRepository() != "" && c.NewestCopy(id, isGoodCopy) == nil
		if mayHaveUnseenCopy && !c.isGivenUp {
			return state.Unknown
		}
		return state.Present
	}
	presence := c.hasBackedUpFiles(id, now.Files, c.Baseline(id, n))
	if presence == state.Present || !c.isGivenUp {
		return presence
	}
	newest := c.NewestCopy(id, func(held *state.BackupData) bool { return isGoodCopy(held) && held.Node == entry.Node })
	if isBackedUp := newest != nil && c.hasBackedUpFiles(id, now.Files, newest) == state.Present; !isBackedUp {
		c.home.AcceptedAt = c.Observed.ObservedAt.UTC()
	}
	return state.Present
}

// faultOfUnsaved judges a volume that has replaced one of which no backup has a file. New files show that the service
// writes there. A later backup has only those files, so it does not end the alarm.
func (c *directoryCheck) faultOfUnsaved(n *Node, entry state.HomeDirectory, now *state.LocalDirectory) state.DirectoryFault {
	isIdentified := !entry.Identity.IsZero() && !now.Identity.BornAt.IsZero()
	switch {
	case c.isGivenUp:
		return ""
	case entry.Fault == state.DirectoryRecreated:
		return entry.Fault
	case PlaceNamed(c.data.id).Volume == "" || !isIdentified || !c.wasUnsaved(n):
		return ""
	case now.IsUnlisted:
		return state.DirectoryUnlisted
	case now.Files != nil && now.Files.Count > 0 && !now.Files.IsCopied:
		return state.DirectoryRecreated
	}
	return ""
}

// wasUnsaved reports whether the data are to be backed up, and no backup had a file of them when a node's directory
// was created.
func (c *directoryCheck) wasUnsaved(n *Node) bool {
	baseline := c.Baseline(c.data.id, n)
	if isOfFormerVolume := baseline != nil && baseline.Held.TakenAt.Before(n.bornAt(c.data.id)); isOfFormerVolume {
		return baseline.Held.Empty()
	}
	return c.backsUpFilesOf(c.data.service)
}

// isNewerThanBackup reports whether a node's directory was created after the last good backup of it, and not by a restore.
func (c *directoryCheck) isNewerThanBackup(n *Node) bool {
	newest := c.NewestCopy(c.data.id, func(held *state.BackupData) bool { return isGoodCopy(held) && held.Node == n.Declared.Name })
	if newest == nil && slices.Contains(c.restored, n) { // the restore has brought another node's copy
		newest = c.Baseline(c.data.id, n)
	}
	if newest == nil || !newest.Held.TakenAt.Before(n.bornAt(c.data.id)) {
		return false
	}
	takenAt := newest.Held.TakenAt
	isGivenUp := c.home.IsAccepted || c.home.AcceptedAt.After(takenAt) || c.home.RenewedAt.After(takenAt)
	isRestored := c.isRestoredSince(c.data, n, takenAt) && c.hasRestoredDirectory(n)
	return !isGivenUp && !isRestored
}

// hasRestoredDirectory reports whether a restore has filled the directory that a node has now. A restore says nothing
// about a directory that was created after its end. Nor does one from before the swarm's last recovery, since the record
// of its directory is lost.
func (c *directoryCheck) hasRestoredDirectory(n *Node) bool {
	epoch := lineage.BegunAt(c.Observed.Swarm.Epoch)
	bornAt := cmp.Or(n.Host.Storage.Directory(c.data.id), &state.LocalDirectory{}).Identity.BornAt
	return slices.ContainsFunc(c.restoresOf(c.data), func(r hostRestore) bool {
		hasEndedBefore := !r.DoneAt.IsZero() && r.DoneAt.Before(bornAt.Truncate(time.Second))
		return r.node == n && r.IsDoneSince(epoch) && !hasEndedBefore
	})
}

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
		hasOneCopy := len(h.Hosts) == 1 && slices.Equal(h.Hosts, homes[0].Hosts) && len(h.Away) == 0 && !h.IsUndecided
		return !hasOneCopy || !slices.ContainsFunc(h.Directories, isReplaced)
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
		for _, faulty := range h.Faults() {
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
