package backup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// undoBackup is the quick backup that undoes a restore.
type undoBackup struct {
	document.Undo
	need    *cluster.Need // its Sources are those that the backup holds
	manager choice
	// unsaved lists the IDs of the replaced sources and applications that the backup lacks.
	unsaved []string
	// earlyDumps lists the IDs of the dumps that a stored backup has from before the stop of their servers.
	earlyDumps []string
}

// AddStopAndUndoSteps calls addStopSteps, which stops the users of the data that r replaces, and surrounds its steps
// with the backup that undoes r. Whatever r replaces without an undo needs -skip-backup or an approval.
func (p *Planner) AddStopAndUndoSteps(r data.Restore, addStopSteps func()) {
	p.reportIncompleteUndoAsSource(r)
	u, why := p.prepareUndo(r)
	if why != "" {
		replaced := lists.Map(r.ReplacedSources(), func(d data.RestoredSource) string { return d.BackupRecord.ID() })
		if rollback := p.Plan.Rollback; rollback != nil && len(rollback.UndoParts) > 0 {
			replaced = append(replaced, state.ApplicationIDs(rollback.Applications)...)
		}
		p.reportLackOfUndo(r, replaced, "No backup is made first, so no command undoes this "+restoreNoun(r)+": "+why+".")
	}
	if u == nil {
		p.warnOfUnfinishedSwarmRestore(r, "its undo is the only backup of the state before it")
		addStopSteps()
		return
	}
	p.Plan.Undo = &u.Undo
	if u.need == nil { // An interrupted run has stored the backup.
		p.reportUnsavedParts(r, u, "the interrupted restore has not backed up")
		p.warnOfEarlyDumps(u.earlyDumps)
		addStopSteps()
		return
	}
	n, manager := u.need, u.manager.voter.Node
	stopped := r.StoppedServices()
	needsServices := func(s *cluster.Source) bool { return s.Dump != nil && slices.Contains(stopped, s.Dump.Service) }
	isReadEarly := func(s *cluster.Source) bool { return s.Image != nil || needsServices(s) }
	swarmSteps := p.swarmStateBackupSteps(n, u.manager)
	first := len(p.Plan.Steps)

	// The swarm's state comes first, so that the backup has the services as they ran.
	p.AddNodeStep(manager, swarmSteps[0])
	if canStoreBeforeStop(r, n.Sources) {
		p.addUndoReadStep(u, n.Sources)
		p.AddNodeStep(manager, swarmSteps[1])
		addStopSteps()
		p.addCatchStep(u)
	} else {
		p.addUndoReadStep(u, lists.Filter(n.Sources, isReadEarly))
		addStopSteps()
		p.addUndoReadStep(u, slices.DeleteFunc(slices.Clone(n.Sources), isReadEarly))
		p.AddNodeStep(manager, swarmSteps[1])
	}

	for i := first; i < len(p.Plan.Steps); i++ {
		if s := &p.Plan.Steps[i]; s.Purpose() == document.ForBackup {
			s.Undoes = u.ID
		}
	}
	if rollback := p.Plan.Rollback; rollback != nil {
		rollback.BackupBlock, rollback.BackupOnly = n.Block.Name, n.Quick
	}
	p.reportUnsavedParts(r, u, fmt.Sprintf("backup %q can't read", n.Block.Name))
	p.warnOfEarlyDumps(lists.Map(lists.Filter(n.Sources, needsServices), (*cluster.Source).ID))
	p.warnOfUnfinishedSwarmRestore(r, "the undo returns to a half-restored state")
}

// warnOfUnfinishedSwarmRestore names the undo of an unfinished restore of the swarm that r replaces.
func (p *Planner) warnOfUnfinishedSwarmRestore(r data.Restore, consequence string) {
	if r.Purpose != data.PurposeSwarmUndo || p.Cluster.Observed.Swarm == nil {
		return
	}
	epoch := p.Cluster.Observed.Swarm.Epoch
	isUnfinished := slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed),
		func(pending *cluster.PendingRestore) bool { return pending.ID == epoch })
	if b := state.NewestUndo(p.Cluster.Observed.Repositories, epoch); isUnfinished && b != nil && b.ID != r.From.Backup.ID {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text:   "An earlier restore of the swarm is unfinished, so " + consequence + ".",
			Remedy: "To return to the state before that restore afterwards: " + cmdline.PlanRestore(b.ID).String()})
	}
}

