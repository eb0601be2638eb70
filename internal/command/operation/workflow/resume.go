package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Resumed is the result of the stage that finishes interrupted runs.
type Resumed struct {
	execution.Progress
	// IsRequestedRestoreDone reports that an interrupted run was the very restore that the command asks for, and is finished now.
	IsRequestedRestoreDone bool
	// BlocksJustBackedUp lists the backup blocks that the command asks for, and that a finished run has just backed up.
	BlocksJustBackedUp []string
	// Boots holds the boots that a finished run has ended.
	Boots map[string]string
	// RunClosedAsStale is an interrupted run that was closed as stale, and whose approval may cover the command's next
	// plan. It is nil if there is none.
	RunClosedAsStale *workspace.InterruptedRun
}

// RemainingRequest returns a request without what the finished runs have already done.
func (r Resumed) RemainingRequest(request planning.Request) planning.Request {
	if r.IsRequestedRestoreDone {
		request = request.WithoutRestore()
		request.FollowsRestore = true
	}
	request.BlocksJustBackedUp = slices.Concat(request.BlocksJustBackedUp, r.BlocksJustBackedUp)
	if r.Boots != nil {
		request.ReviewedBoots = r.Boots
	}
	return request
}

// FinishOrCloseInterruptedRuns finishes the cluster's interrupted runs on this machine. It closes those that can't be
// finished, or that the request no longer wants. earlier holds the progress so far, or the result of an attempt that
// another run has blocked.
func (r *Runner) FinishOrCloseInterruptedRuns(ctx context.Context, earlier Resumed, options execution.Options) (Resumed, error) {
	s := &resumption{Runner: r, options: options, result: earlier}
	err := s.resumeAll(ctx)
	return s.result, err
}

// ResumeRunsNeedingNoApproval finishes the interrupted runs that need no approval. Their backups don't count as the
// command's own.
func (r *Runner) ResumeRunsNeedingNoApproval(ctx context.Context, progress execution.Progress) (execution.Progress, error) {
	resumed, err := r.FinishOrCloseInterruptedRuns(ctx, Resumed{Progress: progress}, execution.Options{IsBackupRun: true})
	if err != nil {
		return resumed.Progress, err
	}
	return resumed.WithEarlierBackupsNotCounted(), nil
}

// UndoOrCloseInterruptedRun undoes an interrupted run. If the run has gone too far for that, its journal is closed
// instead, and the next plan continues from what the hosts show.
func (r *Runner) UndoOrCloseInterruptedRun(
	ctx context.Context, progress execution.Progress, job execution.Job,
) (execution.Progress, error) {
	run := r.Executor.UndoInterruptedRun(ctx, progress.PriorForNextRun(), job)
	if errors.As(run.Err, new(*apply.NotGivenUpError)) {
		progress = progress.WithRun(run)
		run = r.Executor.CloseInterruptedRun(ctx, progress.PriorForNextRun(), job)
	}
	return progress.WithRun(run), run.Err
}

// CloseRunWithStalePlan ends an interrupted run whose plan was refused as stale. It also returns the run if its
// approval may cover a new plan, and otherwise nil. The approval of a destructive plan lapses if the run has not begun
// to replace anything.
func (r *Runner) CloseRunWithStalePlan(
	ctx context.Context, progress execution.Progress, run workspace.InterruptedRun, options execution.Options,
	refusal *apply.StaleError,
) (_ *workspace.InterruptedRun, _ execution.Progress, err error) {
	if !refusal.Closed {
		if progress, err = r.UndoOrCloseInterruptedRun(ctx, progress, execution.ResumeJob(run, options)); err != nil {
			return nil, progress, err
		}
	}
	r.Workspace.PrintfWrappedUnlessJSON("  The run can't continue: %s\n",
		strings.TrimSpace(describeChanges(refusal.Changes)+" "+refusal.Back))
	seen := progress.Known.Latest
	hasLapsed := !run.HasBegunDestructiveWork() && len(document.CodesNeedingApproval(run.Plan)) > 0
	switch {
	case hasLapsed, run.Plan.Move != nil, seen == nil:
		return nil, progress, nil
	case recording.CheckNotSuperseded(run.Plan, seen, true) != nil:
		return nil, progress, nil
	case r.Recorder(progress.Approvals).UnusableRecordMayHideLaterApply(run.Plan, seen):
		return nil, progress, nil
	}
	return &run, progress, nil
}

