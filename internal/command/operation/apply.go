package operation

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/plan/document"
)

// ApplyOptions are the flags of apply.
type ApplyOptions struct {
	planning.Request
	// ApprovedPlanDigest approves all steps of the plan that has this digest, and no other plan.
	ApprovedPlanDigest string
	// ApprovedCodes holds the codes of the destructive steps and of the problems that are approved.
	ApprovedCodes []string
	// EarlierReviewedEffects is set if the reviewer has seen an earlier plan than the file. Only the backups that it
	// lists are deleted.
	EarlierReviewedEffects *review.Effects
}

// Apply makes a plan, asks for its approval and runs it. known is the result of ValidateApprovals. The caller prints the
// returned summary after the error.
func (c *Commands) Apply(ctx context.Context, opts ApplyOptions, known observation.Knowledge) (summary.Summary, error) {
	progress := opts.newProgress(known)
	if err := c.open(opts); err != nil {
		return c.checkAndReport(ctx, opts, progress, err)
	}
	for waiter := c.runner.NewLockWaiter(); ; {
		resumed, err := c.finishInterruptedRuns(ctx, opts, progress, waiter)
		opts.Request = resumed.remainingRequest
		if err != nil {
			return c.checkAndReport(ctx, opts, resumed.progress, err)
		}
		planned, err := c.observeAndPlan(ctx, opts, resumed.progress, waiter)
		if err != nil {
			return c.checkAndReport(ctx, opts, planned.progress, err)
		}
		approved, err := c.approve(opts, planned, resumed.runClosedAsStale)
		if err != nil {
			return c.checkAndReport(ctx, opts, planned.progress, err)
		}
		progress, err = c.execute(ctx, approved, planned.progress, waiter)
		if err == nil && c.hasCreatedEmptyCopy(opts, approved.Plan) {
			continue
		}
		if !waiter.ShouldReplanAfterWait(err) { // otherwise a run that was waited for has changed the cluster
			return c.checkAndReport(ctx, opts, progress, err)
		}
	}
}

// hasCreatedEmptyCopy reports whether a finished plan has made the swarm of a copy, and the command goes on with the plan
// of its applications. A digest approves only one plan.
func (c *Commands) hasCreatedEmptyCopy(opts ApplyOptions, finished *document.Plan) bool {
	return c.ws.Config().IsCopy() && finished.Creates() && opts.ApprovedPlanDigest == ""
}

// ValidateApprovals returns an error for a value of -approve that is unknown. Apply and ApplyFile take its result, so that
// they need not repeat its observation.
func (c *Commands) ValidateApprovals(ctx context.Context, codes []string) (observation.Knowledge, error) {
	return approval.Validate(ctx, c.ws, c.runner.Observer, codes)
}

// newProgress returns the progress of an apply that has done nothing yet.
func (opts ApplyOptions) newProgress(known observation.Knowledge) execution.Progress {
	return execution.Progress{Basis: planning.Basis{Known: known, Approvals: approval.FromCodes(opts.ApprovedCodes)}}
}

// runOptions returns the flags that concern the run of a plan.
func (opts ApplyOptions) runOptions() execution.Options {
	return execution.Options{
		Request: opts.Request, Approval: apply.Approval{Digest: opts.ApprovedPlanDigest, Codes: opts.ApprovedCodes},
	}
}

// open opens the workspace, and validates the flags against its configuration.
func (c *Commands) open(opts ApplyOptions) error {
	if opts.Backup {
		c.ws.StartPreparingBackupHelper()
	}
	if c.ws.JSON && !c.ws.AutoApprove {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -auto-approve or a plan file",
			Detail: "apply would have to ask a question in the middle of the JSON lines.",
			Remedy: "add -auto-approve, or use a plan file: requeen plan -out FILE, then requeen apply FILE"}
	}
	if err := c.ws.Open(); err != nil {
		return err
	}
	return opts.ValidateNamesAndNormalizeTargets(c.ws.Config())
}

// resumeResult is the result of finishInterruptedRuns. It is valid even together with an error.
type resumeResult struct {
	progress execution.Progress
	// remainingRequest is what is left of the command's request.
	remainingRequest planning.Request
	// runClosedAsStale is an interrupted run that was closed as stale, and whose approval may cover the next plan. It may be nil.
	runClosedAsStale *workspace.InterruptedRun
}

