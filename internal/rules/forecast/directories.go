package forecast

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// directoryFaultRepairOrder lists the faults of data directories in the order in which they have to be repaired. For example,
// nothing can be restored to a share that is not mounted.
var directoryFaultRepairOrder = []state.DirectoryFault{state.DirectoryNotMounted,
	state.DirectoryMountedLate, state.DirectoryRemoved,
	state.DirectoryReplaced, state.DirectoryEmptied, state.DirectoryOverwritten,
	state.DirectoryRecreated, state.DirectoryUnverified, state.DirectoryMountsUnknown}

// findDirectoryFault returns a finding for a service that runs on the right nodes, but whose directories there do not
// hold its data, for example because a share is not mounted. isWrong is false if no directory has such a fault.
func (s *service) findDirectoryFault() (stray health.MisplacedService, isWrong bool) {
	c := s.world.cluster
	for _, fault := range directoryFaultRepairOrder {
		var nodes []string
		var baselines []lostSourceBackup
		for _, h := range s.dataHomes() {
			for _, d := range lists.Filter(h.FaultyDirectories, func(d state.HomeDirectory) bool { return d.Fault == fault }) {
				stray.MissingSourceIDs = lists.AppendIfAbsent(stray.MissingSourceIDs, h.ID)
				nodes = lists.AppendIfAbsent(nodes, d.Node)
				n := c.Membership.Node(d.Node)
				held := cmp.Or(c.History.CopyWithExpectedFiles(h.ID, n), c.Homes.DumpOfFormerDirectory(s.Name, h.ID, n))
				if fault == state.DirectoryEmptied {
					held = c.History.NewestGoodCopyOn(h.ID, n)
				}
				baselines = append(baselines, lostSourceBackup{h.ID, held})
			}
		}
		if len(nodes) == 0 {
			continue
		}
		stray.DirectoryFault, stray.Text = fault,
			cluster.DescribeDirectoryFault(fault, words.Some(stray.MissingSourceIDs), words.Some(nodes))+"."
		restart := health.SafeRestartCommand(c.Observed.Swarm, s.Name)
		switch fault {
		case state.DirectoryNotMounted:
			stray.Remedy = fmt.Sprintf("Save the files that the task has written to the mount point, "+
				"and mount the share on %s. "+
				"Then restart the task, on a manager: %s", words.Some(nodes), restart)
		case state.DirectoryMountedLate:
			stray.Remedy = "No backup has the files that the task has written, so save them with docker cp. " +
				"Then restart the task, on a manager: " + restart
		case state.DirectoryMountsUnknown:
			stray.Remedy = fmt.Sprintf("If df hangs on %s, repair that disk or share. Otherwise reduce the host's load. "+
				"The next run checks again: requeen apply", words.Some(nodes))
		case state.DirectoryUnverified:
			stray.Remedy = "Check the host's disk and load, and try again: requeen apply"
		case state.DirectoryRecreated:
			stray.Remedy = "No restore can bring the files back. If you have your own copy, put it into the volume first."
		default:
			stray.Remedy = restoreRemedy(c, baselines)
		}
		return stray, true
	}
	return stray, false
}

// sourceIDsMountedAfterStart returns the source IDs of the service's data that was mounted on one of the named nodes only
// after the service's task had started there.
func (s *service) sourceIDsMountedAfterStart(nodes []string) (ids []string) {
	isLate := func(d state.HomeDirectory) bool {
		return d.Fault == state.DirectoryMountedLate && slices.Contains(nodes, d.Node)
	}
	for _, h := range s.dataHomes() {
		if slices.ContainsFunc(h.FaultyDirectories, isLate) {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// lostSourceBackup pairs a volume or directory that has lost its files with the backup that still has them.
type lostSourceBackup struct {
	sourceID string
	// copy is the backup of the source, or nil if the repository can't be read.
	copy *cluster.BackupCopy
}

// restoreRemedy returns a remedy with the command that restores the lost data. The command covers only the sources
// that are in the same backup as the first one.
func restoreRemedy(c *cluster.Cluster, baselines []lostSourceBackup) string {
	if baselines = lists.Filter(baselines, func(b lostSourceBackup) bool { return b.copy != nil }); len(baselines) == 0 {
		return "To see which backups have the data: requeen backup list"
	}
	backup := baselines[0].copy.Backup
	var parts []string
	for _, b := range lists.Filter(baselines, func(b lostSourceBackup) bool { return b.copy.Backup.ID == backup.ID }) {
		isInner := b.copy.Data.Found &&
			state.UnescapeSourceNameWithoutNode(b.copy.Data.Name) != locationFromSourceID(b.sourceID).nameOrPath
		if isInner {
			parts = lists.AppendIfAbsent(parts, b.sourceID)
		} else {
			parts = lists.AppendIfAbsent(parts, b.copy.Data.ID())
		}
	}
	remedy := "To restore the data, which sets any newer files aside: "
	isDirectory := func(b lostSourceBackup) bool { return locationFromSourceID(b.sourceID).kind == state.DataDirectory }
	if slices.ContainsFunc(baselines, isDirectory) {
		remedy = "If the directory's disk is not mounted, mount it and restart the task. " + remedy
	}
	return remedy + c.Advisor.Offer(c.History.WithStoredCommits(backup.RestoreOf(parts...)))
}

// wasDataMovedByHand reports whether a service that runs outside its home node has a current copy of all its data there,
// which means that somebody has moved the data manually.
func (r *Result) wasDataMovedByHand() bool {
	isCopied := func(id string) bool {
		return r.service.world.cluster.History.IsCopiedByHand(id, r.HomeNodes[0].Declared, r.NodesWithoutData[0].Declared)
	}
	isAway := slices.ContainsFunc(r.service.dataHomes(), func(h cluster.Home) bool { return len(h.MisplacedHosts) > 0 })
	if len(r.HomeNodes) != 1 || len(r.NodesWithoutData) != 1 || r.HomeNodes[0].wasLostBeforeChanges {
		return false
	}
	return isAway && lists.Count(r.Data, isCopied) == len(r.Data)
}
