package binding

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// findWrites finds the copies that have changed since the last review, with no task on them now.
//
// Only Docker writes to a volume. Anything may write to a directory, and the swarm removes old containers, so an rsync
// and a short failover can look the same. The first such change is a conflict, and its approval marks the directory as
// mirrored. From then on only a container of the service that is newer than the review counts as proof.
func (d *deriver) findWrites() {
	hasDirectory := func(n Node) bool { return n.Directory != nil }
	isFirstLook := !d.IsVolume && d.b.Writers == "" && slices.ContainsFunc(d.Nodes, hasDirectory)
	if isFirstLook {
		d.emit(Event{Kind: Surveyed})
	}
	// After a recovery without a record, a change since the last backup may be the service's.
	isRecovered := d.Origin != nil && !d.Origin.RecoveredAsOf.IsZero()
	for _, n := range d.away(d.isUnattended) {
		role := d.b.CopyOn(n.Host).Role
		isChanged := !d.b.ReviewedAt.IsZero() && n.ChangedAt.After(d.b.ReviewedAt)
		isUnknownCopy := !isChanged && role == None
		isMirrorsChange := isChanged && !isRecovered
		isOfOtherProgram := n.HasOwnFiles && !n.HasRun && (isUnknownCopy || isMirrorsChange)
		switch {
		case role == Spare, role.wasLastUsed(), role == Diverged:
		case isFirstLook && isOfOtherProgram:
			d.emit(Event{Kind: Mirrored})
		case !isChanged:
		case n.LastStartedAt.After(d.b.ReviewedAt), n.IsSentBackFrom, d.IsVolume && !n.MayBeUsedByOthers:
			d.emit(Event{Kind: Written, Host: n.Host})
		case !n.MayBeUsedByOthers && d.b.Writers != state.WrittenBySeveral:
			d.emit(Event{Kind: Changed, Host: n.Host})
		}
	}
}

// isUnattended reports whether no task, restore, move or other service accounts for writes to a host's copy.
func (d *deriver) isUnattended(n Node) bool {
	isRestored := slices.ContainsFunc(d.Restores, func(r Restore) bool { return r.Host == n.Host && d.isNew(r) })
	return !n.IsAssigned && !n.IsUsedByOthers && !isRestored && !d.IsMoving && !d.b.IsShare()
}

// findVisits emits events for tasks that run on a copy that is not a home, and for copies that the service has left
// without an operator's decision.
func (d *deriver) findVisits() {
	away := d.away(isAssigned)
	hasGoneOn := len(away) > 0 || slices.ContainsFunc(d.Nodes, func(n Node) bool { return n.IsSentBackFrom })
	// A recreated service or a recovered swarm may get its constraints from a backup. That is not an operator's choice
	// of a copy.
	isRedefined := d.Service.DefinedAt.After(d.b.DefinedAt)
	for _, c := range d.b.copiesThat(Role.wasLastUsed) {
		n := d.node(c.Host)
		isBackOnOlderData := c.Role == Moved && slices.ContainsFunc(d.Nodes, isAssigned)
		isNobodysChoice := hasGoneOn || isRedefined || isBackOnOlderData || !n.IsMember
		if !n.IsAssigned && !n.IsSentBackFrom && isNobodysChoice {
			d.emit(Event{Kind: Abandoned, Host: c.Host})
		}
	}
	for _, n := range away {
		e := Event{Kind: Used, Host: n.Host, At: d.Service.DefinedAt}
		if len(away) == 1 && n.MayBeCurrent {
			e.Kind = UsedCopy
		}
		if n.IsRunning {
			d.emit(e)
		}
	}
}

// forgetGoneCopies drops the copies that are empty or whose host is no longer declared. It keeps homes, copies with a
// task, and empty spares.
func (d *deriver) forgetGoneCopies() {
	d.emitFor(Gone, lists.Filter(d.b.Copies, func(c Copy) bool {
		n := d.node(c.Host)
		isGone := !n.IsDeclared || n.HasNoCopy && c.Role != Spare
		return isGone && !n.IsAssigned && !c.Role.IsHome()
	}))
}

// followSendingBack ends the conflicts if an operator has moved the service from each conflicting copy back to its
// home.
func (d *deriver) followSendingBack() {
	isOpen := func(c Copy) bool {
		n := d.node(c.Host)
		isExcluded := !n.IsAllowed || len(d.b.homes()) != 1 // no constraint can keep each replica on its own home
		return c.Role == Unexplained || !n.IsSentBackFrom && (c.Role != Visited || !isExcluded)
	}
	if len(d.away(isAssigned)) > 0 || slices.ContainsFunc(d.b.conflicts(), isOpen) {
		return
	}
	d.emitFor(SentBack, d.b.conflicts())
	for _, n := range d.away(func(n Node) bool { return n.IsSentBackFrom }) { // the label counts only once
		d.emit(Event{Kind: SentBack, Host: n.Host})
	}
}