func describeChanges(changes []stale.Change) string {
	return strings.Join(lists.Map(changes, func(c stale.Change) string { return words.Sentence(c.Text) }), " ")
}

// resumption builds the result of one call to Resume.
type resumption struct {
	*Runner
	options execution.Options
	result  Resumed
}

func (s *resumption) resumeAll(ctx context.Context) error {
	runs, err := s.Workspace.InterruptedRuns()
	if err != nil || len(runs) == 0 {
		return err
	}
	if err := s.refuseUnmatchedExcludes(ctx); err != nil {
		return err
	}
	for _, run := range runs {
		if err := s.resumeOne(ctx, run); err != nil {
			return err
		}
	}
	return nil
}

// refuseUnmatchedExcludes refuses an -exclude that matches nothing, before an interrupted run restores what was meant by it.
func (s *resumption) refuseUnmatchedExcludes(ctx context.Context) error {
	request := s.options.Request
	if len(request.Exclude) == 0 {
		return nil
	}
	request.IsQuiet = true
	p, progress, err := s.Plan(ctx, s.result.Progress, request)
	s.result.Progress = progress
	if err != nil {
		return err
	}
	if u := lists.FindPointer(p.Unmet, func(u *cluster.Unmet) bool { return u.Code == diag.NameUnmatched }); u != nil {
		return diag.Diagnostic{Severity: diag.Error, Code: u.Code, Summary: "The interrupted run does not continue",
			Detail: u.Reason, Remedy: u.Remedy}
	}
	return nil
}

func (s *resumption) resumeOne(ctx context.Context, run workspace.InterruptedRun) error {
	if err := cmp.Or(s.Interrupts.Err(), run.PlanReadErr); err != nil {
		return err
	}
	if isOpen, err := run.IsOpen(); err != nil || !isOpen { // finishing the previous run may have closed it
		return err
	}
	if isHandled, err := s.closeOrSkipMoveStage(ctx, run); isHandled {
		return err
	}
	switch ws := s.Workspace; {
	case s.options.RequestForResumeComparison().LeavesOut(run.ForResumeComparison()):
		ws.PrintfWrappedUnlessJSON(
			"The interrupted run does not continue, because -exclude leaves out what it restores: %s\n",
			run.Plan.Summary)
		return s.close(ctx, run)
	case run.Plan.Maintains() && s.options.IsBackupRun:
		return nil
	case haveRebootsEndedElsewhere(run, func() *state.State { return s.observeOrNil(ctx) }):
		ws.PrintfWrappedUnlessJSON("The interrupted run does not continue, because another run has ended it: %s\n",
			run.Plan.Summary)
		return s.close(ctx, run)
	case isMaintenancePlannedAgain(s.options.Request, run):
		ws.PrintfWrappedUnlessJSON("A new plan takes over from the interrupted run: %s\n", run.Plan.Summary)
		s.result.Boots = run.Plan.Boots()
		return s.close(ctx, run)
	case ws.Config().IsCopy() && !run.Running && run.Plan.ConfigSHA256 != ws.Config().SHA256:
		// The run may lack a script, or have data in place that an earlier one has masked.
		ws.PrintfWrappedUnlessJSON("The interrupted run does not continue, because the configuration has changed: %s\n",
			run.Plan.Summary)
		return s.close(ctx, run)
	case isInterruptedDumpRestoreUnwanted(ws.Config(), s.options, run):
		ws.PrintfWrappedUnlessJSON(
			"The interrupted run does not continue, because its database block or your request has changed: %s\n",
			run.Plan.Summary)
		return s.close(ctx, run)
	}
	if continues, err := s.decideWhetherRunContinues(ctx, run); err != nil || !continues {
		return err
	}
	return s.finishOrCloseRun(ctx, run)
}

// closeOrSkipMoveStage deals with the interrupted stage of a move, and reports false if the run is to be resumed like any other.
// A stage that only prepares the move is closed. The others are left to the cut-over for as long as a move is declared.
func (s *resumption) closeOrSkipMoveStage(ctx context.Context, run workspace.InterruptedRun) (isHandled bool, err error) {
	cfg := s.Workspace.ConfigAsLoaded()
	switch stage := run.MoveStage(); {
	case stage == "":
		return false, nil
	case run.Running:
		return true, nil
	case stage == document.StageAhead:
		cfg = cfg.DuringMove()
	case stage != document.StageBackup && stage != document.StageLast:
		return cfg.DeclaresMove(), nil
	}
	prior := execution.PriorProgress{Basis: planning.Basis{Approvals: s.result.Approvals}}
	executor := NewRunner(s.Workspace.WithConfig(cfg)).Executor
	closing := executor.CloseInterruptedRun(ctx, prior, execution.ResumeJob(run, execution.Options{}))
	s.result.Progress = s.result.WithMoveRun(closing)
	return true, closing.Err
}