func restoreNoun(r data.Restore) string {
	if r.Purpose == data.PurposeRollback {
		return "rollback"
	}
	return "restore"
}

// prepareUndo returns the undo of r. If there is none although r replaces something, it returns the reason.
func (p *Planner) prepareUndo(r data.Restore) (_ *undoBackup, whyNone string) {
	rollback := p.Plan.Rollback
	// The undo of a recovery precedes the recovery's steps, with PurposeSwarmUndo.
	if r.Purpose == data.PurposeRecovery || rollback == nil && len(r.ReplacedSources()) == 0 {
		return nil, ""
	}
	stored, hasReplaced := p.undoOfInterruptedRestore(r)
	isContinuation := r.Purpose == data.PurposeContinuation
	continues := stored != nil && (isContinuation || rollback != nil && rollback.ID == stored.UndoneRestoreID())
	// The data is read again as long as that is possible, since somebody may have started the services meanwhile.
	isKept := continues && (len(dumpsOfStoppedServers(stored, r)) > 0 || p.In.SkipBackup)
	switch {
	case stored != nil && stored.ID == r.From.Backup.ID: // r is that undo.
		return nil, ""
	case stored != nil && hasReplaced, isKept:
		return storedUndo(stored, r, rollback), ""
	case p.In.SkipBackup:
		return nil, "you passed -skip-backup"
	case hasReplaced, isContinuation && stored == nil && state.NewestUndo(p.Cluster.Observed.Repositories, r.ID) == nil:
		return nil, "the interrupted restore has left no backup of the current data"
	case rollback != nil && len(rollback.UndoParts) == 0:
		return nil, "no service or container of " + words.Some(rollback.Applications) + " is left"
	case p.In.AsOf != "":
		return nil, "the repositories are read-only (-as-of)"
	case p.In.NoLock:
		return nil, "-lock=false writes to no repository"
	case r.Purpose == data.PurposeSwarmUndo && (r.Manager == nil || !p.Cluster.Quorum.IsSwarmUsable()):
		return nil, "a backup needs a swarm that answers"
	case r.Purpose == data.PurposeSwarmUndo && p.Cluster.Membership.Identity.Replaces != "":
		return nil, "the hosts are in another swarm"
	}
	return p.newUndoBackup(r)
}

// dumpsOfStoppedServers returns the IDs of the dumps in b whose servers r keeps stopped. b may be nil.
func dumpsOfStoppedServers(b *state.Backup, r data.Restore) []string {
	if b == nil {
		return nil
	}
	return lists.Map(lists.Filter(b.Data, func(d state.BackupData) bool {
		return d.Dump != nil && !d.Missing && slices.Contains(r.StoppedServices(), d.Dump.Service)
	}), state.BackupData.ID)
}

// storedUndo returns the undo whose backup an interrupted run has stored. r may replace more than that run did.
func storedUndo(b *state.Backup, r data.Restore, rollback *document.Rollback) *undoBackup {
	u := &undoBackup{Undo: document.Undo{ID: b.UndoneRestoreID(), Parts: selection.OnlyAndExcludeFlags(b.Only, nil)}}
	u.earlyDumps = dumpsOfStoppedServers(b, r)
	if b.IsUndoOfSwarm() {
		u.Parts = []string{}
	}
	if rollback != nil {
		isLacking := func(part string) bool { return !state.AnyPatternMatchesID(b.Only, part) }
		isLackingApplication := func(part string) bool { return selection.IsApplicationSelector(part) && isLacking(part) }
		wanted := cmdline.Restore{}.WithStoredParts(rollback.UndoParts)
		if len(b.Only) > 0 { // otherwise the backup has all applications
			u.unsaved = lists.Filter(wanted.Only, isLackingApplication)
		}
		if len(u.unsaved) == 0 && rollback.ID == u.ID {
			u.Parts = rollback.UndoParts
		}
	}
	for _, d := range r.ReplacedSources() {
		if !holdsDestination(b, d) {
			u.unsaved = append(u.unsaved, d.BackupRecord.ID())
		}
	}
	return u
}

