package ci

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// handlePush runs the job of a new commit on the default branch, which is a merge or a direct push.
func (r *Runner) handlePush(ctx context.Context) error {
	pull, err := r.findMergeOfJob(ctx)
	if err != nil {
		return err
	}
	if isSuperseded, err := r.isSupersededByLaterCommit(ctx, pull); isSuperseded || err != nil {
		return err
	}
	if pull.Number == 0 {
		return cmp.Or(r.checkDirectPushNeedsNoApproval(ctx),
			r.checkEarlierRequestsHaveResults(ctx, placeholderPullMergedAt(r.Forge.ServerTime())))
	}
	return cmp.Or(r.planAndApplyOrRefuseMerge(ctx, pull), r.checkEarlierRequestsHaveResults(ctx, pull))
}

// checkDirectPushNeedsNoApproval applies nothing, and fails if the commit's plan would need an approval.
func (r *Runner) checkDirectPushNeedsNoApproval(ctx context.Context) error {
	p, result := r.Cluster.Plan(ctx, nil, review.Effects{})
	if p == nil {
		return ErrJobFailedAndLogged
	}
	if !needsApproval(nil, p.Effects) {
		r.logf("This commit changes nothing in the swarm.")
		if p.HasSteps && !result.Failed { // Planning checks the applications only if the plan has no steps.
			result = r.Cluster.CheckApplicationsWithoutApplying(ctx)
		}
		return result.Err()
	}
	r.logf("\nThis commit belongs to no pull request, so nobody has approved its plan. %s", nothingChangedMessage)
	r.logf("%s", r.manualRunInstructions(nil, p))
	return ErrJobFailedAndLogged
}

// plannedMerge is the job's own merge, after it has been planned.
type plannedMerge struct {
	pull         forge.PullRequest
	comment      *comment
	requestFiles []string
	request      Request
	plan         *Plan
	planResult   Result
	// allUnappliedMerges lists the earlier merges that are unapplied, and earlierUnappliedMerges those of them whose
	// changes the plan may apply.
	allUnappliedMerges, earlierUnappliedMerges []unappliedMerge
}

// planAndApplyOrRefuseMerge plans a merged pull request, and applies or refuses the plan.
func (r *Runner) planAndApplyOrRefuseMerge(ctx context.Context, pull forge.PullRequest) error {
	c, err := r.findLatestJobComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	if c.Status == statusApplied {
		r.logf("Pull request %d was already applied. %s", pull.Number, nothingChangedMessage)
		return r.checkNoConfigLeftUnapplied(ctx, pull, c, nil)
	}
	files, err := r.findAddedOrEditedRequestFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	var reviewed review.Effects
	if c.Commit == pull.HeadCommit {
		reviewed = c.Effects
	}
	hasStarted := c.statusIgnoringSignature().hasApplyStarted()
	request, p, result := r.planRequestFiles(ctx, files, reviewed, hasStarted)
	if ctx.Err() != nil { // The comment gets no result, so later jobs report the request.
		return ctx.Err()
	}
	// While the plan waited for the lock, other jobs may have run.
	if isSuperseded, err := r.isSupersededByLaterCommit(ctx, pull); isSuperseded || err != nil {
		return err
	}
	if c, err = r.findLatestJobComment(ctx, pull.Number); err != nil || c.Status == statusApplied {
		return err
	}
	if c.statusIgnoringSignature().hasApplyStarted() != hasStarted { // The plan is for the request instead of its continuation.
		return r.planAndApplyOrRefuseMerge(ctx, pull)
	}
	if p == nil {
		return r.reportRefusal(ctx, c,
			"Planning has failed. Rerun the job once the error below is resolved."+failedOutputMarkdown(result.Output))
	}
	unfinished, err := r.findUnfinishedRequests(ctx, pull)
	if err != nil {
		return err
	}
	c.EarlierRequestsConcluded = len(unfinished) == 0
	earlier, err := r.findUnappliedMergesBefore(ctx, pull, request, p)
	if err != nil {
		return err
	}
	return r.applyIfApproved(ctx, plannedMerge{
		pull: pull, comment: c, requestFiles: files, request: request,
		plan: p, planResult: result, allUnappliedMerges: earlier, earlierUnappliedMerges: mergesInPlan(earlier, p),
	})
}

