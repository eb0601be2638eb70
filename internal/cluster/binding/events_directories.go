package binding

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// A directory counts as created with its service if it was created within these times before and after the service. A
// deployment's script may fill it just before, or the first task creates it.
const (
	maxPreparationTime = 30 * time.Second
	maxFirstStartTime  = 30 * time.Minute // includes pulling the image
)

// checkHomeDirectories compares the directory that each home has now with the recorded one.
func (d *eventDeriver) checkHomeDirectories() {
	areConfirmed := true
	for _, c := range d.binding.homeCopies() {
		n := d.node(c.Host)
		e := d.homeDirectoryEvent(c, n)
		if d.isRedeployed && d.wasRedeployedWithNewData(c, n) {
			e = Event{Kind: RedeployedWithNewData, Directory: n.directoryIdentity(), At: d.Service.CreatedAtBySwarmClock}
		}
		if e.Host = c.Host; e.Kind != "" {
			d.emit(e)
		}
		isRecorded := !n.directoryIdentity().IsZero() && n.directoryIdentity().Equal(d.binding.CopyOn(c.Host).Directory)
		areConfirmed = areConfirmed && (isRecorded || !n.IsDeclared || d.isIdleHostOfShare(n))
	}
	if areConfirmed && !d.Service.CreatedAtBySwarmClock.Equal(d.binding.ServiceCreatedAt) {
		d.emit(Event{Kind: ServiceConfirmed, At: d.Service.CreatedAtBySwarmClock})
	}
}

// isIdleHostOfShare reports whether the data is on a network share and the host has no task, so that it does not need
// the data yet.
func (d *eventDeriver) isIdleHostOfShare(n Node) bool {
	return d.binding.IsOnNetworkShare() && !n.HasAssignedTask
}

// homeDirectoryEvent compares a home's directory with the recorded one, and returns the resulting event. The event's Kind
// is "" if nothing is known to have happened.
func (d *eventDeriver) homeDirectoryEvent(c Copy, n Node) Event {
	now, wasShare := n.directoryIdentity(), c.Directory.Share != ""
	switch {
	case d.isIdleHostOfShare(n):
		return lostOrFoundEvent(c, wasShare && n.HasLocalFiles && n.HasServiceUsedCopy, state.DirectoryNotMounted)
	// a task creates its volume, and a directory below a mounted share is no fault
	case n.IsDirectoryAbsent && d.binding.IsOnNetworkShare():
		return lostOrFoundEvent(c, wasShare && !d.IsVolume && n.WouldCreateOnLocalDisk, state.DirectoryNotMounted)
	case n.IsDirectoryAbsent: // otherwise a task is about to create the directory, or to fail
		return lostOrFoundEvent(c, d.Service.ExpectsNoTask && n.BackedUpFiles == state.Absent, state.DirectoryRemoved)
	case n.Directory == nil:
		return Event{}
	case wasShare && !n.isOnShare(): // even with the backed-up files, since the mount may have hidden an older copy
		return Event{Kind: DirectoryLost, DirectoryFault: state.DirectoryNotMounted}
	case now.IsZero(): // missing files prove no loss, since the application may have deleted them
		return Event{}
	case now.Equal(c.Directory):
		return d.recordedDirectoryEvent(c, n)
	}
	return d.replacedDirectoryEvent(c, n)
}

// recordedDirectoryEvent returns the event for a home that still has the recorded directory: Lost if that has lost its
// database, and no event if it is not known whether a lost database is back.
func (d *eventDeriver) recordedDirectoryEvent(c Copy, n Node) Event {
	db := n.Database
	if isKnown := db.Presence == state.Present || db.Presence == state.Absent; !isKnown && c.Fault == state.DirectoryEmptied {
		return Event{}
	}
	isAccepted := d.binding.NewDataSince.After(db.BackedUpAt)
	isRestored := c.Role == Home && db.MayBeRestored && d.binding.LastRestoreID > db.BackedUpAt.UTC().Format(state.IDTime)
	return lostOrFoundEvent(c, db.Presence == state.Absent && !isAccepted && !isRestored, state.DirectoryEmptied)
}

// lostOrFoundEvent returns DirectoryLost if isLost is true. Otherwise it returns DirectoryFound for a Missing copy, and
// no event for any other.
func lostOrFoundEvent(c Copy, isLost bool, fault state.DirectoryFault) Event {
	switch {
	case isLost:
		return Event{Kind: DirectoryLost, DirectoryFault: fault}
	case c.Role == Missing:
		return Event{Kind: DirectoryFound, Directory: c.Directory}
	}
	return Event{}
}

// replacedDirectoryEvent returns the event for a home whose directory is not the recorded one: Found if it has the
// expected files, Lost if it lacks them, and no event if that is unknown.
func (d *eventDeriver) replacedDirectoryEvent(c Copy, n Node) Event {
	hasFiles, fault := n.BackedUpFiles, state.DirectoryReplaced
	switch {
	case d.binding.IsOnNetworkShare() && !n.isOnShare(): // only the share's server has its files on a local disk
		fault = state.DirectoryNotMounted
	case d.hasNoEarlierDirectory(c, n) && n.AreBackupsUnlisted:
		hasFiles = state.Unknown
	case d.hasNoEarlierDirectory(c, n):
		hasFiles = state.Present
	case hasFiles == state.Present && d.mayBeOverwrittenByOtherCopy(c, n):
		hasFiles, fault = state.Absent, state.DirectoryOverwritten
	case hasFiles == state.Present:
		hasFiles, fault = d.filePresenceInRecreatedVolume(c, n), state.DirectoryRecreated
	}
	return map[state.Presence]Event{
		state.Present: {Kind: DirectoryFound, Directory: n.directoryIdentity()},
		state.Absent:  {Kind: DirectoryLost, DirectoryFault: fault},
	}[hasFiles]
}