// holdsDestination reports whether b has the data that was at the destination of d.
func holdsDestination(b *state.Backup, d data.RestoredSource) bool {
	to, inside := d.Destination, d.BackupRecord.Inside
	return slices.ContainsFunc(b.Data, func(s state.BackupData) bool {
		isSameVolume := to.Volume != "" && s.Volume == to.Volume ||
			to.ReplacedAnonymousVolume != nil && s.ID() == d.BackupRecord.ID()
		isOuter := inside != nil && s.ID() == inside.OuterID() ||
			s.Kind == schema.DataDirectory && to.Path != "" && state.IsPathWithin(to.Path, s.Path)
		return !s.Missing && (s.ID() == to.ID() || isSameVolume || isOuter)
	})
}

// undoOfInterruptedRestore returns the newest backup that undoes the interrupted restore which r continues or supersedes,
// or nil. It also reports whether that restore may have replaced something. A backup does not count if the services have
// run since.
func (p *Planner) undoOfInterruptedRestore(r data.Restore) (stored *state.Backup, hasReplaced bool) {
	for _, pending := range cluster.PendingRestores(p.Cluster.Observed) {
		isOfReplacedSwarm := r.Purpose == data.PurposeSwarmUndo && pending.ID == p.Cluster.Observed.Swarm.Epoch && !mayBeInUse(r)
		isTakenOver := pending.ID == r.ID || slices.Contains(r.SupersededRestoreIDs, pending.ID) || isOfReplacedSwarm
		if !isTakenOver || len(pending.Again) > 0 {
			continue
		}
		id := pending.ID
		if pending.Rollback != nil {
			id = pending.Rollback.ID
		}
		b := state.NewestUndo(p.Cluster.Observed.Repositories, id)
		// A recovery has replaced the swarm. The hosts' records of a rollback's earlier attempts have other IDs.
		isPastUndo := id == p.Cluster.Observed.Swarm.Epoch || id != pending.ID ||
			b != nil && pending.Rollback != nil && p.mayHaveRolledBackBeforeSwap(pending, b) ||
			slices.ContainsFunc(pending.Sources, func(source string) bool {
				return cluster.HostRestoreOf(p.Cluster.Membership.Nodes, pending.ID, source).HasBegunSwap()
			})
		hasReplaced = hasReplaced || isPastUndo
		isOfEarlierRelease := b != nil && b.Undoes == "" // It was made before the stop.
		// WithheldAt has whole seconds, so a backup from just before the stop may seem to be later.
		isAsOfStop := b != nil && !b.UploadedAt.Before(pending.WithheldAt) &&
			len(p.Cluster.Observed.NodesWithUnknownUndoChanges(b.ID, b.Data)) == 0
		if b != nil && (isPastUndo || isOfEarlierRelease || isAsOfStop) {
			stored = b
		}
	}
	return stored, hasReplaced
}

// mayBeInUse reports whether a service or a standalone container may have been writing to the data that r replaces.
func mayBeInUse(r data.Restore) bool {
	return len(r.StoppedServices()) > 0 || r.StopsContainers ||
		slices.ContainsFunc(r.ReplacedSources(), func(d data.RestoredSource) bool { return len(d.BackupRecord.Containers) > 0 })
}

// mayHaveRolledBackBeforeSwap reports whether an interrupted rollback may have changed something of which no host has a
// record. It loads images before it swaps files, and changes specs afterwards.
func (p *Planner) mayHaveRolledBackBeforeSwap(pending *cluster.PendingRestore, undo *state.Backup) bool {
	swapsFiles := slices.ContainsFunc(pending.Sources, func(source string) bool {
		return state.AnyPatternMatchesID([]string{state.DataVolume + ".*", state.DataDirectory + ".*"}, source)
	})
	hasOtherImage := slices.ContainsFunc(undo.Data, func(d state.BackupData) bool {
		isSame := func(s *cluster.Source) bool { return s.ID() == d.ID() && s.Image != nil && s.Image.ID == d.Image.ID }
		return d.Image != nil && !slices.ContainsFunc(p.Cluster.Sources.All, isSame)
	})
	isOfEarlierRelease := undo.Undoes == ""
	return !swapsFiles || hasOtherImage || isOfEarlierRelease
}

