package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// shutdownTime is how long a task that is being stopped may go on writing.
const shutdownTime = 2 * time.Minute

// Events returns what has happened since a binding was recorded, in the order in which to apply it. Where evidence is
// unavailable there is no event.
func Events(b Binding, o Observation) []Event {
	d := &deriver{b: b, Observation: o}
	d.chooseFirstHome()
	if o.Origin != nil && len(d.b.Copies) == 0 {
		return nil
	}
	d.first = len(d.events)
	d.isRedeployed = d.hasNewService()
	d.findWrites()
	d.followRestores()
	d.followShare()
	d.followRedeployment()
	d.followScaling()
	wasShare := d.b.IsShare()
	d.checkDirectories()
	d.followApproval()
	if d.b.IsShare() && !wasShare { // a share has taken the place of a home's directory, so all tasks need it
		d.followShare()
		d.checkDirectories()
	}
	d.leaveShare()
	d.findVisits()
	d.forgetGoneCopies()
	d.followSendingBack()
	d.review()
	return d.events
}

// deriver derives events from an observation. Each of its rules sees the binding after the events of earlier rules.
type deriver struct {
	Observation
	b      Binding
	events []Event
	first  int // the number of events that created the first binding
	// isRedeployed reports that the service was removed and created again, while no alarm was open.
	isRedeployed bool
}

func (d *deriver) emit(e Event) {
	d.b = d.b.Apply(e)
	d.events = append(d.events, e)
}

func (d *deriver) emitFor(kind Kind, copies []Copy) {
	for _, c := range copies {
		d.emit(Event{Kind: kind, Host: c.Host})
	}
}

func (d *deriver) hasEmitted(kinds ...Kind) bool {
	return slices.ContainsFunc(d.events[d.first:], func(e Event) bool { return slices.Contains(kinds, e.Kind) })
}

// away returns the matching nodes that are not homes of the data.
func (d *deriver) away(matches func(Node) bool) []Node {
	return lists.Filter(d.Nodes, func(n Node) bool { return matches(n) && !d.b.CopyOn(n.Host).Role.IsHome() })
}

// unusedHomes returns the homes that have no task of the service.
func (d *deriver) unusedHomes() []Copy {
	return lists.Filter(d.b.homes(), func(c Copy) bool { return !d.node(c.Host).IsAssigned })
}

// claim makes the nodes homes. checkDirectories later records their directories, or compares those of former spares.
func (d *deriver) claim(nodes []Node) {
	for _, n := range nodes {
		d.emit(Event{Kind: Claimed, Host: n.Host, Directory: d.b.CopyOn(n.Host).Directory})
	}
}

// chooseFirstHome creates the binding of data that has none yet. If the backups and the tasks disagree, the service
// counts as misplaced, and an operator decides.
func (d *deriver) chooseFirstHome() {
	if d.Origin == nil {
		return
	}
	for _, c := range d.Origin.Copies {
		d.emit(Event{Kind: Claimed, Host: c.Host, Directory: c.Directory})
	}
	d.emit(Event{Kind: Followed, Restore: d.Origin.Since})
	d.emit(Event{Kind: Reviewed, At: d.Origin.RecoveredAsOf})
	d.followShare()
}

// followRestores makes a home of each host on which a new restore has brought the data back from a backup.
func (d *deriver) followRestores() {
	restores := lists.Filter(d.Restores, d.isNew)
	if d.IsMoveReturning { // the move's restores don't count, including those on a host that is switched off
		ids := lists.Map(restores, func(r Restore) string { return r.ID })
		d.emit(Event{Kind: Followed, Restore: slices.Max(append(ids, d.b.Since, d.At.UTC().Format(state.IDTime)))})
		return
	}
	// A restore that has filled the share has not chosen a bare mount point in its place.
	hasFilledShare := slices.ContainsFunc(restores, d.hasFilledShare)
	for _, r := range restores {
		if d.hasFilledShare(r) == hasFilledShare || !d.b.IsShare() {
			d.followRestore(r)
		}
		if !r.IsUnfinished {
			d.emit(Event{Kind: Followed, Restore: r.ID})
		}
	}
	if d.hasEmitted(Restored) && len(d.away(isRunning)) == 0 {
		d.emitFor(Dismissed, d.b.conflicts())
	}
}

func (d *deriver) isNew(r Restore) bool { return r.ID > d.b.Since }

// hasFilledShare reports whether the host of a restore has the data on a share, or did when it was last observed.
func (d *deriver) hasFilledShare(r Restore) bool { return d.lastSeenDirectory(r.Host).Share != "" }

func (d *deriver) lastSeenDirectory(host state.HomeHost) state.DirectoryIdentity {
	if n := d.node(host); n.Directory != nil {
		return n.identity()
	}
	return d.b.CopyOn(host).Directory
}

func (d *deriver) followRestore(r Restore) {
	n, own, homes := d.node(r.Host), d.b.CopyOn(r.Host), d.b.homes()
	isOnlyHomeReplaced := len(homes) == 1 && (r.IsOfHome || n.IsAssigned)
	replaced := lists.Filter(homes, func(c Copy) bool {
		return isOnlyHomeReplaced || slices.Contains(r.Replaces, c.Host.Name)
	})
	switch {
	case own.Role.IsHome(), len(homes) == 0, d.b.IsShare():
	case len(replaced) > 0:
		d.emitFor(Superseded, replaced)
	default: // the restore has only created an additional copy
		return
	}
	directory := r.Directory
	switch {
	case d.hasFilledShare(r):
		directory = d.lastSeenDirectory(r.Host)
	case !directory.IsZero():
	case r.IsBeforeRecovery: // the directory may have been replaced since, so checkDirectories compares it
		directory = own.Directory
	default:
		directory = n.identity()
	}
	d.emit(Event{Kind: Restored, Host: r.Host, Directory: directory})
}

