package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// taskShutdownTime is how long a task that is being stopped may go on writing.
const taskShutdownTime = 2 * time.Minute

// DeriveEvents returns what has happened since a binding was recorded, in the order in which to apply it. Where
// evidence is unavailable there is no event.
func DeriveEvents(b Binding, o Observation) []Event {
	d := &eventDeriver{binding: b, Observation: o}
	d.createFirstBinding()
	if o.Origin != nil && len(d.binding.Copies) == 0 {
		return nil
	}
	d.initialEventCount = len(d.events)
	d.isRedeployed = d.wasRecreatedWithoutOpenAlarm()
	d.detectWritesToOtherCopies()
	d.deriveRestoreEvents()
	d.claimHostsOnShare()
	d.deriveRedeploymentEvents()
	d.deriveScalingEvents()
	wasShare := d.binding.IsOnNetworkShare()
	d.checkHomeDirectories()
	d.deriveApprovalEvents()
	if d.binding.IsOnNetworkShare() && !wasShare { // a share has taken the place of a home's directory, so all tasks need it
		d.claimHostsOnShare()
		d.checkHomeDirectories()
	}
	d.retireShareHomes()
	d.detectUseOfOtherCopies()
	d.forgetGoneCopies()
	d.resolveConflictsIfSentHome()
	d.markWritesReviewed()
	return d.events
}

// eventDeriver derives events from an observation. Each of its rules sees the binding after the events of earlier rules.
type eventDeriver struct {
	Observation
	binding           Binding
	events            []Event
	initialEventCount int // the number of events that created the first binding
	// isRedeployed reports that the service was removed and created again, while no alarm was open.
	isRedeployed bool
}

func (d *eventDeriver) emit(e Event) {
	d.binding = d.binding.Apply(e)
	d.events = append(d.events, e)
}

func (d *eventDeriver) emitFor(kind EventKind, copies []Copy) {
	for _, c := range copies {
		d.emit(Event{Kind: kind, Host: c.Host})
	}
}

func (d *eventDeriver) hasEmitted(kinds ...EventKind) bool {
	return slices.ContainsFunc(d.events[d.initialEventCount:], func(e Event) bool { return slices.Contains(kinds, e.Kind) })
}

// nonHomeNodes returns the matching nodes that are not homes of the data.
func (d *eventDeriver) nonHomeNodes(matches func(Node) bool) []Node {
	return lists.Filter(d.Nodes, func(n Node) bool { return matches(n) && !d.binding.CopyOn(n.Host).Role.IsHome() })
}

// homesWithoutTask returns the homes that have no task of the service.
func (d *eventDeriver) homesWithoutTask() []Copy {
	return lists.Filter(d.binding.homeCopies(), func(c Copy) bool { return !d.node(c.Host).HasAssignedTask })
}

// claimAsHomes makes the nodes homes. checkHomeDirectories later records their directories, or compares those of former
// spares.
func (d *eventDeriver) claimAsHomes(nodes []Node) {
	for _, n := range nodes {
		d.emit(Event{Kind: ClaimedAsHome, Host: n.Host, Directory: d.binding.CopyOn(n.Host).Directory})
	}
}

// createFirstBinding creates the binding of data that has none yet. If the backups and the tasks disagree, the service
// counts as misplaced, and an operator decides.
func (d *eventDeriver) createFirstBinding() {
	if d.Origin == nil {
		return
	}
	for _, c := range d.Origin.Copies {
		d.emit(Event{Kind: ClaimedAsHome, Host: c.Host, Directory: c.Directory})
	}
	d.emit(Event{Kind: RestoresApplied, RestoreID: d.Origin.LastRestoreID})
	d.emit(Event{Kind: WritesReviewed, At: d.Origin.LastBackupBeforeRecovery})
	d.claimHostsOnShare()
}

// deriveRestoreEvents makes a home of each host on which a new restore has brought the data back from a backup.
func (d *eventDeriver) deriveRestoreEvents() {
	restores := lists.Filter(d.Restores, d.isNewRestore)
	if d.IsMoveRollingBack { // the move's restores don't count, including those on a host that is switched off
		ids := lists.Map(restores, func(r Restore) string { return r.ID })
		d.emit(Event{Kind: RestoresApplied, RestoreID: slices.Max(append(ids, d.binding.LastRestoreID,
			d.At.UTC().Format(state.IDTime)))})
		return
	}
	// A restore that has filled the share has not chosen a bare mount point in its place.
	hasFilledShare := slices.ContainsFunc(restores, d.wasRestoredToShare)
	for _, r := range restores {
		if d.wasRestoredToShare(r) == hasFilledShare || !d.binding.IsOnNetworkShare() {
			d.deriveRestoreEvent(r)
		}
		if !r.IsPendingOnOtherHost {
			d.emit(Event{Kind: RestoresApplied, RestoreID: r.ID})
		}
	}
	if d.hasEmitted(Restored) && len(d.nonHomeNodes(hasRunningTask)) == 0 {
		d.emitFor(OtherCopyChosen, d.binding.conflictingCopies())
	}
}