// newUndoBackup returns the backup that undoes r, or the reason why it can't be made.
func (p *Planner) newUndoBackup(r data.Restore) (_ *undoBackup, whyNone string) {
	u := &undoBackup{Undo: document.Undo{ID: r.ID}}
	rollback := p.Plan.Rollback
	if rollback != nil {
		u.ID = rollback.ID
	} else if r.Purpose == data.PurposeSwarmUndo {
		u.ID = p.Plan.Recovery.ID
	}
	needs := p.Cluster.DueBackups.Needs(p.In.Now, func(string) bool { return true })
	isRestoredBlock := func(n *cluster.Need) bool { return n.Block.Name == r.From.Backup.Backup }
	for _, n := range slices.Concat(lists.Filter(needs, isRestoredBlock), needs) {
		sources := p.chooseUndoSources(u, r, n)
		holdsSpecs := rollback != nil && (isRestoredBlock(n) || n.Block.Applications != nil)
		if len(sources) > 0 || holdsSpecs {
			n.ConvertToQuickBackup(undoScope(r, rollback, u.Undo))
			n.Sources, n.Reason, u.need = sources, "it undoes the "+restoreNoun(r), n
			break
		}
	}
	switch {
	case u.need == nil && rollback != nil:
		return nil, "no backup block covers the applications"
	case u.need == nil:
		return nil, "no backup block can read " + words.Few(u.unsaved, selection.MaxPartsInMessage)
	}
	if why := p.whyUndoCannotBeStored(u); why != "" {
		return nil, why
	}
	return u, ""
}

// undoScope returns the value of only in an undo's manifest.
func undoScope(r data.Restore, rollback *document.Rollback, u document.Undo) []string {
	switch {
	case rollback != nil:
		return state.ApplicationIDs(rollback.Applications)
	case r.Purpose == data.PurposeSwarmUndo:
		return state.ScopeOfSwarmUndo()
	}
	return cmdline.Restore{}.WithStoredParts(u.Parts).Only
}

// whyUndoCannotBeStored chooses the manager whose state u copies. It returns why u can't be stored, or "".
func (p *Planner) whyUndoCannotBeStored(u *undoBackup) string {
	n := u.need
	repository := fmt.Sprintf("repository %q", n.Block.Repository)
	switch {
	case n.Repo == nil:
		return repository + " can't be used"
	case p.unmetIfCannotSign(n) != nil:
		return "it can't be signed for " + repository
	case n.Repo.Room != nil && n.Repo.Room.FreeBytes < state.MinFreeRepositoryBytes:
		return repository + " is full"
	}
	var unmet *cluster.Unmet
	if u.manager, unmet = p.choose(n); unmet != nil {
		return "no manager's state can be copied (" + unmet.Code + ")"
	}
	if cluster.NeedsUnlockKey(p.Cluster.Observed, u.manager.voter.Node) &&
		!cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
		return "the swarm's unlock key is not known"
	}
	return ""
}

// chooseUndoSources returns the sources of a block that the undo of r holds, prepared for reading while their users are
// stopped. It sets the parts of u, and lists the replaced sources that the block can't save.
func (p *Planner) chooseUndoSources(u *undoBackup, r data.Restore, n *cluster.Need) (sources []*cluster.Source) {
	isStopped := lists.Set(r.StoppedServices())
	prepared := lists.Map(n.Sources, func(s *cluster.Source) *cluster.Source { return withoutOwnStop(s, r, isStopped) })
	readable := lists.Filter(prepared, func(s *cluster.Source) bool {
		if s.Dump != nil && !p.hasRunningTask(s.Dump.Service) {
			return false
		}
		// A pending restore is the obstacle of its own sources, and r takes its place.
		return p.Cluster.Sources.ReadObstacle(s).Code == "" || cluster.IsRestorePending(p.Cluster.Observed, s.ID())
	})
	var parts []string
	u.unsaved = nil
	holders := newHolderIndex(readable)
	for _, d := range r.ReplacedSources() {
		holder, part := sourceHolding(d, holders.candidatesFor(d))
		// The paths of single files are relative to their source.
		hasOtherRoot := r.Purpose == data.PurposeFiles && holder != nil && part != holder.ID() && part != d.BackupRecord.ID()
		if holder == nil || hasOtherRoot {
			u.unsaved = append(u.unsaved, d.BackupRecord.ID())
			continue
		}
		sources, parts = append(sources, holder), append(parts, part)
		if r.Purpose == data.PurposeFiles {
			continue
		}
		away := p.Cluster.Homes.OnlyMisplacedNode(holder.ID())
		if away == nil && d.Destination.Path == "" {
			continue
		}
		for _, s := range readable {
			isOverwritten := s.Node == holder.Node && s.Path != "" && d.OverwritesDirectory(s.Path)
			if isOverwritten && s != holder {
				sources, parts = append(sources, s), append(parts, s.ID())
			}
			if away != nil && s.ID() == holder.ID()+"@"+away.Declared.Name {
				sources = append(sources, s) // The service has written to this copy.
			}
		}
	}
	sources, u.Parts = lists.Unique(sources), selection.OnlyAndExcludeFlags(lists.Unique(parts), nil)
	if rollback := p.Plan.Rollback; rollback != nil {
		u.Parts = rollback.UndoParts
		sources = lists.AppendIfAbsent(sources, p.otherSourcesOfRollback(r, *n, readable)...)
	}
	if r.Purpose == data.PurposeSwarmUndo && len(sources) > 0 {
		u.Parts, sources = []string{}, append(sources, p.imagesWithReplacedTags(r, readable)...)
	}
	for _, s := range sources {
		s.IsOptional = s.Image != nil
	}
	return sources
}

