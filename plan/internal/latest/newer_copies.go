package latest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file checks the steps of a finished plan, so that the plan always reports a newer copy that it skips, however
// its backup was chosen.

// restoredCopy is the copy of a source that a step restores.
type restoredCopy struct {
	step   document.Step
	part   string // part is the source's name in -only.
	source state.BackupData
	backup *state.Backup
	// replacesDamaged is set if an interrupted restore had chosen another copy, which is damaged.
	replacesDamaged bool
}

// skippedNewerCopy pairs a restored copy with a backup that has a newer copy of the same source.
type skippedNewerCopy struct {
	restoredCopy
	newer *state.Backup
	code  string
	cause string // cause is a clause on why the newer copy is not used, or "" if nothing is wrong with that copy.
}

// WarnOfChosenCopies warns about each newer copy that the plan's steps skip, and about each suspect backup that requeen
// has chosen a copy from. If the user has not asked for the older copy, the warning requires an approval.
func (p *Finder) WarnOfChosenCopies() {
	if p.Plan.Move != nil { // A move restores the backups that it makes itself.
		return
	}
	copies := p.restoredCopies()
	var passed []skippedNewerCopy
	chooser := cluster.NewChooser(p.Cluster.Declared, p.Cluster.Observed, p.selector)
	for _, c := range copies {
		skips := chooser.PointOf(c.backup, c.source, len(c.step.Replays()) > 0).PassedOver()
		p.noteOlderBaseBackup(c, skips)
		// The two groups are searched separately, so that a copy from after the time in -restore does not hide one from
		// before that time.
		for _, isAfterTime := range []bool{false, true} {
			among := lists.Filter(skips, func(s restorepoint.Skip) bool {
				isDiscarded := !c.replacesDamaged && p.wasDiscardedByRecovery(s.Backup)
				// The later backup of a host that went back has older data, and RQ541 recommends this very restore.
				isRejectedFork := s.Copy != nil && s.Copy.Fork != nil && c.source.Fork == nil && !p.ChoosesBackupAutomatically()
				return p.isAfterNamedTime(s.Backup) == isAfterTime && !s.LosesNothing() && !isDiscarded && !isRejectedFork
			})
			for _, skip := range p.skipsToReport(c, among) {
				passed = append(passed, skippedNewerCopy{c, skip.Backup, p.skippedCopyCode(c, skip.Backup), describeCause(skip)})
			}
		}
	}
	for _, group := range words.GroupBy(passed, skippedNewerCopy.groupKey) {
		p.Plan.Hazards = append(p.Plan.Hazards, p.skippedCopiesHazard(group))
	}
	p.warnOfSkippedLaterBackups()
	fromSuspect := lists.Filter(copies, func(c restoredCopy) bool {
		return p.ChoosesBackupAutomatically() && p.isSuspectInAllRepositories(c.backup.ID)
	})
	for _, group := range words.GroupBy(fromSuspect, func(c restoredCopy) string { return c.backup.ID }) {
		parts := lists.SortedUnique(lists.Map(group, func(c restoredCopy) string { return c.part }))
		p.AddHazard(diag.NewerBackupUsed, 0, "",
			"%s %s from backup %s (%s), whose swarm state is suspect. The restored %s good",
			words.Few(parts, selection.MaxNamesInWarning), words.Plural(len(parts), "comes", "come"), group[0].backup.ID,
			words.Time(group[0].backup.TakenAt), words.Plural(len(parts), "copy is", "copies are"))
	}
}

// restoredCopies returns the copies that this plan chooses to restore. It omits those of an interrupted restore, which
// keeps the choice that was already approved.
func (p *Finder) restoredCopies() (copies []restoredCopy) {
	for _, s := range p.Plan.Steps {
		// With an ID the user has chosen the version of the files, and a newer backup may not even have them.
		isAskedFiles := s.Kind == document.RestoreFiles && len(p.In.Files) > 0 && p.ChoosesBackupAutomatically()
		if s.Kind != document.RestoreVolume && !isAskedFiles {
			continue
		}
		work := s.DataRestore
		if slices.ContainsFunc(work.Replays, func(r document.Replay) bool { return !r.Target.IsZero() }) {
			continue // It gets all changes up to the requested time.
		}
		part := work.Kind + "." + work.Name
		continued := lists.Find(cluster.PendingRestores(p.Cluster.Observed),
			func(r *cluster.PendingRestore) bool {
				return r.ID == work.ID && slices.Contains(r.Sources, part)
			})
		id, _ := state.SplitSourceAndRestoreTarget(part)
		if work.Inside != nil {
			id = work.Inside.OuterID()
		}
		replacesDamaged := false
		if continued != nil {
			recorded := p.ManifestOf(cmp.Or(continued.Borrowed[part], continued.Backup), id)
			replacesDamaged = recorded != nil && recorded.ID != work.Backup && recorded.IsDamaged(id)
		}
		if holder := p.ManifestOf(work.Backup, id); holder != nil && (continued == nil || replacesDamaged) {
			copies = append(copies, restoredCopy{s, part, *holder.Source(id), holder, replacesDamaged})
		}
	}
	return copies
}

