package operation

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// ApplyFile runs the steps of a plan file, if its approval still covers their effects. The file replaces the stages that
// observe, plan and approve. known is the result of ValidateApprovals. The caller prints the summary after the error.
func (c *Commands) ApplyFile(
	ctx context.Context, opts ApplyOptions, known observation.Knowledge, file string,
) (summary.Summary, error) {
	progress := opts.newProgress(known)
	job, err := c.loadApprovedPlanFile(opts, file)
	if err == nil {
		progress.Approvals.PlanFileDigest, progress.Approvals.EarlierReviewedEffects = job.Digest, opts.EarlierReviewedEffects
		progress, err = c.executeOrResumePlanFile(ctx, job, progress)
	}
	return c.checkAndReport(ctx, opts, progress, err)
}

// CheckApplicationsForPlanFile runs none of the steps of a plan file, and checks the applications as the end of its apply would.
func (c *Commands) CheckApplicationsForPlanFile(ctx context.Context, file string) (summary.Summary, error) {
	p, _, err := planning.ReadPlan(file)
	if err != nil {
		return summary.Summary{}, err
	}
	if err := c.ws.Open(); err != nil {
		return summary.Summary{}, err
	}
	p.Steps = nil
	report, err := c.checkAndReport(ctx, ApplyOptions{}, execution.Progress{Plan: p}, nil)
	report.ApplyResult = nil // nothing was applied
	return report, err
}

// loadApprovedPlanFile reads a plan file and opens the workspace. It returns the plan if that matches the
// configuration, and the flags approve it.
func (c *Commands) loadApprovedPlanFile(opts ApplyOptions, file string) (job execution.Job, err error) {
	if opts.CreateSwarm {
		return job, diag.Diagnostic{Severity: diag.Error, Summary: "-create can't be used with a plan file",
			Detail: "A plan that was made with -create creates the swarm without the flag.", Remedy: "remove -create"}
	}
	if opts.HasAnyFlag() || c.ws.AutoApprove {
		return job, diag.Diagnostic{Severity: diag.Error,
			Summary: "-backup, -reboot, -restore, -target and -auto-approve can't be used with a plan file",
			Detail:  "apply runs a plan file exactly as it was reviewed, without asking.",
			Remedy:  "remove those flags, or the file"}
	}
	job = execution.Job{Options: opts.runOptions(), Origin: execution.FromPlanFile}
	if job.Plan, job.Digest, err = planning.ReadPlan(file); err != nil {
		return job, err
	}
	if job.Bytes, err = os.ReadFile(file); err != nil {
		return job, err
	}
	if err := c.ws.Open(); err != nil {
		return job, err
	}
	if err := planning.CheckSameConfig(c.ws.Config(), job.Plan); err != nil {
		return job, err
	}
	c.ws.ArgsForAsOfSuggestion = nil // -as-of can't be added to a plan file, so it must not be suggested
	if c.ws.AsOf != "" && c.ws.AsOf != job.Plan.AsOf {
		return job, workspace.InvalidAsOfError("The plan was not made with this -as-of",
			"remove -as-of, since a plan file has its own value. Or plan again with this -as-of")
	}
	if job.Plan.Move != nil && job.Plan.Move.Stage != "" {
		return job, diag.Diagnostic{Severity: diag.Error,
			Summary: "This plan is part of a move, and can't be run separately",
			Remedy:  "requeen apply -cut-over"}
	}
	return job, job.CheckApproval()
}

// executeOrResumePlanFile runs the plan of a file, or continues its interrupted run.
func (c *Commands) executeOrResumePlanFile(
	ctx context.Context, job execution.Job, progress execution.Progress,
) (execution.Progress, error) {
	p := job.Plan
	isApplied, known, err := c.runner.Executor.CheckPlanFileAgainstRecord(ctx, progress.PriorForNextRun(), job)
	progress.Known = known
	switch {
	case err != nil:
		return progress, err
	case isApplied:
		p.GivenUp = nil // its approval gives up nothing that has happened since
		progress.Plan = p
		c.printAlreadyApplied(job)
		return progress, nil
	case len(p.Steps) == 0:
		c.printPlanFileWithoutSteps(job)
		return c.execute(ctx, job, progress, c.runner.NewLockWaiter())
	}
	interrupted, err := c.ws.FindInterruptedRun(job.Digest)
	if err != nil {
		return progress, err
	}
	progress, err = c.execute(ctx, job, progress, c.runner.NewLockWaiter())
	if refusal, isStale := errors.AsType[*apply.StaleError](err); isStale && interrupted != nil {
		return c.closeStaleRunAndReplan(ctx, job, progress, *interrupted, refusal)
	}
	return progress, err
}

