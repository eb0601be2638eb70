package ci

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// planPullRequests plans each open pull request whose comment is out of date. The failure of a plan shows in its comment
// and status, and does not fail the pass.
func (r *Runner) planPullRequests(ctx context.Context) error {
	open, failure := r.Forge.OpenPullRequests(ctx)
	for _, pull := range open {
		if pull.TargetBranch == r.branch.Name && ctx.Err() == nil {
			failure = cmp.Or(failure, r.logError(r.updatePullRequest(ctx, pull)))
		}
	}
	return cmp.Or(ctx.Err(), failure)
}

func (r *Runner) updatePullRequest(ctx context.Context, pull forge.PullRequest) error {
	c, err := r.findLatestJobComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	asked, err := r.findCommands(ctx, pull, c)
	if err != nil {
		return err
	}
	if isStale, err := r.isOutOfDate(ctx, pull, c, asked); err != nil || !isStale {
		return err
	}
	r.logf("\n== Pull request %d ==", pull.Number)
	var reviewed review.Effects // A renewal or another merge is no reason to restore a newer backup.
	hasExpired := !c.ExpiresAt.IsZero() && r.Now().After(c.ExpiresAt)
	isPlanCurrent := c.Status == statusPlanned && c.Commit == pull.HeadCommit && asked.lastID <= c.LastCommandID && !hasExpired
	if isPlanCurrent {
		reviewed = c.Effects
	}
	proposed, planErr := r.planProposal(ctx, pull, asked, reviewed)
	if proposed.lacksObservation && isPlanCurrent {
		r.logf("The comment keeps its plan until the swarm can be observed.")
		return nil
	}
	if now, err := r.Forge.PullRequest(ctx, pull.Number); err != nil || !now.IsOpen || now.HeadCommit != pull.HeadCommit {
		r.logf("The comment is left for the next pass.")
		return err
	}
	if forge.IsTemporary(planErr) {
		return planErr
	}
	if c, err = r.findLatestJobComment(ctx, pull.Number); err != nil { // Somebody may have edited it meanwhile.
		return err
	}
	var failure error
	if planErr != nil { // The comment records it, so that it delays no later pass.
		proposed.Result = failedResult(planErr)
		r.logf("%s", proposed.Result.Output)
		failure = Result{Failed: !isFaultOfFiles(planErr)}.Err()
	}
	shown, err := r.recordProposal(ctx, pull, c, proposed)
	if err != nil {
		return err
	}
	r.logf("%s", shown.description)
	status := forge.Status{Name: r.statusName(), State: shown.state, Description: shown.description}
	err = r.Forge.SetStatus(ctx, pull, status)
	if !forge.IsTemporary(err) { // Otherwise the next pass tries again.
		c.PlannedMerge, c.LastCommandID = r.testMergeName(pull), asked.lastID
	}
	return cmp.Or(r.writeComment(ctx, c, shown.status, shown.message), err, failure)
}

func (r *Runner) statusName() string { return path.Join("requeen", r.ConfigDir) }

// isDue reports whether a comment's plan has spent half its lifetime. A pass renews it then, so that no merge finds it expired.
func (r *Runner) isDue(c *comment) bool {
	return !c.ExpiresAt.IsZero() && c.ExpiresAt.Sub(r.Now()) < c.ExpiresAt.Sub(c.WrittenAt)/2
}

func (r *Runner) testMergeName(pull forge.PullRequest) string {
	return r.branch.HeadCommit + "+" + pull.HeadCommit
}

// isOutOfDate reports whether an open pull request needs a new plan.
func (r *Runner) isOutOfDate(ctx context.Context, pull forge.PullRequest, c *comment, asked commands) (bool, error) {
	switch {
	case c.PlannedMerge != r.testMergeName(pull), asked.lastID > c.LastCommandID:
		return true, nil
	case c.Status != statusPlanned:
		return false, nil
	case r.isDue(c):
		return true, nil
	case c.HasOnlyVoidApprovals:
		_, rejections, err := r.findApprover(ctx, pull, c)
		return len(rejections) == 0, err
	}
	return false, nil
}

// verdict is what the comment and the commit status of an open pull request say.
type verdict struct {
	status      pullRequestStatus
	message     string
	state       forge.State
	description string
}