// ManifestOf returns the first readable manifest of a backup that holds a source, or nil. Any one does for the source "".
func (p *Finder) ManifestOf(backup, source string) *state.Backup {
	isWanted := func(b *state.Backup) bool {
		return b.ID == backup && b.Problem == nil && (source == "" || b.Holds(source))
	}
	for _, r := range p.Cluster.Observed.Repositories {
		if b := lists.FindPointer(r.Backups, isWanted); b != nil {
			return b
		}
	}
	return nil
}

// isAfterNamedTime reports whether -restore is a time, and b was made at or after that time.
func (p *Finder) isAfterNamedTime(b *state.Backup) bool {
	return p.timeRequest.argument != "" && !p.IsBeforeTimeLimit(b)
}

// skipsToReport returns the newer backups to mention for a restored copy. The first is the newest one that has files of
// the source, or else could not read it (in a recovery), or else has it empty. The second is the newest one with a trusted
// copy, which a newer flawed copy would otherwise hide.
func (p *Finder) skipsToReport(c restoredCopy, skips []restorepoint.Skip) []restorepoint.Skip {
	hasFiles := func(s restorepoint.Skip) bool { return c.hasFilesIn(s.Backup) }
	newest := cmp.Or(
		lists.Find(skips, hasFiles),
		lists.Find(skips, func(s restorepoint.Skip) bool { return p.Plan.Recovery != nil && c.failedToReadIn(s.Backup) }),
		lists.Find(skips, func(s restorepoint.Skip) bool { return s.Copy != nil && !c.source.Empty() }))
	trusted := lists.Find(skips, func(s restorepoint.Skip) bool { return hasFiles(s) && s.Cause != restorepoint.Untrusted })
	return lists.Filter(lists.AppendIfAbsent(nil, newest, trusted), func(s restorepoint.Skip) bool { return s.Backup != nil })
}

// describeCause returns a clause on why a newer copy is not used, or "" if nothing is wrong with that copy.
func describeCause(skip restorepoint.Skip) string {
	switch skip.Cause {
	case restorepoint.Untrusted:
		return "In that backup " + skip.Detail
	case restorepoint.Empty:
		return "In that backup the source is empty"
	case restorepoint.Unusable:
		return "That backup is not used: " + skip.Detail
	}
	return ""
}

// noteOlderBaseBackup explains why c does not come from the newest backup, if that loses nothing.
func (p *Finder) noteOlderBaseBackup(c restoredCopy, skips []restorepoint.Skip) {
	if undone := lists.Find(skips, func(s restorepoint.Skip) bool { return s.Cause == restorepoint.Undone }); undone.Backup != nil {
		undo := undone.Backup.ID
		if !undone.Until.IsZero() {
			undo = state.TimeArgument(undone.Until)
		}
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
			Text: fmt.Sprintf("%s comes from backup %s and its WAL, because the database was restored to a time before backup %s (%s).",
				c.part, c.backup.ID, undone.Backup.ID, words.Time(undone.Backup.TakenAt)),
			Remedy: "To undo that restore afterwards: " + cmdline.PlanRestore(undo, c.part).String()})
		return
	}
	replayed := lists.Find(skips, func(s restorepoint.Skip) bool { return s.Cause == restorepoint.Replayed && s.Copy != nil })
	if replayed.Backup != nil {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
			Text: fmt.Sprintf("%s comes from backup %s and its WAL, which has all commits of the newer backup %s (%s).",
				c.part, c.backup.ID, replayed.Backup.ID, words.Time(replayed.Backup.TakenAt)),
			Remedy: "To use the newer backup without the later commits, name its ID."})
	}
}

// hasFilesIn reports whether b has a non-empty copy of the same source.
func (c restoredCopy) hasFilesIn(b *state.Backup) bool {
	other := b.CopyOf(c.source)
	return other != nil && !other.Empty()
}

// failedToReadIn reports whether b tried to read the same source, and failed.
func (c restoredCopy) failedToReadIn(b *state.Backup) bool {
	other := b.Source(c.source.ID())
	return other != nil && other.Missing && !other.Skipped
}

// wasDiscardedByRecovery reports whether the plan goes on with an unfinished recovery, which has deliberately discarded b.
func (p *Finder) wasDiscardedByRecovery(b *state.Backup) bool {
	swarm := p.Cluster.Observed.Swarm
	if swarm == nil || p.In.Restore != "" || b.Epoch == swarm.Epoch {
		return false
	}
	return slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed),
		func(r *cluster.PendingRestore) bool { return r.ID == swarm.Epoch })
}

