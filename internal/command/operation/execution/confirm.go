package execution

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
)

// CheckPlanFileAgainstRecord checks a plan file against the state record, before anything is locked or backed up. It
// reports whether another machine has already applied the plan, and returns the updated Knowledge. A plan that has an
// interrupted run is checked later, under the run's locks.
func (e *Executor) CheckPlanFileAgainstRecord(
	ctx context.Context, prior PriorProgress, job Job,
) (isApplied bool, known observation.Knowledge, err error) {
	p := job.Plan
	interrupted, err := e.ws.FindInterruptedRun(job.Digest)
	hadNoSwarm := len(p.Fingerprint.Managers) == 0 && !p.Move.IsCutOver()
	if err != nil || interrupted != nil || hadNoSwarm {
		return false, prior.Known, err
	}
	seen, err := ObserveOnlyForStateRecord(ctx, e.ws)
	if err != nil || seen.Swarm == nil || seen.Swarm.Move.IsOpen() {
		return false, prior.Known, err
	}
	if p.Move.IsCutOver() { // it takes a lock of its own, under which its stages are planned
		c := &savedPlanConfirmation{activeRun: e.newActiveRun(prior, job)}
		err := c.checkApprovalCoversNewPlan(ctx, seen, false)
		return false, c.tracker.Knowledge, err
	}
	applied := seen.Swarm.Record.Applied
	isFinished := applied.Plan == job.Digest && applied.IsFinished
	isApplied = isFinished && !journal.HasFinished(e.ws.JournalRoot(), p.Cluster, job.Digest)
	return isApplied, prior.Known, recording.CheckNotSuperseded(p, seen, false)
}

// ObserveOnlyForStateRecord observes the cluster only to read its state record. It uses a derived workspace, so that it neither
// follows a finished move nor affects the command's later observations.
func ObserveOnlyForStateRecord(ctx context.Context, ws *workspace.Workspace) (*state.State, error) {
	return observation.NewObserver(ws.WithConfig(ws.Config())).Observe(ctx, observe.Options{})
}

// savedPlanConfirmation keeps the run of a plan from a file or a journal within its approval.
type savedPlanConfirmation struct {
	*activeRun

	// isPending reports that a plan file needs a confirmation, and has not passed it.
	isPending bool
	// droppedStepIDs lists the IDs of the steps that a new plan no longer has.
	droppedStepIDs  []int
	mayBeSuperseded bool
}

// requireSavedPlanConfirmation makes a run confirm its plan under the locks, unless the plan was just made.
func (a *activeRun) requireSavedPlanConfirmation(request *apply.Request) *savedPlanConfirmation {
	c, p := &savedPlanConfirmation{activeRun: a}, a.job.Plan
	request.Omits = c.reasonToOmit
	switch {
	case len(p.Fingerprint.Managers) == 0:
	case a.job.Origin == FromPlanFile:
		c.isPending = true
		request.Confirm = func(ctx context.Context, seen *state.State, isResumed bool) error {
			err := c.confirmPlanFileAndRecordStart(ctx, seen, isResumed)
			c.isPending = err != nil
			return err
		}
	case isMoveStage(p): // it was planned with the configuration of only one cluster
	case a.job.Origin == FromJournal && !review.HasOnlyScheduledBackupSteps(p):
		request.Confirm = c.confirmInterrupted
	}
	return c
}

// isRecordedAsLastApplied reports whether the state record names the plan as the last applied one. Only plan files are recorded.
func (c *savedPlanConfirmation) isRecordedAsLastApplied(seen *state.State) bool {
	return seen.Swarm != nil && seen.Swarm.Record.Applied.Plan == c.job.Digest
}

// confirmPlanFileAndRecordStart confirms a plan file, and records that it begins, so that another machine can continue it.
func (c *savedPlanConfirmation) confirmPlanFileAndRecordStart(ctx context.Context, seen *state.State, isResumed bool) error {
	p := c.job.Plan
	c.mayBeSuperseded = c.recorder.UnusableRecordMayHideLaterApply(p, seen)
	if err := c.checkApprovalCoversNewPlan(ctx, seen, isResumed); err != nil {
		return err
	}
	canRecord := seen.Swarm != nil && !c.mayBeSuperseded
	if isResumed || !canRecord || review.HasOnlyScheduledBackupSteps(p) {
		return nil
	}
	err := c.recorder.UpdateRecordOnce(ctx, seen, func(record *statemgr.Record) {
		c.recorder.MarkApplyBegunOrFinished(&record.Applied, p, false)
		record.Applied.DroppedSteps = c.droppedStepIDs
	})
	if err != nil && !interrupt.IsInterruptError(err) { // the check stage writes it again, or fails
		recording.WarnOfStateRecordError(c.ws, "The state record does not show that this plan has begun", err)
		return nil
	}
	return err
}