// followShare makes a home of each host that mounts the share or has a task, once the data is known to be on a network
// share. A share replaces a home on a local disk only if it has that home's files.
func (d *deriver) followShare() {
	reaching := lists.Filter(d.Nodes, func(n Node) bool {
		recorded := d.b.CopyOn(n.Host).Directory
		isHiddenByShare := d.isBesideTasks(n) && recorded.Share == ""
		return n.isOnShare() && (recorded.IsZero() || isHiddenByShare)
	})
	isIdentified := slices.ContainsFunc(d.b.homes(), func(c Copy) bool { return !c.Directory.IsZero() })
	hasData := func(n Node) bool {
		isUsed := n.IsAssigned || d.b.CopyOn(n.Host).Role.IsHome()
		return isUsed && (!isIdentified || n.HasFilesOfHome)
	}
	if !d.b.IsShare() && !slices.ContainsFunc(reaching, hasData) {
		return
	}
	for _, n := range reaching {
		d.emit(Event{Kind: Claimed, Host: n.Host, Directory: n.identity()})
	}
	d.claim(d.away(isAssigned))
	d.emitFor(Superseded, lists.Filter(d.unusedHomes(), func(c Copy) bool { return !d.node(c.Host).IsDeclared }))
}

// leaveShare retires the homes on a network share once an approval or a restore has given all tasks local directories.
func (d *deriver) leaveShare() {
	mayNeedShare := func(n Node) bool { return n.IsAssigned && (n.isOnShare() || d.b.CopyOn(n.Host).Role != Home) }
	isChosen := d.hasEmitted(Accepted, Restored) && slices.ContainsFunc(d.Nodes, isRunning)
	if d.b.IsShare() && isChosen && !slices.ContainsFunc(d.Nodes, mayNeedShare) {
		d.emitFor(Superseded, d.unusedHomes())
	}
}

// followScaling makes homes of the hosts of new tasks if that loses no data, and makes spares of the homes of removed
// replicas.
func (d *deriver) followScaling() {
	if d.b.IsShare() {
		return
	}
	away, homes, unused := d.away(isRunning), d.b.homes(), d.unusedHomes()
	isNoSpare := func(n Node) bool { return d.b.CopyOn(n.Host).Role != Spare }
	isScaledUp := len(unused) == 0 && (d.hasCopyPerReplica() || !slices.ContainsFunc(away, isNoSpare))
	replicas := d.Service.RunningReplicas
	switch {
	case len(homes) == 0, isScaledUp:
		d.claim(away)
	case len(away) > 0:
		if len(unused) == len(homes) && away[0].IsHomeUnused {
			d.emitFor(Superseded, unused)
			d.claim(away)
		}
	case d.Service.HasAllReplicas && 0 < replicas && replicas < len(homes):
		d.emitFor(ScaledDown, unused)
	}
}

func (d *deriver) hasCopyPerReplica() bool { return len(d.b.homes()) > 1 || d.Service.IsGlobal }

// followApproval applies an approval of RQ188: it makes homes of the directories that the service uses, and gives up
// the writes to all other copies.
func (d *deriver) followApproval() {
	if !d.IsApproved {
		return
	}
	chosen := d.away(isRunning)
	if !slices.ContainsFunc(d.Nodes, isRunning) { // a task that keeps crashing has a copy, too
		chosen = d.away(func(n Node) bool { return n.IsAssigned && n.HasOwnFiles })
	}
	// A replica that does not run may still come back to its home.
	areReplaced := len(chosen) > 0 && (d.Service.RunningReplicas > 0 || !d.hasCopyPerReplica())
	for _, c := range d.b.homes() {
		n := d.node(c.Host)
		switch {
		case d.isBesideTasks(n):
			if c.Role == Missing || c.Directory.Share == "" { // the approval is for the data that the tasks have
				d.emit(Event{Kind: Superseded, Host: c.Host})
			}
		case c.Fault == state.DirectoryRemoved, !n.IsAssigned && (areReplaced || n.IsGone):
			d.emit(Event{Kind: GivenUp, Host: c.Host, At: d.At.UTC()})
		case n.Directory != nil && !n.identity().Equal(c.Directory):
			d.accept(n)
		}
	}
	for _, n := range chosen {
		d.accept(n)
	}
	if d.b.has(Unexplained) {
		d.emit(Event{Kind: Mirrored})
	}
	d.emitFor(Dismissed, d.b.conflicts())
}

func (d *deriver) accept(n Node) {
	e := Event{Kind: Accepted, Host: n.Host, Directory: n.identity()}
	if n.HasFiles != state.Present && !n.IsBackedUp {
		e.At = d.At.UTC()
	}
	d.emit(e)
}

// review emits Reviewed, which marks all writes so far as accounted for. After the first time, it does so only if the
// binding has changed and no conflict is open.
func (d *deriver) review() {
	hasChanged := d.hasEmitted(Claimed, ScaledDown, Restored, Redeployed, Followed, SentBack) || d.IsApproved || d.IsMoving
	if !d.b.ReviewedAt.IsZero() && (!hasChanged || len(d.b.conflicts()) > 0) {
		return
	}
	at := d.At.UTC()
	if len(d.away(func(n Node) bool { return n.HasRunningContainer })) > 0 {
		at = at.Add(shutdownTime)
	}
	d.emit(Event{Kind: Reviewed, At: at})
}
