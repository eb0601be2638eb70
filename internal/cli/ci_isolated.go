package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/command/ci"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/schema"
)

// Observe observes the cluster with the configuration in the working directory, for the plans of pull requests. The
// observation is nil if that fails.
func (c *ciCluster) Observe(ctx context.Context) (observed *ci.Observation, result ci.Result) {
	result = c.runAndCaptureOutput(c.parent.Out, func(a *app) (err error) {
		observed, err = a.operations.Record(ctx)
		return err
	})
	if result.Failed {
		return nil, result
	}
	return observed, result
}

// PlanIsolated validates and plans a pull request in a confined child process, and pins the backups that its plan
// restores. It writes none of the child's output to the log.
func (c *ciCluster) PlanIsolated(ctx context.Context, job ci.IsolatedJob) (ci.IsolatedResult, error) {
	job.MergeCountsAsApproval = c.mergeApproves
	planned, err := job.Run(ctx)
	if err != nil || job.SkipsPins || planned.Plan == nil || planned.Plan.Lifetime == 0 || len(planned.RestoredBackups) == 0 {
		return planned, err
	}
	pinned := c.runAndCaptureOutput(c.parent.Out, func(a *app) error {
		return a.operations.PinForReview(ctx, job.Observation, planned.RestoredBackups, planned.Plan.Lifetime)
	})
	if pinned.Failed {
		return ci.IsolatedResult{Result: pinned}, nil
	}
	return planned, nil
}

// RunIsolatedPlanIfAsked returns at once, unless requeen ci has started this process to plan a pull request. Then it
// does that, and exits. A test binary that runs requeen ci calls it first.
func RunIsolatedPlanIfAsked() { ci.ServeIsolatedJobIfAsked(planInChildProcess) }

func planInChildProcess(job ci.IsolatedJob) (planned ci.IsolatedResult) {
	ctx := context.Background()
	dependencies := workspace.Dependencies{
		Now:       func() time.Time { return job.Observation.ObservedAt },
		Environ:   func() []string { return job.Observation.Environ },
		Recording: &job.Observation,
	}
	c := &ciCluster{parent: newApp(dependencies, strings.NewReader(""), io.Discard, io.Discard),
		mergeApproves: job.MergeCountsAsApproval, tempJournalDir: "/nonexistent/journal"}
	_, problems := schema.Load(".", schema.Options{Environ: job.Observation.Environ})
	for _, problem := range problems {
		if problem.Summary == schema.UnsetVariableSummary {
			planned.NeedsLivePlan = append(planned.NeedsLivePlan, problem.Detail+" Only a live plan gets secret variables.")
		}
	}
	if planned.Result = ci.Validate(ctx, c); planned.Result.Failed {
		return planned
	}
	planned.Result = c.runAndCaptureOutput(io.Discard, func(a *app) error {
		a.LockTimeout = 0 // The observation will not change.
		opts, err := a.parseCIRequest(job.Request)
		if err != nil {
			return err
		}
		opts.Request = opts.WithReviewedBackupChoice(job.Reviewed)
		saved, err := a.operations.PlanForReview(ctx, opts, "")
		if needsLive := new(workspace.NeedsLivePlanError); errors.As(err, &needsLive) {
			planned.NeedsLivePlan = needsLive.Reasons
			a.PrintfWrappedUnlessJSON("%s\n", strings.Join(needsLive.Reasons, " "))
			return nil
		}
		if saved != nil {
			planned.Plan = c.describePlan(a, job.Request, saved)
			planned.RestoredBackups = workspace.BackupIDsRestoredByPlan(saved.Plan)
		}
		return err
	})
	return planned
}

// describePlan returns the parts of a plan that a comment and an approval need.
func (c *ciCluster) describePlan(a *app, request ci.Request, saved *operation.ReviewPlan) *ci.Plan {
	p, digest := saved.Plan, saved.Digest
	effects := review.EffectsOf(p)
	page := planning.NewReview(p, digest, "FILE", a.Chdir)
	for _, accepted := range saved.Acceptances { // listed, so that the review does not approve a later loss
		effects.Losses = append(effects.Losses, "accepts that "+accepted.Clause)
	}
	expected := p.ExpectedResultIfStepsSucceed()
	page.IsApprovedByReview = true
	page.HowToApply = ci.HowToApply(request, effects, expected, c.mergeApproves)
	planned := &ci.Plan{
		Effects: effects, ExpectedOutcome: expected, Markdown: page.Markdown(),
		HasSteps: len(p.Steps) > 0, PlannedAt: p.PlannedAt,
	}
	planned.OmitsConfiguration = len(p.Targets) > 0 || !review.AppliesConfiguration(p)
	planned.ConfigInputFiles = configurationFilePaths(a.Config())
	if until := p.BegunUntil(); !until.IsZero() {
		planned.Lifetime = until.Sub(p.PlannedAt)
	}
	return planned
}
