package apply

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// hasReplacedAnything reports whether the run has begun to replace data, or to roll anything back.
func (r *stepRunners) hasReplacedAnything() bool {
	_, hasReplaced := r.Progress.Replacing()
	return hasReplaced || r.restores.IsHalfRolledBack()
}

// renewUndo makes a resumed run that has swapped nothing read the undo's data again. It precedes the locks, which depend
// on the remaining steps.
func (r *runner) renewUndo(ctx context.Context) error {
	canBackUpAgain := r.Result.Resumed && r.Plan.MakesUndo() && !r.Progress.HasBegunToStopEngines()
	if !canBackUpAgain || !r.restores.HasSwappedNothing(ctx) {
		return nil
	}
	return r.backups.ForgetUndoData()
}

// skipLateUndo keeps the run from storing restored data as the undo. Another run may have continued the same restore
// until this one got the locks.
func (r *runner) skipLateUndo(ctx context.Context) error {
	isOpen := func(s document.Step) bool { return s.IsForUndo() && r.Progress.Remains(s) }
	if !slices.ContainsFunc(r.Plan.Steps, isOpen) || !r.Result.Resumed && r.Plan.Opened(r.Plan.Undo.ID) {
		return nil
	}
	if err := r.Observe(ctx); err != nil {
		return err
	}
	if r.restores.HasHostBegunSwap() {
		r.backups.SkipUndo()
	}
	return nil
}

// removeUnusedSwarmState removes the state that a restore of the swarm has prepared, if the run has ended at its undo. No
// later attempt uses that state, and it has all secrets unencrypted. If it stays, status reports it.
func (f *failurePolicy) removeUnusedSwarmState(ctx context.Context) {
	if f.Plan.Recovery == nil || !f.Plan.MakesUndo() || f.Progress.HasBegunToStopEngines() {
		return
	}
	if f.Locks.MayAct() == nil && f.Observe(ctx) == nil {
		_ = f.leftOnHosts().GiveUp(ctx, f.ports)
	}
}

// missingUndoSteps reports a rollback plan that promises a backup for which it has no steps. Earlier releases made that
// backup before they began the run.
func (r *runner) missingUndoSteps() []stale.Change {
	rollback := r.Plan.Rollback
	isOfEarlierRelease := rollback != nil && rollback.BackupBlock != "" && r.Plan.Undo == nil
	if !isOfEarlierRelease || r.Journal.EverActed || r.backups.UndoBackup(rollback.ID) != nil {
		return nil
	}
	return []stale.Change{runerr.Change(stale.EffectsChanged, "",
		"An earlier release made this plan, so it lacks the steps of the backup that undoes the rollback")}
}

// undoCommand returns the restore that brings back what the run has replaced, or nil.
func (r *runner) undoCommand() *cmdline.Restore {
	undo := r.Plan.Undo
	if rollback := r.Plan.Rollback; undo == nil && rollback != nil && rollback.BackupBlock != "" { // an earlier release's plan
		undo = &document.Undo{ID: rollback.ID, Parts: rollback.UndoParts}
	}
	if undo == nil {
		return nil
	}
	b := r.backups.UndoBackup(undo.ID)
	if b == nil || r.backups.HasUnstoredChanges() {
		return nil
	}
	if b.IsUndoOfSwarm() {
		return new(undoOfSwarm(b))
	}
	if files := lists.Find(r.Plan.Steps, document.Step.RestoresNamedFiles); files.ID != 0 {
		if r.HasOnlyAddedFiles {
			return nil
		}
		command := cmdline.ApplyRestore(b.ID).WithStoredParts(undo.Parts)
		command.Files = files.DataRestore.Paths
		return &command
	}
	command := selectCopiesInUse(cmdline.ApplyRestore(b.ID).WithStoredParts(undo.Parts), b)
	for _, s := range r.Plan.Steps {
		if s.Kind == document.RestoreVolume && r.Journal.Outcomes[s.ID].LeftOut {
			command = withoutPart(command, restore.RestoredSourceID(s))
		}
	}
	for _, d := range b.Data {
		if d.Missing {
			command = withoutPart(command, d.ID())
		}
	}
	command.Only = slices.DeleteFunc(command.Only, r.restores.FailedApplications().LeftUntouchedAndUnstopped().ContainsID)
	if len(command.Only) == 0 {
		return nil
	}
	return &command
}

// undoOfSwarm returns the restore of the swarm and the data in b. It names its parts only if a service ran outside its data
// home, since no restore takes that copy by default.
func undoOfSwarm(b *state.Backup) cmdline.Restore {
	if !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.IsLeftBehind }) {
		return cmdline.ApplyRestore(b.ID)
	}
	held := lists.Filter(b.Data, func(d state.BackupData) bool { return !d.Missing })
	parts := append([]string{state.SwarmPart}, lists.Map(held, state.BackupData.ID)...)
	return selectCopiesInUse(cmdline.ApplyRestore(b.ID, parts...), b)
}

// selectCopiesInUse changes a restore from b so that a service which ran outside its data home gets the copy that it used.
func selectCopiesInUse(command cmdline.Restore, b *state.Backup) cmdline.Restore {
	isNamed := func(application string) bool {
		return application != "" && state.IncludesApplication(command.Only, application)
	}
	for _, d := range b.Data {
		copyInUse := d.ID() + "@" + d.AwayOn
		isOwn := isNamed(d.Application) && lists.Count(d.OtherApplications, isNamed) == len(d.OtherApplications)
		isSelected := isOwn || slices.Contains(command.Only, d.ID())
		if isSelected && b.Holds(copyInUse) && !state.AnyPatternMatchesID(command.Exclude, copyInUse) {
			command.Only = slices.DeleteFunc(command.Only, func(part string) bool { return part == d.ID() })
			command.Only = lists.AppendIfAbsent(command.Only, copyInUse)
		}
	}
	return command
}

// withoutPart returns a restore that leaves a source alone.
func withoutPart(command cmdline.Restore, id string) cmdline.Restore {
	command.Only = slices.DeleteFunc(command.Only, func(part string) bool { return part == id })
	if slices.ContainsFunc(command.Only, plan.IsObject) && !slices.Contains(command.Exclude, id) { // an application includes it
		return command.Excluding(id)
	}
	return command
}

// unstoredChangesError returns the error of a run whose step could not store the undo's last changes, or nil.
func (r *runner) unstoredChangesError() error {
	complaints := r.Journal.Complaints[r.Plan.StepOf(document.StoreChanges).ID]
	if len(complaints) == 0 || !r.backups.HasUnstoredChanges() {
		return nil
	}
	cause := complaints[len(complaints)-1].Text
	return &RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(cause), Diag: diag.Diagnostic{
		Severity: diag.Error, Code: diag.DataNotRead, Summary: "The restore is done, but its undo is incomplete",
		Detail: words.Sentence(cause), Remedy: "Once this is fixed, complete the undo: requeen apply",
	}}
}