func (r *Runner) applyIfApproved(ctx context.Context, m plannedMerge) error {
	isUnrelated, err := r.hasEffectsWithoutInputChange(ctx, m.pull.Number, m.requestFiles, m.plan)
	if err != nil {
		return err
	}
	m.comment.FoundOnlyDrift = isUnrelated && len(m.earlierUnappliedMerges) == 0
	if m.comment.FoundOnlyDrift { // The status is not "applied", because the swarm differs from the configuration.
		r.logf("\n%s\n%s", driftMessage, r.manualRunInstructions(nil, m.plan))
		return r.writeMergeResultToComment(ctx, m.comment, statusRefused,
			driftMessage+collapsedCodeBlock("The drift", m.planResult.Output))
	}
	approved := m.comment.Effects
	reason, err := r.whyMergeDoesNotApprovePlan(ctx, m.pull, m.comment, m.request, m.plan)
	mayCombine := len(m.earlierUnappliedMerges) > 0 && len(m.request) == 0
	if err == nil && reason == "" {
		reason, err = r.whyEarlierMergesNeedOwnApproval(ctx, m)
	} else if err == nil && mayCombine {
		merges := slices.Clone(m.earlierUnappliedMerges)
		if !isUnrelated {
			merges = append(merges, unappliedMerge{pull: m.pull, comment: m.comment})
		}
		approved, reason, err = r.combineApprovedEffectsOfMerges(ctx, merges, m.comment, m.plan)
	}
	switch {
	case err != nil:
		return err
	case reason == "":
		return r.applyAndReport(ctx, m, approved)
	case needsApproval(m.request, m.plan.Effects):
		return r.refuseUnapproved(ctx, m, reason)
	}
	return r.finishMergeNeedingNoApproval(ctx, m)
}

// refuseUnapproved reports why a plan is not approved, and how to apply it manually.
func (r *Runner) refuseUnapproved(ctx context.Context, m plannedMerge, reason string) error {
	if len(m.earlierUnappliedMerges) > 0 {
		reason = describeUnappliedMerges(m.earlierUnappliedMerges) + "\n" + reason
	}
	request := m.request
	if m.comment.statusIgnoringSignature().hasApplyStarted() {
		request = request.requestAfterInterruption()
	}
	instructions := r.manualRunInstructions(request, m.plan)
	r.logf("\n%s\n%s\n%s", reason, nothingChangedMessage, instructions)
	return r.reportRefusal(ctx, m.comment,
		redactedCodeBlock(reason+"\n\n"+instructions)+collapsedCodeBlock("The current plan", m.planResult.Output))
}

// finishMergeNeedingNoApproval ends a merge that needs no approval and has none. It stops nothing, and deletes no backup.
func (r *Runner) finishMergeNeedingNoApproval(ctx context.Context, m plannedMerge) error {
	result := m.planResult
	isSafeToFinish := len(m.plan.Effects.Interruptions) == 0 && !result.Failed
	finishesEarlierJob := m.comment.Status.hasApplyStarted() && isSafeToFinish
	if !m.plan.HasSteps || finishesEarlierJob {
		return r.applyAndReport(ctx, m, review.Effects{})
	}
	if !result.Failed {
		result = r.Cluster.CheckApplicationsWithoutApplying(ctx)
	}
	if result.Failed {
		return r.reportRefusal(ctx, m.comment, "The swarm has a problem."+failedOutputMarkdown(result.Output))
	}
	const message = "The merge changes nothing in the swarm. The schedule will make any backups that are due."
	r.logf(message)
	return r.writeMergeResultToComment(ctx, m.comment, statusApplied, message)
}

// reportRefusal writes to the comment that the job has changed nothing, and returns an error.
func (r *Runner) reportRefusal(ctx context.Context, c *comment, message string) error {
	next := statusRefused
	if c.statusIgnoringSignature().hasApplyStarted() { // A further rerun must also know that the apply has started.
		next = statusApplyFailed
	}
	c.FoundOnlyDrift = false
	return cmp.Or(r.writeMergeResultToComment(ctx, c, next, "The last job has changed nothing. "+message), ErrJobFailedAndLogged)
}

const applyingMessage = "If no job is running, the job was killed before it could report its result. " +
	"Rerun the merge's job to see the remaining steps."

func (r *Runner) applyAndReport(ctx context.Context, m plannedMerge, approved review.Effects) error {
	m.comment.OmitsConfiguration = m.plan.OmitsConfiguration
	if err := r.writeComment(ctx, m.comment, statusApplying, applyingMessage); err != nil {
		return err
	}
	result := r.Cluster.Apply(ctx, approved)
	next, message := statusApplied, collapsedCodeBlock("Log", result.Output)
	if result.Failed {
		next, message = statusApplyFailed, "Rerun the job to see the remaining steps."+failedOutputMarkdown(result.Output)
	}
	err := cmp.Or(r.writeMergeResultToComment(ctx, m.comment, next, message),
		r.commentResultOnEarlierMerges(ctx, m.earlierUnappliedMerges, m.pull.Number, next), result.Err())
	if err != nil {
		return err
	}
	return r.checkNoConfigLeftUnapplied(ctx, m.pull, m.comment, m.plan.ConfigInputFiles)
}