// finishInterruptedRuns finishes or closes this machine's interrupted runs. If it closes one as stale, and the command has
// no request of its own, it also applies what is left of that run's request.
func (c *Commands) finishInterruptedRuns(
	ctx context.Context, opts ApplyOptions, progress execution.Progress, waiter *locking.Waiter,
) (resumeResult, error) {
	resumed := workflow.Resumed{Progress: progress}
	err := waiter.RetryWhileLocked(ctx, func() (err error) {
		resumed, err = c.runner.FinishOrCloseInterruptedRuns(ctx, resumed, opts.runOptions())
		return err
	})
	if err != nil {
		return resumeResult{progress: resumed.Progress, remainingRequest: opts.Request}, err
	}
	result := resumeResult{
		progress:         resumed.Progress,
		remainingRequest: resumed.RemainingRequest(opts.Request),
		runClosedAsStale: resumed.RunClosedAsStale,
	}
	if result.runClosedAsStale == nil || result.remainingRequest.HasAnyFlag() {
		return result, nil
	}
	if review.HasOnlyScheduledBackupSteps(result.runClosedAsStale.Plan) { // the command's own plan makes the backups that are due
		return result, nil
	}
	return c.applyRemainderOfStaleRun(ctx, opts, result, waiter)
}

// applyRemainderOfStaleRun plans, approves and runs what is left of the request of resumed.runClosedAsStale.
func (c *Commands) applyRemainderOfStaleRun(
	ctx context.Context, opts ApplyOptions, resumed resumeResult, waiter *locking.Waiter,
) (resumeResult, error) {
	opts.Request = planning.RemainingRequest(*resumed.runClosedAsStale)
	if !opts.HasAnyFlag() {
		return resumed, nil
	}
	if opts.Restore != "" {
		defer c.ws.SwitchRepositoriesToPlansAsOf(resumed.runClosedAsStale.Plan)()
	}
	planned, err := c.observeAndPlan(ctx, opts, resumed.progress, waiter)
	resumed.progress = planned.progress
	if err != nil {
		return resumed, err
	}
	approved, err := c.approve(opts, planned, resumed.runClosedAsStale)
	if err != nil {
		return resumed, err
	}
	if len(approved.Plan.Steps) > 0 {
		resumed.runClosedAsStale = nil // its approval serves for one plan only
	}
	if resumed.progress, err = c.execute(ctx, approved, planned.progress, waiter); err != nil {
		return resumed, err
	}
	if slices.ContainsFunc(approved.Plan.OpenGoals(), func(u cluster.Unmet) bool { return u.Fails || opts.Restore != "" }) {
		return resumed, unreachedGoalsError(approved.Plan) // the command's own plan would hide those goals
	}
	return resumed, nil
}

// planResult is the result of observeAndPlan. Its progress is valid even together with an error.
type planResult struct {
	planning.EncodedPlan
	progress execution.Progress
}

// observeAndPlan makes a plan once no other run is active, and prints it.
func (c *Commands) observeAndPlan(
	ctx context.Context, opts ApplyOptions, progress execution.Progress, waiter *locking.Waiter,
) (planResult, error) {
	opts.IsQuiet = c.ws.JSON
	p, progress, err := c.runner.PlanAfterOtherRunsEnd(ctx, progress, opts.Request, waiter)
	if err != nil {
		return planResult{progress: progress}, err
	}
	encoded, err := c.encodeAndPrintPlan(p, progress)
	return planResult{encoded, progress}, err
}

func (c *Commands) encodeAndPrintPlan(p *document.Plan, progress execution.Progress) (planning.EncodedPlan, error) {
	encoded, err := planning.Encode(p)
	if err != nil {
		return encoded, err
	}
	return encoded, c.runner.Planner.Print(encoded, progress.Known.Latest)
}

// approve returns a plan with its approval. It asks the user, unless the plan has no steps, or is covered by the flags or by
// the approval of closed, an interrupted run that may be nil.
func (c *Commands) approve(opts ApplyOptions, planned planResult, closed *workspace.InterruptedRun) (execution.Job, error) {
	job := execution.Job{EncodedPlan: planned.EncodedPlan, Options: opts.runOptions()}
	if len(job.Plan.Steps) == 0 {
		return job, nil
	}
	if !c.ws.JSON {
		for _, f := range planned.progress.Approvals.AcceptedSuspectCopies(c.observedOutcome(planned.progress)) {
			c.ws.PrintfWrappedUnlessJSON("Accepted (%s): %s.\n", f.Code, f.Reason())
		}
	}
	if closed != nil && approval.StaleRunApprovalCoversPlan(c.ws, *closed, job.Plan, opts.ApprovedPlanDigest) {
		job.Approval.Digest, job.Approval.Typed = "", true
		return job, nil
	}
	ask := approval.Ask
	if planned.progress.HasFinishedInterruptedRun {
		ask = approval.AskAfterRun
	}
	var err error
	job.Approval, err = ask(c.ws, job.Plan, job.Approval)
	return job, err
}

// observedOutcome returns the input of a verdict on the latest observation alone.
func (c *Commands) observedOutcome(progress execution.Progress) assessment.VerdictInput {
	return c.runner.Assessor.VerdictInput(progress.Known, progress.DataIDsWithAbandonedCopies(), assessment.NewBackups{})
}
