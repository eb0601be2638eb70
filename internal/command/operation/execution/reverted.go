package execution

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recordRestoredSources records the sources that some steps have restored. It implements apply.Request.RecordRestored. The
// recovery of a lost host repeats those restores that were complete.
func (a *activeRun) recordRestoredSources(ctx context.Context, seen *state.State, steps []document.Step) {
	done := *a.job.Plan
	done.Steps = steps
	parts := document.RevertedBy(&done, cluster.Join(a.ws.Config(), seen), a.ws.Now())
	for i, part := range parts {
		parts[i].IsComplete = slices.ContainsFunc(done.WithInterruptedRestore().Steps, func(step document.Step) bool {
			d := step.DataRestore
			replacesAllFiles := d.Inside == nil && (d.Replace || d.Gone)
			return d.Kind+"."+d.Name == part.ID && replacesAllFiles
		})
	}
	a.noteRestores(ctx, seen, &done, parts)
	if len(parts) > 0 {
		_ = a.recordPendingChecks(ctx, seen, state.Owed{Reverted: parts}) // the check stage tries again
	}
}

// RecordRestoresRecoveryWouldUndo records in the swarm which of a run's restores a recovery would undo, until a backup
// follows them. It judges by the backups in run.Known, since a schedule may have added one after planning. It returns
// the amended run.
func (e *Executor) RecordRestoresRecoveryWouldUndo(ctx context.Context, run Run) Run {
	p, a := run.Plan, run.active
	restores := p.Rollback != nil || slices.ContainsFunc(p.Steps, document.Step.RestoresData)
	if !restores || run.Known.Swarm() == nil || !e.ws.Config().Capabilities().StoresBackups { // No recovery uses a copy's data.
		return run
	}
	isNotBackedUp := func(part state.RevertedPart) bool {
		return !slices.ContainsFunc(run.Backups, func(b state.Backup) bool {
			return b.Holds(part.ID) && b.TakenAt.After(p.PlannedAt)
		})
	}
	done := *p
	if run.LacksData {
		done.Steps = run.RestoredSteps
	} else {
		run.PartsRestoredFromLatest = p.CompletelyRestored()
	}
	parts := lists.Filter(document.RevertedBy(&done, cluster.Join(e.ws.Config(), run.Known.Latest), e.ws.Now()), isNotBackedUp)
	run.PartsRestoredFromOlderBackup = lists.Map(parts, func(part state.RevertedPart) string { return part.ID })
	if run.LacksData {
		done.Rollback = nil // No application is known to be rolled back completely.
	}
	a.noteRestores(ctx, run.Known.Latest, &done, parts)
	if len(parts) == 0 {
		return run
	}
	_ = a.recordPendingChecks(ctx, run.Known.Latest, state.Owed{Reverted: parts}) // the check stage tries again
	run.UnrecordedPendingChecks = a.unrecordedPendingChecks
	isUnforeseen := func(part state.RevertedPart) bool { return part.OutdatedAt.After(p.PlannedAt) }
	if len(p.FollowingBackups()) == 0 && slices.ContainsFunc(parts, isUnforeseen) {
		run.UserTasks = append(run.UserTasks,
			BackUpRestoredStateTask("Another backup was made after this plan, so a recovery would undo this restore."))
	}
	return run
}