// skippedCopyCode returns the RQ code of the warning about a skipped newer copy. Only OlderCopyUsed requires an
// additional approval.
func (p *Finder) skippedCopyCode(c restoredCopy, newer *state.Backup) string {
	hasLaterWork := (c.hasFilesIn(newer) || c.failedToReadIn(newer)) && !p.Cluster.Durability.IsDisposableInBackup(c.source)
	restoresWhatIsLost := p.FlagsSelectPart(selection.PartSwarm) || slices.Contains(p.In.Only, selection.SelectAllMissingParts)
	isDoubtedAsBackup := lineage.ReasonUnusableAsLatest(newer, p.In.Now) != "" || newer.IsSuspectOnlyForSources()
	switch {
	case !p.ChoosesBackupAutomatically() || p.isAfterNamedTime(newer) || !hasLaterWork:
		return diag.OlderHoldsData
	case restoresWhatIsLost:
		return diag.OlderCopyUsed
	case newer.Grade(c.sourceIDIn(newer)).IsTrusted() || isDoubtedAsBackup || !p.IsBeforeTimeLimit(newer):
		return diag.OlderHoldsData
	case c.step.Risk == document.Destructive:
		return diag.DataReplaced
	}
	return diag.OlderCopyUsed
}

// sourceIDIn returns the ID that the restored source has in b, or its own ID if b has no copy of it.
func (c restoredCopy) sourceIDIn(b *state.Backup) string {
	return cmp.Or(b.CopyOf(c.source), &c.source).ID()
}

// groupKey returns a string that is equal for all skipped copies that one warning can describe together.
func (o skippedNewerCopy) groupKey() string {
	step := 0
	if o.code == diag.DataReplaced {
		step = o.step.ID
	}
	return fmt.Sprintln(o.code, step, o.backup.ID, o.newer.ID, o.cause)
}

// skippedCopiesHazard returns the warning for a group of skipped newer copies that have the same key.
func (p *Finder) skippedCopiesHazard(group []skippedNewerCopy) document.Hazard {
	o := group[0]
	parts := lists.SortedUnique(lists.Map(group, func(o skippedNewerCopy) string { return o.part }))
	h := document.Hazard{
		Code: o.code,
		Text: fmt.Sprintf("%s %s from the older backup %s (%s), and %s %s of later changes up to backup %s (%s).",
			words.Few(parts, selection.MaxNamesInWarning), words.Plural(len(parts), "comes", "come"),
			o.backup.ID, words.Time(o.backup.TakenAt),
			words.Plural(len(parts), "misses", "miss"), words.Span(o.newer.TakenAt.Sub(o.backup.TakenAt)),
			o.newer.ID, words.Time(o.newer.TakenAt)),
	}
	if o.cause != "" {
		h.Text += " " + words.Sentence(o.cause)
	}
	if o.code == diag.DataReplaced {
		h.Step = o.step.ID
	}
	if o.newer.CopyOf(o.source) == nil || o.newer.Problem != nil { // The planner would refuse that backup.
		h.Remedy = "To continue without this data, leave it out with -exclude."
		return h
	}
	if o.code != diag.OlderCopyUsed {
		purpose := "To restore the newer copy: "
		if o.newer.CopyOf(o.source).Fork != nil {
			purpose = "Its data may be older. To restore it anyway: "
		}
		h.Remedy = purpose + p.Offer(p.restoreOfNewerCopies(group))
		return h
	}
	h.Remedy = "To try the newer copy, pin its backup now (requeen backup pin " +
		o.newer.ID + "), and run this command after the plan"
	if o.newer.IsDamaged(o.sourceIDIn(o.newer)) {
		h.Remedy = "If another repository has the newer backup, add it to the configuration. Then"
		return h.AsTask(document.TaskOptional, p.restoreOfNewerCopies(group).String())
	}
	return h.AsRestoreTask(document.TaskOptional, p.In.Advisor, p.restoreOfNewerCopies(group))
}

// restoreOfNewerCopies returns the request to restore the skipped newer copies. If the plan also restores
// services and the newer backup is partial, the request names whole applications, because their data may need a newer
// release.
func (p *Finder) restoreOfNewerCopies(group []skippedNewerCopy) cmdline.Restore {
	newer := group[0].newer
	if !p.In.Config.Capabilities().RestoresParts {
		return newer.RestoreOf(p.In.Only...)
	}
	restoresServices := slices.ContainsFunc(p.Plan.Steps, document.Step.BringsObjects)
	var parts []string
	for _, o := range group {
		switch other := newer.CopyOf(o.source); {
		case restoresServices && newer.IsPartial() && other.Application != "" &&
			state.IncludesApplication(newer.Only, other.Application):
			parts = lists.AppendIfAbsent(parts, selection.ApplicationPrefix+other.Application)
		case o.part == o.source.ID():
			parts = lists.AppendIfAbsent(parts, other.ID())
		default: // The part is a folder in the source, or gives the source a new name.
			parts = lists.AppendIfAbsent(parts, o.part)
		}
	}
	return newer.RestoreOf(parts...).WithFiles(p.In.Files...)
}