// closeStaleRunAndReplan closes the interrupted run of a stale plan file. It then runs a new plan of the same request, if the
// file's approval covers that, and otherwise returns the refusal.
func (c *Commands) closeStaleRunAndReplan(
	ctx context.Context, file execution.Job, progress execution.Progress, run workspace.InterruptedRun,
	refusal *apply.StaleError,
) (execution.Progress, error) {
	var closed *workspace.InterruptedRun
	err := c.runner.NewLockWaiter().RetryWhileLocked(ctx, func() (err error) {
		closed, progress, err = c.runner.CloseRunWithStalePlan(ctx, progress, run, file.Options, refusal)
		return err
	})
	if err != nil {
		return progress, err
	}
	if closed == nil {
		return progress, refusal
	}
	request := planning.RemainingRequest(run)
	request.IsQuiet = c.ws.JSON
	if request.Restore != "" {
		defer c.ws.SwitchRepositoriesToPlansAsOf(file.Plan)()
	}
	p, progress, err := c.runner.Plan(ctx, progress, request)
	if err != nil {
		return progress, err
	}
	if !approval.StaleRunApprovalCoversPlan(c.ws, *closed, p, file.Approval.Digest) {
		return progress, refusal
	}
	job := execution.Job{Options: file.Options}
	job.Approval.Digest, job.Approval.Typed = "", true
	if job.EncodedPlan, err = c.encodeAndPrintPlan(p, progress); err != nil {
		return progress, err
	}
	if len(p.Steps) == 0 {
		return c.executeWithoutSteps(ctx, p, progress), nil
	}
	return c.execute(ctx, job, progress, c.runner.NewLockWaiter())
}

// printAlreadyApplied prints the empty run of a plan that another machine has applied.
func (c *Commands) printAlreadyApplied(job execution.Job) {
	sink, now := execution.NewSink(c.ws, job.Plan), c.ws.Now().UTC()
	sink.Event(ports.Event{Type: ports.RunStarted, At: now, Digest: job.Digest, Text: job.Plan.Summary})
	sink.Event(ports.Event{Type: ports.RunDone, At: now, Digest: job.Digest,
		Text: "the plan was already applied, so there was nothing to do"})
}

// printPlanFileWithoutSteps prints that a plan file has nothing to run, and the goals that it does not reach.
func (c *Commands) printPlanFileWithoutSteps(job execution.Job) {
	p := job.Plan
	if !c.ws.JSON {
		c.ws.Screen(c.ws.Out).Nothing(p)
		return
	}
	sink, now := execution.NewSink(c.ws, p), c.ws.Now().UTC()
	sink.Event(ports.Event{Type: ports.RunStarted, At: now, Digest: job.Digest, Text: p.Summary})
	for _, u := range p.Unmet {
		problem := cluster.UnmetError(u)
		text := strings.TrimSpace("not reached by this plan: " + u.Code + " " + problem.Summary + ". " + problem.Detail)
		sink.Event(ports.Event{Type: ports.Note, At: now, Node: u.Node, Text: text, Remedy: u.Remedy})
	}
	end := ports.Event{Type: ports.RunDone, At: now, Digest: job.Digest,
		Text: "the plan has no steps, so there was nothing to do"}
	if len(p.Unmet) > 0 {
		end = ports.Event{Type: ports.RunFailed, At: now, Digest: job.Digest,
			Error:  "something is due, but the plan has no step for it",
			Remedy: "Follow the remedies in the notes above, then run requeen plan again."}
	}
	sink.Event(end)
}