// confirmInterrupted confirms the plan of an interrupted run. It compares that with a new plan only if it came from a file
// of the same configuration.
func (c *savedPlanConfirmation) confirmInterrupted(ctx context.Context, seen *state.State, isResumed bool) error {
	if c.isRecordedAsLastApplied(seen) && planning.CheckSameConfig(c.ws.Config(), c.job.Plan) == nil {
		return c.checkApprovalCoversNewPlan(ctx, seen, isResumed)
	}
	return recording.CheckNotSuperseded(c.job.Plan, seen, isResumed)
}

// checkApprovalCoversNewPlan plans the same request again, and refuses the saved plan unless its approval covers the new one.
// Nothing can be deployed to a swarm that does not answer, so there the guards on hosts and raft logs decide. They also
// decide for the files of earlier releases, which have no request.
func (c *savedPlanConfirmation) checkApprovalCoversNewPlan(ctx context.Context, seen *state.State, isResumed bool) error {
	saved := c.job.Plan
	if err := recording.CheckNotSuperseded(saved, seen, isResumed); err != nil {
		return err
	}
	if seen.Swarm == nil || saved.Request == nil || review.HasOnlyScheduledBackupSteps(saved) {
		return nil
	}
	reviewed, basis := review.EffectsOf(saved), c.prior.Basis
	basis.Known = c.tracker.Knowledge
	current, known, err := c.planner.ReplanWithSavedRequest(ctx, basis, saved, reviewed)
	c.tracker.Knowledge = known
	if err != nil {
		return err
	}
	hasBegun := isResumed || c.isRecordedAsLastApplied(seen)
	now := review.EffectsOf(current)
	now.Interruptions = review.InterruptionsOfFollowUpBackups(saved, current)
	if mayHaveActed := isResumed || hasBegun && !now.IncludesChangesOf(reviewed); mayHaveActed {
		now = review.EffectsOfResumedPlan(reviewed, now)
	}
	if differences := review.DescribeUnapprovedEffects(reviewed, now); len(differences) > 0 {
		differences = append(review.DescribeNewUnmetGoals(reviewed, current), differences...)
		return &apply.StaleError{Begun: isResumed, Changes: lists.Map(differences, func(text string) stale.Change {
			return stale.Change{Kind: stale.EffectsChanged, Text: text, Remedy: diag.Remedy(diag.PlanStale)}
		})}
	}
	c.droppedStepIDs = review.ObsoleteStepIDs(saved, current)
	if hasBegun { // a new plan may also lack a step that is half done
		c.droppedStepIDs = lists.Filter(c.droppedStepIDs, func(id int) bool {
			return c.isRecordedAsLastApplied(seen) && slices.Contains(seen.Swarm.Record.Applied.DroppedSteps, id)
		})
		return nil
	}
	if saved.Fingerprint.Placed != nil && current.Fingerprint.Placed != nil {
		saved.Fingerprint.Placed = current.Fingerprint.Placed // the guard of a node's first step compares with this
	}
	return nil
}

// reasonToOmit returns why a step must not run, or "". It implements apply.Request.Omits.
func (c *savedPlanConfirmation) reasonToOmit(step document.Step) string {
	switch reviewed := c.prior.Approvals.EarlierReviewedEffects; {
	case slices.Contains(c.droppedStepIDs, step.ID):
		return "a new plan no longer has this step"
	case reviewed != nil && !reviewed.CoversAllDeletionsOf(step):
		return "the approved plan did not delete these backups, so they stay until the next prune"
	case c.mayBeSuperseded && (step.Schedules() || step.Prune != nil): // other changes refuse to start without the record
		return "the state record can't be read, so a later apply may have superseded this plan"
	}
	return ""
}