func (d *eventDeriver) isNewRestore(r Restore) bool { return r.ID > d.binding.LastRestoreID }

// wasRestoredToShare reports whether the host of a restore has the data on a share, or did when it was last observed.
func (d *eventDeriver) wasRestoredToShare(r Restore) bool {
	return d.lastSeenDirectory(r.Host).Share != ""
}

func (d *eventDeriver) lastSeenDirectory(host state.HomeHost) state.DirectoryIdentity {
	if n := d.node(host); n.Directory != nil {
		return n.directoryIdentity()
	}
	return d.binding.CopyOn(host).Directory
}

func (d *eventDeriver) deriveRestoreEvent(r Restore) {
	n, own, homes := d.node(r.Host), d.binding.CopyOn(r.Host), d.binding.homeCopies()
	isOnlyHomeReplaced := len(homes) == 1 && (r.IsOfHomeCopy || n.HasAssignedTask)
	replaced := lists.Filter(homes, func(c Copy) bool {
		return isOnlyHomeReplaced || slices.Contains(r.ReplacedNodes, c.Host.Name)
	})
	switch {
	case own.Role.IsHome(), len(homes) == 0, d.binding.IsOnNetworkShare():
	case len(replaced) > 0:
		d.emitFor(HomeSuperseded, replaced)
	default: // the restore has only created an additional copy
		return
	}
	directory := r.Directory
	switch {
	case d.wasRestoredToShare(r):
		directory = d.lastSeenDirectory(r.Host)
	case !directory.IsZero():
	case r.IsBeforeRecovery: // the directory may have been replaced since, so checkHomeDirectories compares it
		directory = own.Directory
	default:
		directory = n.directoryIdentity()
	}
	d.emit(Event{Kind: Restored, Host: r.Host, Directory: directory})
}

// claimHostsOnShare makes a home of each host that mounts the share or has a task, once the data is known to be on a
// network share. A share replaces a home on a local disk only if it has that home's files.
func (d *eventDeriver) claimHostsOnShare() {
	reaching := lists.Filter(d.Nodes, func(n Node) bool {
		recorded := d.binding.CopyOn(n.Host).Directory
		isHiddenByShare := d.isIdleHostOfShare(n) && recorded.Share == ""
		return n.isOnShare() && (recorded.IsZero() || isHiddenByShare)
	})
	isIdentified := slices.ContainsFunc(d.binding.homeCopies(), func(c Copy) bool { return !c.Directory.IsZero() })
	hasData := func(n Node) bool {
		isUsed := n.HasAssignedTask || d.binding.CopyOn(n.Host).Role.IsHome()
		return isUsed && (!isIdentified || n.IsShareWithHomeFiles)
	}
	if !d.binding.IsOnNetworkShare() && !slices.ContainsFunc(reaching, hasData) {
		return
	}
	for _, n := range reaching {
		d.emit(Event{Kind: ClaimedAsHome, Host: n.Host, Directory: n.directoryIdentity()})
	}
	d.claimAsHomes(d.nonHomeNodes(hasAssignedTask))
	d.emitFor(HomeSuperseded, lists.Filter(d.homesWithoutTask(), func(c Copy) bool { return !d.node(c.Host).IsDeclared }))
}

// retireShareHomes retires the homes on a network share once an approval or a restore has given all tasks local
// directories.
func (d *eventDeriver) retireShareHomes() {
	mayNeedShare := func(n Node) bool {
		return n.HasAssignedTask && (n.isOnShare() || d.binding.CopyOn(n.Host).Role != Home)
	}
	isChosen := d.hasEmitted(AcceptedByOperator, Restored) && slices.ContainsFunc(d.Nodes, hasRunningTask)
	if d.binding.IsOnNetworkShare() && isChosen && !slices.ContainsFunc(d.Nodes, mayNeedShare) {
		d.emitFor(HomeSuperseded, d.homesWithoutTask())
	}
}