// isInterruptedDumpRestoreUnwanted reports whether a run has stopped while restoring a dump, and is no longer wanted as
// it was planned. The state record keeps the database's clients waiting, and the next plan continues from there.
func isInterruptedDumpRestoreUnwanted(cfg *schema.Config, options execution.Options, run workspace.InterruptedRun) bool {
	if run.Running {
		return false
	}
	isOtherRequest := options.Request.Restore != "" && !options.RequestForResumeComparison().Same(run.ForResumeComparison())
	return slices.ContainsFunc(run.Plan.Steps, func(step document.Step) bool {
		isLastTried := slices.Index(run.Tried, step.ID) == max(len(run.Tried)-1, 0)
		if !isLastTried || step.DataRestore == nil || step.DataRestore.Dump == nil {
			return false
		}
		return isOtherRequest || !plan.DeclaresDump(cfg, step.DataRestore.Name, step.DataRestore.Dump)
	})
}

// decideWhetherRunContinues reports whether a run continues, and ends it if the command asks for another restore. A
// destructive run that has not begun to destroy anything is treated like a new plan: it must still be valid, and needs
// a new approval.
func (s *resumption) decideWhetherRunContinues(ctx context.Context, run workspace.InterruptedRun) (continues bool, err error) {
	ws := s.Workspace
	defer ws.SwitchRepositoriesToPlansAsOf(run.Plan)()
	fate, err := s.options.RequestForResumeComparison().Fate(run.ForResumeComparison(), func() (bool, error) {
		st, err := s.observe(ctx)
		return err == nil && run.Plan.Stands(st), err
	})
	switch {
	case err != nil:
		return false, err
	case fate == asked.Closed:
		ws.PrintfWrappedUnlessJSON("The interrupted restore will not be finished, because you requested another restore: %s\n",
			run.Plan.Summary)
		return false, s.close(ctx, run)
	case fate == asked.GivenUp:
		ws.PrintfWrappedUnlessJSON("requeen gives up the interrupted run, because you requested a restore: %s\n",
			run.Plan.Summary)
		return false, s.undoOrCloseRun(ctx, run)
	case run.HasBegunDestructiveWork(), run.Running, len(document.CodesNeedingApproval(run.Plan)) == 0:
		return true, nil
	}

	changes, check := s.Executor.FindChangesMakingPlanStale(ctx, s.result.PriorForNextRun(), execution.ResumeJob(run, s.options))
	s.result.Progress = s.result.WithRun(check)
	if check.Err != nil {
		return false, check.Err
	}
	if len(changes) > 0 {
		ws.PrintfWrappedUnlessJSON(
			"The interrupted run does not continue: %s\n  %s\n  It has replaced nothing, so requeen gives it up.\n",
			run.Plan.Summary, describeChanges(changes))
		s.noteRestoreFinishedElsewhere(ctx, run, ws.Now())
		return false, s.undoOrCloseRun(ctx, run)
	}
	return s.obtainNewApproval(run)
}

// obtainNewApproval reports whether the flags or the user approve an interrupted run once more.
func (s *resumption) obtainNewApproval(run workspace.InterruptedRun) (isApproved bool, err error) {
	ws, flags := s.Workspace, s.options.Approval
	missing := apply.Check(run.Plan, run.PlanDigest, flags)
	switch {
	case missing == nil:
		return true, nil
	case s.options.IsBackupRun:
		warning := approval.NeedsNewApprovalError(run, missing)
		warning.Severity = diag.Warning
		ws.ScreenOf(ws.Err).Diagnostics(diag.Diagnostics{warning})
		return false, nil
	case ws.AutoApprove, flags.Digest != "", ws.NoPromptReason() != "":
		return false, approval.NeedsNewApprovalError(run, missing)
	}
	ws.PrintfWrappedUnlessJSON("A run was interrupted before it replaced or destroyed anything. It needs your approval again. " +
		"To give it up: requeen abandon\n\n")
	if err := s.Planner.Print(planning.PlanOfInterruptedRun(run), s.result.Known.Latest); err != nil {
		return false, err
	}
	_, err = approval.Ask(ws, run.Plan, flags)
	return err == nil, err
}

