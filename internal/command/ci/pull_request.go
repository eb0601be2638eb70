package ci

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// planPullRequest runs the job of an open pull request: it validates, plans, and writes the comment.
func (r *Runner) planPullRequest(ctx context.Context) error {
	pull, isCurrent, err := r.fetchCurrentPullRequest(ctx)
	if !isCurrent {
		return err
	}
	if pull.TargetBranch != r.defaultBranch {
		r.logf("This pull request is only validated, since its target is not %s.", r.defaultBranch)
		return Validate(ctx, r.Cluster).Err()
	}
	files, err := r.findAddedOrEditedRequestFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	var request Request
	var p *Plan
	result := Validate(ctx, r.Cluster)
	if !result.Failed {
		request, p, result = r.planRequestFiles(ctx, files, review.Effects{}, false)
	}
	// The pull request may have changed during planning.
	if pull, isCurrent, err = r.fetchCurrentPullRequest(ctx); !isCurrent {
		return err
	}
	c, err := r.findLatestJobComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	if p == nil {
		c.planMarkdown = "" // The record stays, so that an approval outlasts a temporary failure.
		message := fmt.Sprintf("requeen could not plan commit %s.%s", r.Job.Commit, failedOutputMarkdown(result.Output))
		return cmp.Or(r.writeComment(ctx, c, statusPlanFailed, message), ErrJobFailedAndLogged)
	}
	isUnrelated, err := r.hasEffectsWithoutInputChange(ctx, pull.Number, files, p)
	if err != nil {
		return err
	}
	if isUnrelated {
		return cmp.Or(r.commentOnUnrelatedEffects(ctx, c, p, result.Output), p.errorIfApplyWouldFail())
	}
	renamed, err := r.findChangedRequestFiles(ctx, pull.Number, isOnlyRenamed)
	if err != nil {
		return err
	}
	if len(renamed) > 0 {
		p.Markdown = renamedRequestMessage + redactedCodeBlock(words.List(renamed)) + p.Markdown
	}
	return cmp.Or(r.writePlanToComment(ctx, pull, c, request, p), p.errorIfApplyWouldFail())
}

// fetchCurrentPullRequest fetches the job's pull request. isCurrent reports whether it is still open and has no newer
// commit, so that the job may write its comment.
func (r *Runner) fetchCurrentPullRequest(ctx context.Context) (pull forge.PullRequest, isCurrent bool, err error) {
	if pull, err = r.Forge.PullRequest(ctx, r.Job.PullRequestNumber); err != nil {
		return pull, false, err
	}
	isCurrent = pull.IsOpen && pull.HeadCommit == r.Job.Commit
	if !isCurrent {
		r.logf("The pull request is closed or has a newer commit, so this job does not update the comment.")
	}
	return pull, isCurrent, nil
}

// planRequestFiles reads the request from a pull request's request files, and plans it. If an earlier job has started
// the request, planRequestFiles plans its continuation instead, but still returns the original request.
func (r *Runner) planRequestFiles(
	ctx context.Context, files []string, reviewed review.Effects, hasStarted bool,
) (Request, *Plan, Result) {
	request, err := r.readSingleRequestFile(files)
	if err != nil {
		r.logf("Error: %v", err)
		return nil, nil, Result{Failed: true, Output: "Error: " + err.Error()}
	}
	toPlan := request
	if hasStarted && len(request) > 0 {
		toPlan, reviewed = request.requestAfterInterruption(), review.Effects{Boots: reviewed.Boots}
	}
	p, result := r.Cluster.Plan(ctx, toPlan, reviewed)
	return request, p, result
}