// recordProposal puts the plan of a pull request into c, and returns the verdict on it.
func (r *Runner) recordProposal(ctx context.Context, pull forge.PullRequest, c *comment, proposed proposal) (verdict, error) {
	p := proposed.Plan
	if p == nil {
		c.planMarkdown = "" // The record stays, so that an approval outlasts a temporary failure.
		return r.verdictWithoutPlan(pull, proposed), nil
	}
	isUnrelated, err := r.hasEffectsWithoutInputChange(ctx, pull.Number, proposed.requestFiles, p)
	if err != nil {
		return verdict{}, err
	}
	v := verdict{status: statusPlanned, state: forge.Success, description: "The comment shows the plan."}
	if isUnrelated {
		v.message, err = r.recordUnrelatedEffects(ctx, pull, c, proposed)
	} else {
		v.message, err = r.recordPlan(ctx, pull, c, proposed)
	}
	if err == nil && p.OmitsConfiguration {
		var editsConfiguration bool
		if editsConfiguration, err = r.pullChangesPlanInputFile(ctx, pull.Number, p.ConfigInputFiles); editsConfiguration {
			v.message += "\n\n> [!WARNING]\n> This request does not apply the configuration. If your edits change the swarm, " +
				"move them to another pull request."
		}
	}
	if p.ExpectedOutcome.Fails() {
		v.state, v.description = forge.Failure, "An apply of this plan would fail."
	} else if c.HasOnlyVoidApprovals { // An automatic merge has to wait.
		v.state, v.description = forge.Pending, voidApprovalsMessage
	}
	return v, err
}

func (r *Runner) verdictWithoutPlan(pull forge.PullRequest, proposed proposal) verdict {
	if len(proposed.NeedsLivePlan) == 0 {
		return verdict{
			status: statusPlanFailed, state: forge.Failure, description: "The plan failed.",
			message: fmt.Sprintf("requeen could not plan commit %s. To try again, comment `%s`.%s",
				pull.HeadCommit, retryCommand, failedOutputMarkdown(proposed.Result.Output)),
		}
	}
	hints := ""
	if r.Job.Forge == forge.Gitea {
		hints += "The maintainer must then confirm their own comment with the reaction :+1:.\n"
	}
	if proposed.lacksObservation {
		hints += "To observe the swarm again instead, comment `" + retryCommand + "`."
	}
	return verdict{
		status: statusNeedsLivePlan, state: forge.Pending, description: "A maintainer has to allow a live plan.",
		message: "This plan needs more than an observation of the swarm:" +
			redactedCodeBlock(strings.Join(proposed.NeedsLivePlan, "\n")) +
			"A live plan gives this commit's configuration the keys to the hosts and the backups. " +
			"A maintainer who has read all its changes can allow that with this comment:" +
			redactedCodeBlock(r.livePlanCommand(pull)) + hints,
	}
}

// recordPlan puts a plan into the comment, and returns the message above it. Earlier approvals stay valid if the commit,
// the request and the effects are unchanged.
func (r *Runner) recordPlan(ctx context.Context, pull forge.PullRequest, c *comment, proposed proposal) (string, error) {
	previous, p, request := c.record, proposed.Plan, proposed.request
	c.record = record{Commit: pull.HeadCommit, Request: request, Effects: p.Effects}
	c.planMarkdown = p.Markdown
	if len(proposed.renamedRequestFiles) > 0 {
		c.planMarkdown = renamedRequestMessage + redactedCodeBlock(words.List(proposed.renamedRequestFiles)) + c.planMarkdown
	}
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
			return "", err
		}
		c.ShownAt = r.Forge.ServerTime()
	}
	warning, err := r.warnIfNoApprovalCounts(ctx, pull, c)
	c.HasOnlyVoidApprovals = warning != ""
	return message + warning, err
}

const voidApprovalsMessage = "No approval so far counts, so a merge would not be applied."

// warnIfNoApprovalCounts returns a warning for the comment if the pull request has approvals of which none counts.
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
	remedy += " To have the status updated at once afterwards, comment `" + retryCommand + "`."
	return "\n\n> [!WARNING]\n> " + voidApprovalsMessage + " " + remedy + redactedCodeBlock(strings.Join(rejections, "\n")), nil
}

// recordUnrelatedEffects returns the message for a pull request that has not caused the effects of its plan. The record
// gets no effects, so an approval of this pull request covers none.
func (r *Runner) recordUnrelatedEffects(ctx context.Context, pull forge.PullRequest, c *comment, proposed proposal) (string, error) {
	p := proposed.Plan
	earlier, err := r.findUnappliedMergesBefore(ctx, pull, nil, p)
	message := driftMessage
	if earlier = mergesInPlan(earlier, p); len(earlier) > 0 {
		message = describeUnappliedMerges(earlier) + "\nThis pull request changes neither the configuration nor a " +
			"request, so its merge does not apply those changes. To apply them, start a manual run."
	}
	c.record = record{Commit: pull.HeadCommit}
	c.lastPlanTitle, _ = cutTitle(p.Markdown)
	c.planMarkdown = ""
	return message + p.warningIfApplyWouldFail() + collapsedCodeBlock("The plan", proposed.Result.Output), err
}

// needsApproval reports whether a plan does more than a scheduled backup does.
func needsApproval(request Request, effects review.Effects) bool {
	return len(request) > 0 || !effects.HasOnlyRoutineBackups()
}