// finishOrCloseRun runs the remaining steps of a run, or closes it if that turns out to be impossible.
func (s *resumption) finishOrCloseRun(ctx context.Context, run workspace.InterruptedRun) (err error) {
	if !run.Running { // otherwise it is not interrupted, which package apply reports
		s.Workspace.PrintfWrappedUnlessJSON("Finishing the interrupted run: %s\n", run.Plan.Summary)
	}
	began := s.Workspace.Now()
	job := execution.ResumeJob(run, s.options)
	job.Approval.AtWork = run.Running
	s.result.Plan = run.Plan
	s.result.Progress, err = s.Execute(ctx, s.result.Progress, job)

	refusal, isStale := errors.AsType[*apply.StaleError](err)
	switch {
	case err == nil:
		s.Workspace.PrintfWrappedUnlessJSON("\nThe interrupted run has finished.\n\n")
		s.noteFulfilledRequestParts(run, began)
		return nil
	case run.Running && errors.As(err, new(*apply.NotApprovedError)): // it was interrupted after its journal was read
		return s.resumeAll(ctx)
	case errors.As(err, new(*apply.LockNeededError)):
		return s.close(ctx, run)
	case !isStale:
		return err
	}
	closed, progress, err := s.CloseRunWithStalePlan(ctx, s.result.Progress, run, s.options, refusal)
	s.result.Progress = progress
	if err != nil {
		return err
	}
	s.result.Plan = nil // a later failure must not record the closed plan as applied
	s.result.RunClosedAsStale = cmp.Or(closed, s.result.RunClosedAsStale)
	s.noteRestoreFinishedElsewhere(ctx, run, began)
	return nil
}

// noteFulfilledRequestParts adds to the result which parts of the command's request a finished run has fulfilled.
func (s *resumption) noteFulfilledRequestParts(run workspace.InterruptedRun, began time.Time) {
	wish, result := s.options.RequestForResumeComparison(), &s.result
	result.HasFinishedInterruptedRun = true
	if boots := run.Plan.Boots(); boots != nil {
		result.Boots = boots
	}
	result.HasFinishedInterruptedRecovery = result.HasFinishedInterruptedRecovery || run.Plan.Recovery != nil
	result.IsRequestedRestoreDone = result.IsRequestedRestoreDone || wish.RestoredBy(run.ForResumeComparison(), began)
	result.BlocksJustBackedUp = slices.Concat(result.BlocksJustBackedUp,
		wish.BackedUpBy(run.ForResumeComparison(), result.BackupsOfLastPlanRun().Made, began))
}

// noteRestoreFinishedElsewhere keeps the command from repeating a restore that another machine has finished in place of run.
func (s *resumption) noteRestoreFinishedElsewhere(ctx context.Context, run workspace.InterruptedRun, now time.Time) {
	if s.options.Request.Restore == "" {
		return
	}
	if st, err := s.observe(ctx); err == nil &&
		s.options.RequestForResumeComparison().FinishedElsewhere(run.ForResumeComparison(), st, now) {
		s.Workspace.PrintfWrappedUnlessJSON("  This restore is already finished.\n")
		s.result.IsRequestedRestoreDone = true
	}
}

func (s *resumption) observe(ctx context.Context) (_ *state.State, err error) {
	s.result.Progress, err = s.Observe(ctx, s.result.Progress, observe.Options{})
	return s.result.Known.Latest, err
}

// observeOrNil returns nil if the observation fails. The run's own observation then reports the cause.
func (s *resumption) observeOrNil(ctx context.Context) *state.State {
	st, err := s.observe(ctx)
	if err != nil {
		return nil
	}
	return st
}

func (s *resumption) close(ctx context.Context, run workspace.InterruptedRun) error {
	closing := s.Executor.CloseInterruptedRun(ctx, s.result.PriorForNextRun(), execution.ResumeJob(run, s.options))
	s.result.Progress = s.result.WithRun(closing)
	return closing.Err
}

func (s *resumption) undoOrCloseRun(ctx context.Context, run workspace.InterruptedRun) (err error) {
	s.result.Progress, err = s.UndoOrCloseInterruptedRun(ctx, s.result.Progress, execution.ResumeJob(run, s.options))
	return err
}