// writePlanToComment writes a plan to the comment. Earlier approvals stay valid if the commit, the request and the effects are
// unchanged.
func (r *Runner) writePlanToComment(ctx context.Context, pull forge.PullRequest, c *comment, request Request, p *Plan) error {
	previous := c.record
	c.record = record{Commit: r.Job.Commit, Request: request, Effects: p.Effects}
	c.planMarkdown = p.Markdown
	if p.Lifetime > 0 {
		c.ExpiresAt = p.PlannedAt.Add(p.Lifetime)
	}
	if len(request) > 0 {
		c.planMarkdown = "The request is:" + redactedCodeBlock(request.String()) + c.planMarkdown
	}
	message := fmt.Sprintf("This is the plan of commit %s.", c.Commit)
	if previous.Commit == c.Commit {
		if slices.Equal(previous.Request, request) && len(previous.unapprovedEffects(p.Effects)) == 0 {
			// An approval may precede this plan, so the record keeps what the reviewer has seen.
			c.ShownAt = previous.ShownAt
			c.Effects.Deletions = previous.Effects.Deletions
		} else {
			message += " Its effects have changed since the last plan, so earlier approvals do not count."
		}
	}
	message += p.warningIfApplyWouldFail()
	if c.ShownAt.IsZero() { // The time at which the effects became visible is known only from the forge's response.
		if err := r.writeComment(ctx, c, statusPlanned, message); err != nil {
			return err
		}
		c.ShownAt = r.Forge.ServerTime()
	}
	warning, err := r.warnIfNoApprovalCounts(ctx, pull, c)
	return cmp.Or(r.writeComment(ctx, c, statusPlanned, message+warning), err)
}

// warnIfNoApprovalCounts returns a warning for the comment if the pull request has approvals of which none counts. If the forge
// would then merge it automatically, nobody might read the warning, so warnIfNoApprovalCounts also returns an error.
func (r *Runner) warnIfNoApprovalCounts(ctx context.Context, pull forge.PullRequest, c *comment) (warning string, err error) {
	if r.MergeCountsAsApproval || !needsApproval(c.Request, c.Effects) {
		return "", nil
	}
	_, rejections, err := r.findApprover(ctx, pull, c)
	if len(rejections) == 0 {
		return "", err
	}
	remedy := "A reviewer must approve this commit now that its plan is shown."
	if r.Job.Forge == forge.GitLab {
		remedy += " A reviewer who has already approved must revoke that approval first."
	}
	if pull.HasAutoMerge {
		remedy += " To prevent an automatic merge, this job fails. Rerun it after the approval."
		err = ErrJobFailedAndLogged
	}
	const summary = "No approval so far counts, so a merge would not be applied."
	r.logf("\n%s\n%s\n%s", summary, strings.Join(rejections, "\n"), remedy)
	return "\n\n> [!WARNING]\n> " + summary + " " + remedy + redactedCodeBlock(strings.Join(rejections, "\n")), err
}

// commentOnUnrelatedEffects writes the comment of a pull request that has not caused the effects of its plan. The record
// gets no effects, so an approval of this pull request covers none.
func (r *Runner) commentOnUnrelatedEffects(ctx context.Context, c *comment, p *Plan, output string) error {
	earlier, err := r.findUnappliedMergesBefore(ctx, placeholderPullMergedAt(r.Forge.ServerTime()), nil, p)
	if err != nil {
		return err
	}
	message := driftMessage
	if earlier = mergesInPlan(earlier, p); len(earlier) > 0 {
		message = describeUnappliedMerges(earlier) + "\nThis pull request changes neither the configuration nor a " +
			"request. If those changes are still unapplied at its merge, its job applies them with their own " +
			"approvals, or fails."
	}
	r.logf("\n%s", message)
	c.record = record{Commit: r.Job.Commit}
	c.lastPlanTitle, _ = cutTitle(p.Markdown)
	c.planMarkdown = ""
	return r.writeComment(ctx, c, statusPlanned, message+p.warningIfApplyWouldFail()+collapsedCodeBlock("The plan", output))
}

// needsApproval reports whether a plan does more than a scheduled backup does.
func needsApproval(request Request, effects review.Effects) bool {
	return len(request) > 0 || !effects.HasOnlyRoutineBackups()
}
