package binding

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// detectWritesToOtherCopies finds the copies that have changed since the last review, with no task on them now.
//
// Only Docker writes to a volume. Anything may write to a directory, and the swarm removes old containers, so an rsync
// and a short failover can look the same. The first such change is a conflict, and its approval marks the directory as
// mirrored. From then on only a container of the service that is newer than the review counts as proof.
func (d *eventDeriver) detectWritesToOtherCopies() {
	hasDirectory := func(n Node) bool { return n.Directory != nil }
	isFirstObservation := !d.IsVolume && d.binding.Writers == "" && slices.ContainsFunc(d.Nodes, hasDirectory)
	if isFirstObservation {
		d.emit(Event{Kind: SearchedForMirrors})
	}
	// After a recovery without a record, a change since the last backup may be the service's.
	isRecovered := d.Origin != nil && !d.Origin.LastBackupBeforeRecovery.IsZero()
	for _, n := range d.nonHomeNodes(d.hasNoKnownWriter) {
		role := d.binding.CopyOn(n.Host).Role
		isChanged := !d.binding.WritesReviewedAt.IsZero() && n.LastWriteAt.After(d.binding.WritesReviewedAt)
		isUnknownCopy := !isChanged && role == None
		isMirrorsChange := isChanged && !isRecovered
		isOfOtherProgram := n.HasLocalFiles && !n.HasServiceUsedCopy && (isUnknownCopy || isMirrorsChange)
		switch {
		case role == FormerReplicaHome, role.isLastUsedCopy(), role == Diverged:
		case isFirstObservation && isOfOtherProgram:
			d.emit(Event{Kind: MirroredByOtherProgram})
		case !isChanged:
		case n.NewestContainerCreatedAt.After(d.binding.WritesReviewedAt),
			n.IsNamedBySentBackLabel, d.IsVolume && !n.MayBeUsedByOthers:
			d.emit(Event{Kind: WrittenByService, Host: n.Host})
		case !n.MayBeUsedByOthers && d.binding.Writers != state.WrittenByOtherPrograms:
			d.emit(Event{Kind: ChangedByUnknownWriter, Host: n.Host})
		}
	}
}

// hasNoKnownWriter reports whether no task, restore, move or other service accounts for writes to a host's copy.
func (d *eventDeriver) hasNoKnownWriter(n Node) bool {
	isRestored := slices.ContainsFunc(d.Restores, func(r Restore) bool { return r.Host == n.Host && d.isNewRestore(r) })
	return !n.HasAssignedTask && !n.IsUsedByOthers && !isRestored && !d.IsMoving && !d.binding.IsOnNetworkShare()
}

// detectUseOfOtherCopies emits events for tasks that run on a copy that is not a home, and for copies that the service
// has left without an operator's decision.
func (d *eventDeriver) detectUseOfOtherCopies() {
	otherHosts := d.nonHomeNodes(hasAssignedTask)
	hasGoneOn := len(otherHosts) > 0 || slices.ContainsFunc(d.Nodes, func(n Node) bool { return n.IsNamedBySentBackLabel })
	// A recreated service or a recovered swarm may get its constraints from a backup. That is not an operator's choice
	// of a copy.
	isRedefined := d.Service.CreatedOrRecoveredAt.After(d.binding.ServiceDefinedAt)
	for _, c := range d.binding.copiesWithRole(Role.isLastUsedCopy) {
		n := d.node(c.Host)
		isBackOnOlderData := c.Role == PossiblyMovedByHand && slices.ContainsFunc(d.Nodes, hasAssignedTask)
		isNobodysChoice := hasGoneOn || isRedefined || isBackOnOlderData || !n.IsSwarmMember
		if !n.HasAssignedTask && !n.IsNamedBySentBackLabel && isNobodysChoice {
			d.emit(Event{Kind: AbandonedByService, Host: c.Host})
		}
	}
	for _, n := range otherHosts {
		e := Event{Kind: UsedOutsideHome, Host: n.Host, At: d.Service.CreatedOrRecoveredAt}
		if len(otherHosts) == 1 && n.MayBeCopiedFromHome {
			e.Kind = UsedPossibleManualCopy
		}
		if n.HasRunningTask {
			d.emit(e)
		}
	}
}

// forgetGoneCopies drops the copies that are empty or whose host is no longer declared. It keeps homes, copies with a
// task, and empty spares.
func (d *eventDeriver) forgetGoneCopies() {
	d.emitFor(CopyGone, lists.Filter(d.binding.Copies, func(c Copy) bool {
		n := d.node(c.Host)
		isGone := !n.IsDeclared || n.IsAbsentEmptyOrShared && c.Role != FormerReplicaHome
		return isGone && !n.HasAssignedTask && !c.Role.IsHome()
	}))
}

// resolveConflictsIfSentHome ends the conflicts if an operator has moved the service from each conflicting copy back to
// its home.
func (d *eventDeriver) resolveConflictsIfSentHome() {
	isOpen := func(c Copy) bool {
		n := d.node(c.Host)
		// no constraint can keep each replica on its own home
		isExcluded := !n.MeetsConstraints || len(d.binding.homeCopies()) != 1
		return c.Role == HasUnexplainedWrites || !n.IsNamedBySentBackLabel && (c.Role != LastUsedOutsideHome || !isExcluded)
	}
	if len(d.nonHomeNodes(hasAssignedTask)) > 0 || slices.ContainsFunc(d.binding.conflictingCopies(), isOpen) {
		return
	}
	d.emitFor(SentBackToHome, d.binding.conflictingCopies())
	for _, n := range d.nonHomeNodes(func(n Node) bool { return n.IsNamedBySentBackLabel }) { // the label counts only once
		d.emit(Event{Kind: SentBackToHome, Host: n.Host})
	}
}
