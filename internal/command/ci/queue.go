package ci

import (
	"context"

	"github.com/requeen/requeen/internal/world/forge"
)

// checkApprovalInMergeQueue fails if the pull request in a merge queue needs an approval and has none that counts, so that
// the forge removes it from the queue. It does not plan: the checkout includes the pull requests that are ahead in the
// queue, so a new plan would replace the reviewed one with other effects.
func (r *Runner) checkApprovalInMergeQueue(ctx context.Context) error {
	if err := Validate(ctx, r.Cluster).Err(); err != nil {
		return err
	}
	pull, err := r.Forge.PullRequest(ctx, r.Job.PullRequestNumber)
	if err != nil || pull.TargetBranch != r.defaultBranch {
		return err
	}
	c, err := r.findLatestJobComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	mayHaveEffects, err := r.mayHaveEffects(ctx, pull, c)
	if err != nil || !mayHaveEffects {
		return err
	}
	reason, err := r.whyEffectsAreNotApproved(ctx, pull, c)
	if err != nil || reason == "" {
		return err
	}
	return newDiagnostic("The merge of this pull request would not be applied", reason,
		"rerun the pull request's job, have its plan approved, and add the pull request to the queue again")
}

// mayHaveEffects reports whether the plan of a pull request's last commit has a request or effects. If the comment
// does not show that plan, the changed files decide.
func (r *Runner) mayHaveEffects(ctx context.Context, pull forge.PullRequest, c *comment) (bool, error) {
	if c.Status == statusPlanned && c.Commit == pull.HeadCommit {
		return len(c.Request) > 0 || c.hasEffects(), nil
	}
	if files, err := r.findAddedOrEditedRequestFiles(ctx, pull.Number); err != nil || len(files) > 0 {
		return true, err
	}
	return r.pullChangesPlanInputFile(ctx, pull.Number, nil)
}