// deriveScalingEvents makes homes of the hosts of new tasks if that loses no data, and makes spares of the homes of
// removed replicas.
func (d *eventDeriver) deriveScalingEvents() {
	if d.binding.IsOnNetworkShare() {
		return
	}
	otherHosts, homes, unused := d.nonHomeNodes(hasRunningTask), d.binding.homeCopies(), d.homesWithoutTask()
	isNoSpare := func(n Node) bool { return d.binding.CopyOn(n.Host).Role != FormerReplicaHome }
	isScaledUp := len(unused) == 0 && (d.hasCopyPerReplica() || !slices.ContainsFunc(otherHosts, isNoSpare))
	replicas := d.Service.TaskCountIfAllRunning
	switch {
	case len(homes) == 0, isScaledUp:
		d.claimAsHomes(otherHosts)
	case len(otherHosts) > 0:
		if len(unused) == len(homes) && otherHosts[0].HaveHomesNeverHadFiles {
			d.emitFor(HomeSuperseded, unused)
			d.claimAsHomes(otherHosts)
		}
	case d.Service.HasAllReplicas && 0 < replicas && replicas < len(homes):
		d.emitFor(ScaledDown, unused)
	}
}

func (d *eventDeriver) hasCopyPerReplica() bool {
	return len(d.binding.homeCopies()) > 1 || d.Service.IsGlobal
}

// deriveApprovalEvents applies an approval of RQ188: it makes homes of the directories that the service uses, and gives
// up the writes to all other copies.
func (d *eventDeriver) deriveApprovalEvents() {
	if !d.IsUsedCopyApproved {
		return
	}
	chosen := d.nonHomeNodes(hasRunningTask)
	if !slices.ContainsFunc(d.Nodes, hasRunningTask) { // a task that keeps crashing has a copy, too
		chosen = d.nonHomeNodes(func(n Node) bool { return n.HasAssignedTask && n.HasLocalFiles })
	}
	if awaitsNode := !d.Service.HasPlacedTask && !d.Service.ExpectsNoTask; awaitsNode { // the same run may have drained it
		if only := lists.Filter(d.Nodes, func(n Node) bool { return n.MayGetNextTask }); len(only) == 1 {
			chosen = d.nonHomeNodes(func(n Node) bool { return n.MayGetNextTask && n.HasLocalFiles })
		}
	}
	// A replica that does not run may still come back to its home.
	areReplaced := len(chosen) > 0 && (d.Service.TaskCountIfAllRunning > 0 || !d.hasCopyPerReplica())
	for _, c := range d.binding.homeCopies() {
		n := d.node(c.Host)
		switch {
		case d.isIdleHostOfShare(n):
			if c.Role == Missing || c.Directory.Share == "" { // the approval is for the data that the tasks have
				d.emit(Event{Kind: HomeSuperseded, Host: c.Host})
			}
		case c.Fault == state.DirectoryRemoved, !n.HasAssignedTask && (areReplaced || n.IsUndeclaredAndDown):
			d.emit(Event{Kind: HomeGivenUp, Host: c.Host, At: d.At.UTC()})
		case n.Directory != nil && (!n.directoryIdentity().Equal(c.Directory) || c.Fault == state.DirectoryEmptied):
			d.acceptAsHome(n)
		}
	}
	for _, n := range chosen {
		d.acceptAsHome(n)
	}
	if d.binding.hasCopyWithRole(HasUnexplainedWrites) {
		d.emit(Event{Kind: MirroredByOtherProgram})
	}
	d.emitFor(OtherCopyChosen, d.binding.conflictingCopies())
}

func (d *eventDeriver) acceptAsHome(n Node) {
	e := Event{Kind: AcceptedByOperator, Host: n.Host, Directory: n.directoryIdentity()}
	if n.BackedUpFiles != state.Present && !n.MatchesLastGoodBackup || n.Database.Presence == state.Absent {
		e.At = d.At.UTC()
	}
	d.emit(e)
}

// markWritesReviewed emits WritesReviewed, which marks all writes so far as known. After the first time, it does so
// only if the binding has changed and no conflict is open.
func (d *eventDeriver) markWritesReviewed() {
	hasChanged := d.hasEmitted(ClaimedAsHome, ScaledDown, Restored, RedeployedWithNewData, RestoresApplied, SentBackToHome) ||
		d.IsUsedCopyApproved || d.IsMoving
	if !d.binding.WritesReviewedAt.IsZero() && (!hasChanged || len(d.binding.conflictingCopies()) > 0) {
		return
	}
	at := d.At.UTC()
	if len(d.nonHomeNodes(func(n Node) bool { return n.HasRunningContainer })) > 0 {
		at = at.Add(taskShutdownTime)
	}
	d.emit(Event{Kind: WritesReviewed, At: at})
}