func (p *Planner) hasRunningTask(service string) bool {
	a := p.Cluster.Workloads.ServiceByName(service)
	return a != nil && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Running })
}

// otherSourcesOfRollback returns those of the readable sources that belong to the rolled-back applications. It omits the
// dump of a server whose files are among them, because that could only be made before the stop.
func (p *Planner) otherSourcesOfRollback(r data.Restore, n cluster.Need, readable []*cluster.Source) []*cluster.Source {
	own := lists.Map(sourcesOfApplications(n, state.ApplicationIDs(p.Plan.Rollback.Applications)), (*cluster.Source).ID)
	excluded := cmdline.Restore{}.WithStoredParts(p.Plan.Rollback.UndoParts).Exclude
	sources := lists.Filter(readable, func(s *cluster.Source) bool {
		return slices.Contains(own, s.ID()) && !state.AnyPatternMatchesID(excluded, s.ID())
	})
	return lists.Filter(sources, func(dump *cluster.Source) bool {
		if dump.Dump == nil || !slices.Contains(r.StoppedServices(), dump.Dump.Service) {
			return true
		}
		return !slices.ContainsFunc(sources, func(s *cluster.Source) bool {
			return s.Dump == nil && slices.ContainsFunc(s.Databases, func(db state.Database) bool {
				return db.Name == dump.Dump.Service
			})
		})
	})
}

// imagesWithReplacedTags returns those of the readable sources that are images whose tags r gives to other images.
func (p *Planner) imagesWithReplacedTags(r data.Restore, readable []*cluster.Source) []*cluster.Source {
	return lists.Filter(readable, func(s *cluster.Source) bool {
		return s.Image != nil && slices.ContainsFunc(r.From.Backup.Data, func(d state.BackupData) bool {
			return d.Image != nil && p.FlagsSelectPart(d.ID()) && d.Image.Reference == s.Image.Reference && d.Image.ID != s.Image.ID
		})
	})
}

// withoutOwnStop returns a copy of a source without the stops and commands that make it consistent in other backups. It
// counts as quiesced only if the stop of r does all that they would do.
func withoutOwnStop(s *cluster.Source, r data.Restore, isStopped map[string]bool) *cluster.Source {
	own := *s
	own.BeforeCommand, own.AfterCommand, own.Quiesce = nil, nil, nil
	if r.Purpose == data.PurposeFiles {
		own.MaxPause = 0
	}
	keepsRunning := func(service string) bool { return !isStopped[service] }
	lacksOwnMethod := s.BeforeCommand != nil || slices.ContainsFunc(s.Quiesce, keepsRunning) ||
		s.AfterCommand != nil && len(s.Quiesce) == 0
	if own.Dump == nil && (lacksOwnMethod || r.Purpose == data.PurposeFiles) {
		own.Consistency = state.DataLive
	}
	return &own
}

// holderIndex narrows the search of sourceHolding.
type holderIndex struct {
	all      []*cluster.Source
	byVolume map[string][]*cluster.Source
}

