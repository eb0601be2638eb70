package ci

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/forge"
)

// whyMergeDoesNotApprovePlan returns why a merged pull request does not approve a plan, or "" if it does.
func (r *Runner) whyMergeDoesNotApprovePlan(
	ctx context.Context, pull forge.PullRequest, c *comment, request Request, p *Plan,
) (string, error) {
	if len(request) > 0 && c.statusIgnoringSignature().hasApplyStarted() {
		return "An earlier job has started this request, and may have finished. " +
			"A second restore could overwrite newer data,\nso this plan omits any -restore. " +
			"If nothing was restored, start a manual run with the original request.", nil
	}
	if reason := r.whyCommentCannotBeApproved(pull, c); reason != "" {
		return reason, nil
	}
	if !slices.Equal(c.Request, request) {
		return "The merged request differs from the reviewed one.", nil
	}
	if differences := c.unapprovedEffects(p.Effects); len(differences) > 0 {
		return "The effects differ from the reviewed ones:\n" + strings.Join(differences, "\n"), nil
	}
	return r.whyNoReviewApprovesPlan(ctx, pull, c)
}

// whyEffectsAreNotApproved returns why the effects in a pull request's comment are not approved, or "" if they are.
func (r *Runner) whyEffectsAreNotApproved(ctx context.Context, pull forge.PullRequest, c *comment) (string, error) {
	if reason := r.whyCommentCannotBeApproved(pull, c); reason != "" {
		return reason, nil
	}
	return r.whyNoReviewApprovesPlan(ctx, pull, c)
}

// whyCommentCannotBeApproved returns why a comment can't be the basis of an approval, or "" if it can.
func (r *Runner) whyCommentCannotBeApproved(pull forge.PullRequest, c *comment) string {
	switch {
	case c.id != 0 && c.Status == "":
		return "The comment with the plan was edited, or the secret that signs it has changed."
	case !c.showedPlanBeforeMerge(pull):
		return "No unedited comment showed the plan of the last commit before the merge."
	case !c.ExpiresAt.IsZero() && r.Now().After(c.ExpiresAt):
		return "The reviewed plan expired at " + words.Time(c.ExpiresAt) + "."
	}
	return ""
}

// whyNoReviewApprovesPlan returns why no review approves the plan in a comment, or "" if one does or none is required.
func (r *Runner) whyNoReviewApprovesPlan(ctx context.Context, pull forge.PullRequest, c *comment) (string, error) {
	if r.MergeCountsAsApproval {
		return "", nil
	}
	approver, rejections, err := r.findApprover(ctx, pull, c)
	if err != nil {
		return "", err
	}
	if approver == "" {
		return strings.Join(slices.Insert(rejections, 0, "No reviewer with write access has approved the plan."), "\n"), nil
	}
	r.logf("%s has approved these effects in pull request %d.", approver, pull.Number)
	return "", nil
}

// findApprover returns a user whose approval counts for the plan in a comment. If there is none, it returns a sentence
// for each approval that does not count.
func (r *Runner) findApprover(
	ctx context.Context, pull forge.PullRequest, c *comment,
) (approver string, rejections []string, err error) {
	approvals, err := r.Forge.Approvals(ctx, pull.Number)
	if err != nil {
		return "", nil, err
	}
	for _, approval := range approvals {
		switch {
		case approval.User == pull.Author:
			rejections = append(rejections, approval.User+" is the author.")
		case approval.Commit != pull.HeadCommit:
			rejections = append(rejections, approval.User+" approved another commit.")
		case approval.At.Before(c.ShownAt):
			rejections = append(rejections, approval.User+" approved before these effects were shown.")
		default:
			return approval.User, nil, nil
		}
	}
	return "", rejections, nil
}

// whyEarlierMergesNeedOwnApproval returns why the plan of an approved merge can't be applied, or "" if it can. Its
// approval covers no change of hooks, schedule.environment or direct that an earlier merge has made.
func (r *Runner) whyEarlierMergesNeedOwnApproval(ctx context.Context, m plannedMerge) (string, error) {
	var problems []string
	for _, merge := range m.allUnappliedMerges {
		if !merge.mayNeedOwnApprovalIn(m.plan, m.request) {
			continue
		}
		// A plan's expiry limits its steps. The review of its settings still holds.
		reviewed := *merge.comment
		reviewed.ExpiresAt = time.Time{}
		problem, err := r.whyEffectsAreNotApproved(ctx, merge.pull, &reviewed)
		if err != nil {
			return "", err
		}
		if problem != "" {
			problems = append(problems, fmt.Sprintf("Pull request %d may change a hook, environment or direct, "+
				"so it needs its own approval: %s", merge.pull.Number, problem))
		}
	}
	return strings.Join(problems, "\n"), nil
}
