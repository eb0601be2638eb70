package workflow

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// WarnOfInterruptedRuns prints a warning for each interrupted run, for a command that does not finish them.
func WarnOfInterruptedRuns(ws *workspace.Workspace) error {
	runs, err := ws.InterruptedRuns()
	if err != nil {
		return err
	}
	for _, run := range runs {
		row, _ := diag.Lookup(diag.UnfinishedRun)
		remedy := row.Remedy
		switch {
		case isStageOfDeclaredMove(ws.Config(), run):
			continue
		case !run.HasBegunDestructiveWork():
			remedy = workspace.InterruptedRunRemedy
		case run.Plan.KeepsSwarm(run.Intended):
			remedy = "requeen apply may first restore the backup, regardless of this plan. " +
				"To keep the swarm instead, as long as it has its quorum: requeen abandon"
		}
		ws.ScreenOf(ws.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.UnfinishedRun,
			Summary: row.Title, Detail: "Its plan is " + run.PlanDigest + ", and its journal is in " + run.Dir + ".",
			Remedy: remedy}})
	}
	return nil
}

// isStageOfDeclaredMove reports whether a run is a stage of the declared move, whose state the plan itself describes.
func isStageOfDeclaredMove(cfg *schema.Config, run workspace.InterruptedRun) bool {
	return run.MoveStage() != "" && cfg.DeclaresMove()
}

// PreviewResume describes what Resume would do for a request. It also returns the plan as its text should show it: without
// the warnings of locks that a continued run takes over. JSON output has no preview.
func PreviewResume(
	ws *workspace.Workspace, planned planning.Result, request planning.Request,
) (*document.Plan, []view.InterruptedRun, error) {
	runs, err := ws.InterruptedRuns()
	if err != nil || ws.JSON {
		return planned.Plan, nil, err
	}
	options, shown, seen := execution.Options{Request: request}, *planned.Plan, planned.Basis.Known.Latest
	var previews []view.InterruptedRun
	for _, run := range runs {
		if run.Running || run.PlanReadErr != nil || isStageOfDeclaredMove(ws.Config(), run) {
			continue
		}
		swarmStillRuns := func() (bool, error) { return seen != nil && run.Plan.Stands(seen), nil }
		fate, err := options.RequestForResumeComparison().Fate(run.ForResumeComparison(), swarmStillRuns)
		if err != nil {
			return nil, nil, err
		}
		isUnwanted := options.RequestForResumeComparison().LeavesOut(run.ForResumeComparison()) ||
			isInterruptedDumpRestoreUnwanted(ws.Config(), options, run) || isMaintenancePlannedAgain(request, run) ||
			haveRebootsEndedElsewhere(run, func() *state.State { return seen })
		continues := fate == asked.GoesOn && !isUnwanted
		previews = append(previews, view.InterruptedRun{Plan: run.Plan, Continues: continues,
			NeedsApproval: !run.HasBegunDestructiveWork() && len(document.CodesNeedingApproval(run.Plan)) > 0})
		if continues && seen != nil && ownsAllLocks(run, seen) {
			shown.Hazards = lists.Filter(shown.Hazards, func(h document.Hazard) bool { return h.Code != diag.LockHeld })
		}
	}
	return &shown, previews, nil
}

// ownsAllLocks reports whether every observed lock belongs to an interrupted run.
func ownsAllLocks(run workspace.InterruptedRun, st *state.State) bool {
	locks := lists.Map(st.Repositories, func(r state.Repository) *state.Lock { return r.Lock })
	if st.Swarm != nil {
		locks = append(locks, st.Swarm.Lock)
	}
	return !slices.ContainsFunc(locks, func(l *state.Lock) bool { return l != nil && l.Run != run.PlanDigest })
}