func newHolderIndex(sources []*cluster.Source) holderIndex {
	index := holderIndex{all: sources, byVolume: map[string][]*cluster.Source{}}
	for _, s := range sources {
		volume := cmp.Or(s.Volume, s.Path)
		index.byVolume[volume] = append(index.byVolume[volume], s)
	}
	return index
}

// candidatesFor returns the sources that may hold the destination of d. A plain volume is held only under its own name.
func (index holderIndex) candidatesFor(d data.RestoredSource) []*cluster.Source {
	to := &d.Destination
	isVolume := to.Kind == schema.DataVolume && to.Volume != "" && to.Path == "" && !d.IsDump()
	if isVolume && to.ReplacedAnonymousVolume == nil && d.BackupRecord.Inside == nil {
		return index.byVolume[to.Volume]
	}
	return index.all
}

// sourceHolding returns the source that holds the current data at the destination of d, and the value of -only that
// selects that data. It returns nil if there is none.
func sourceHolding(d data.RestoredSource, sources []*cluster.Source) (holder *cluster.Source, part string) {
	to := d.Destination
	outer := ""
	if inside := d.BackupRecord.Inside; inside != nil {
		outer = inside.OuterID()
	}
	for _, s := range sources {
		isAtPlace := s.Dump == nil && s.Kind == to.Kind && cmp.Or(s.Volume, s.Path) == cmp.Or(to.Volume, to.Path)
		switch isOnNode := s.Node == to.Node || s.IsShared; {
		case d.IsDump():
			if s.Dump != nil && s.ID() == to.ID() {
				return s, s.ID()
			}
		case isAtPlace && isOnNode, s.IsAnonymous && to.ReplacedAnonymousVolume != nil && s.ID() == d.BackupRecord.ID():
			return s, s.ID()
		case isOnNode && s.ID() == outer:
			holder, part = s, d.BackupRecord.ID()
		case isOnNode && holder == nil && s.Kind == schema.DataDirectory && to.Path != "" && state.IsPathWithin(to.Path, s.Path):
			holder, part = s, schema.DataDirectory+"."+state.DiscoveredSourceName(to.Path, "")
		}
	}
	return holder, part
}

func (p *Planner) addUndoReadStep(u *undoBackup, sources []*cluster.Source) {
	if len(sources) == 0 {
		return
	}
	n := *u.need
	n.Sources = sources
	p.Data.BackupSteps(&n, u.manager.voter.Node)
	s := &p.Plan.Steps[len(p.Plan.Steps)-1]
	s.Reason += fmt.Sprintf(" The backup is kept for %s, and is restored only by its ID.", words.Span(retention.QuickKept))
}

// reportUnsavedParts reports the replaced parts that u lacks. why follows the word "which".
func (p *Planner) reportUnsavedParts(r data.Restore, u *undoBackup, why string) {
	if len(u.unsaved) > 0 {
		p.reportLackOfUndo(r, u.unsaved, fmt.Sprintf("The undo does not bring back %s, which %s.",
			words.Few(u.unsaved, selection.MaxPartsInMessage), why))
	}
}

// reportLackOfUndo adds the hazard that no undo has some parts. It needs an approval, unless the user has asked for that,
// or an interrupted run has already replaced them all.
func (p *Planner) reportLackOfUndo(r data.Restore, parts []string, text string) {
	isStillInPlace := func(part string) bool {
		onHost := cluster.HostRestoreOf(p.Cluster.Membership.Nodes, r.ID, part)
		return onHost == nil || onHost.Phase != state.RestoreDone
	}
	h := document.Hazard{Code: diag.LeftAsItIs, Text: text,
		Remedy: "Replaced data is still moved aside. To list it afterwards: requeen status -all"}
	if !p.In.SkipBackup && slices.ContainsFunc(parts, isStillInPlace) {
		h.Code, h.Remedy = diag.NoUndo, diag.Remedy(diag.NoUndo)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, h)
}

// warnOfEarlyDumps warns that the undo's dumps with the given IDs are older than the stop.
func (p *Planner) warnOfEarlyDumps(ids []string) {
	if len(ids) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text: "The undo lacks the last writes to " + words.Some(ids) +
				", because a dump needs its server, and so is made before the stop.",
			Remedy: "To avoid such writes, stop the clients first."})
	}
}
