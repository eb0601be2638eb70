package restore

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// takeOverWhatIsRestored makes a plan that only ends the interrupted restore r print its undo, and back up its result, as
// the interrupted run would have done.
func (p *Planner) takeOverWhatIsRestored(r *cluster.PendingRestore) {
	restored := lists.Filter(r.Sources, func(source string) bool { return p.places.HostRecordedSourceAsRestored(r.ID, source) })
	awaitingBackup := p.Cluster.Sources.RestoredPartsAwaitingBackup(p.In.Now)
	rollback := rollbackAwaitingBackup(r, awaitingBackup)
	if len(restored) == 0 && rollback == nil {
		return
	}
	if p.Plan.Finishes == nil {
		p.Plan.Finishes = &document.InterruptedRestore{}
	}
	if rollback != nil {
		p.Plan.Finishes.Rollback = rollback
	}
	p.offerStoredUndo(r, restored)
	// Such a restore is recorded already. Its services may have run since, and a schedule may have backed them up.
	if needsNoBackup := r.Ending && len(awaitingBackup) == 0; needsNoBackup || len(restored) == 0 {
		return
	}
	steps, areKnown := p.stepsDoneEarlier(r, restored)
	p.Plan.Finishes.Steps = append(p.Plan.Finishes.Steps, steps...)
	if !areKnown {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Remedy: "Back up the restored state",
			Text: "No backup follows this restore, because its sources can't be looked up in backup " + r.Backup +
				". Until the next backup, a recovery may undo the restore.",
		}.AsTask(document.TaskRequired, "requeen apply -backup"))
	}
}

// rollbackAwaitingBackup returns the rollback that r has completed, or nil if there is none, or if it needs no backup.
func rollbackAwaitingBackup(r *cluster.PendingRestore, awaitingBackup []state.RevertedPart) *document.Rollback {
	var names []string
	for _, part := range awaitingBackup {
		if name, isApplication := strings.CutPrefix(part.ID, selection.ApplicationPrefix); isApplication && part.From == r.Backup {
			names = append(names, name)
		}
	}
	if r.Rollback == nil || !r.Ending || len(names) == 0 {
		return nil
	}
	return &document.Rollback{ID: r.Rollback.ID, Backup: r.Backup, Applications: lists.SortedUnique(names), Parts: r.Rollback.Parts}
}

// offerStoredUndo adds the undo that the interrupted run of r has stored, if there is one. It leaves out the sources that
// are not among the restored ones.
func (p *Planner) offerStoredUndo(r *cluster.PendingRestore, restored []string) {
	id := r.ID
	if r.Rollback != nil {
		id = r.Rollback.ID
	}
	b := state.NewestUndo(p.Cluster.Observed.Repositories, id)
	if b == nil {
		return
	}
	isUntouched := func(part string) bool { return slices.Contains(r.Sources, part) && !slices.Contains(restored, part) }
	parts := selection.OnlyAndExcludeFlags(slices.DeleteFunc(slices.Clone(b.Only), isUntouched), nil)
	switch {
	case b.IsUndoOfSwarm():
		parts = []string{}
	case len(parts) == 0:
		return
	}
	if p.Plan.Undo == nil {
		p.Plan.Undo = &document.Undo{ID: id, Parts: parts}
		return
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
		Text: "Restore " + r.ID + " has an undo of its own.", Remedy: "To undo it afterwards",
	}.AsTask(document.TaskOptional, cmdline.ApplyRestore(b.ID).WithStoredParts(parts).String()))
}

// stepsDoneEarlier returns the steps by which r has restored some sources, and reports whether its backups show them.
func (p *Planner) stepsDoneEarlier(r *cluster.PendingRestore, restored []string) (_ []document.Step, areKnown bool) {
	c, _ := p.finder.BackupByID(r.Backup)
	if c != nil {
		c, _ = p.withBackupsOfInterruptedRestore(c, r)
	}
	if c == nil {
		return nil, false
	}
	c, unfit := p.DerivedSources.withRenamedSources(c, restored)
	c, unread := p.DerivedSources.WithNamedSubpaths(c, restored)
	sources, refusal := p.places.ResolveSourcesIgnoringSpace(c, func(id string) bool { return slices.Contains(restored, id) })
	if unfit != nil || unread != nil || refusal != nil {
		return nil, false
	}
	return p.Data.StepsDoneEarlier(data.Restore{
		ID: r.ID, From: c, Sources: sources, ReplacesExistingData: r.Replace, Purpose: data.PurposeContinuation,
	}), true
}