// mayBeOverwrittenByOtherCopy reports whether a home's new directory may be a copy of another one that the service has
// used. An outdated copy has most of the backed-up files too, so only an operator can tell.
func (d *eventDeriver) mayBeOverwrittenByOtherCopy(c Copy, n Node) bool {
	if n.BackedUpAt.IsZero() || n.BackedUpAt.After(n.DirectoryCreatedAt) { // no backup is at stake, or one has accepted it
		return false
	}
	return c.Fault == state.DirectoryOverwritten || d.binding.hasCopyWithRole(LastUsedOutsideHome, PossiblyMovedByHand, Diverged)
}

// hasNoEarlierDirectory reports whether a home has no recorded directory, and no backup shows that it had an earlier one.
func (d *eventDeriver) hasNoEarlierDirectory(c Copy, n Node) bool {
	isNewerThanBackup := !n.BackedUpAt.IsZero() && n.BackedUpAt.Before(n.DirectoryCreatedAt)
	isBackupGivenUp := d.binding.NewDataCause == ByApproval || d.binding.NewDataSince.After(n.BackedUpAt)
	return c.Role == Home && c.Directory.IsZero() && (!isNewerThanBackup || isBackupGivenUp)
}

// filePresenceInRecreatedVolume returns Absent if a recreated volume may have lost files that no backup contains. New files in
// the volume show that the service writes to it. A later backup has only those files, so it does not end the alarm.
func (d *eventDeriver) filePresenceInRecreatedVolume(c Copy, n Node) state.Presence {
	files := n.Directory.Files
	switch {
	case c.Fault == state.DirectoryRecreated:
		return state.Absent
	case !d.IsVolume, !n.HadNoBackedUpFiles, c.Directory.IsZero(), n.DirectoryCreatedAt.IsZero():
	case n.Directory.IsUnlisted:
		return state.Unknown
	case files != nil && files.Count > 0 && !files.IsCopied:
		return state.Absent
	}
	return state.Present
}

// wasRecreatedWithoutOpenAlarm reports whether the service was created after its data was last confirmed or backed up, and no
// alarm about the data is open.
func (d *eventDeriver) wasRecreatedWithoutOpenAlarm() bool {
	since := cmp.Or(d.binding.ServiceCreatedAt, d.LastGoodBackupAt)
	hasOpenAlarm := d.HasReportedLoss || d.binding.hasCopyWithRole(Missing) || len(d.binding.conflictingCopies()) > 0
	return !since.IsZero() && d.Service.CreatedAtBySwarmClock.After(since) && !hasOpenAlarm
}

// wasCreatedWithService reports whether a directory is known to have been created with the service. An older one may
// have replaced the data under the former service.
func (d *eventDeriver) wasCreatedWithService(n Node) bool {
	at := d.Service.CreatedAtByLocalClock
	return n.DirectoryCreatedAt.After(at.Add(-maxPreparationTime)) && n.DirectoryCreatedAt.Before(at.Add(maxFirstStartTime))
}

// wasRedeployedWithNewData reports whether the service's deployment has given a home another directory, without the
// former files.
func (d *eventDeriver) wasRedeployedWithNewData(c Copy, n Node) bool {
	if !d.wasCreatedWithService(n) || n.directoryIdentity().Equal(c.Directory) {
		return false
	}
	if d.hasNoEarlierDirectory(c, n) || d.binding.IsOnNetworkShare() {
		return false
	}
	isNewVolume := d.IsVolume && n.Directory.Files != nil && !n.Directory.Files.IsCopied
	return isNewVolume || n.Directory.IsUnlisted || n.BackedUpFiles == state.Absent
}

// deriveRedeploymentEvents gives a new home to a service that was removed with its data, and deployed again on other
// nodes.
func (d *eventDeriver) deriveRedeploymentEvents() {
	deployedOn, unused := d.nonHomeNodes(hasRunningTask), d.homesWithoutTask()
	if holders := lists.Filter(d.Nodes, d.wasCreatedWithService); d.IsVolume && len(holders) == 1 {
		// The service may run nowhere, as after a crash.
		deployedOn = lists.AppendIfAbsent(deployedOn, d.nonHomeNodes(d.wasCreatedWithService)...)
	}
	mayHaveData := func(c Copy) bool { return !d.node(c.Host).IsDirectoryAbsent }
	hasMoved := len(deployedOn) > 0 && lists.Count(deployedOn, d.wasCreatedWithService) == len(deployedOn)
	if !hasMoved || !d.isRedeployed {
		return
	}
	if len(unused) == 0 || slices.ContainsFunc(unused, mayHaveData) {
		return
	}
	d.emitFor(HomeSuperseded, unused)
	for _, n := range deployedOn {
		d.emit(Event{
			Kind:      RedeployedWithNewData,
			Host:      n.Host,
			Directory: n.directoryIdentity(),
			At:        d.Service.CreatedAtBySwarmClock,
		})
	}
}
