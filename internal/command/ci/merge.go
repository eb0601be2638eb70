package ci

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// A forge may start the job of a push before it lists the pull request as merged.
const (
	mergeLookups     = 4
	mergeLookupDelay = 2 * time.Second
)

func (r *Runner) applyPush(ctx context.Context) error {
	pull, err := r.findMerge(ctx)
	if err != nil {
		return err
	}
	if isSuperseded, err := r.isSuperseded(ctx, pull); isSuperseded || err != nil {
		return err
	}
	if pull.Number == 0 {
		err = r.checkDirectPush(ctx)
	} else {
		err = r.applyMerge(ctx, pull)
	}
	return cmp.Or(err, r.checkEarlierRequests(ctx, cmp.Or(pull.MergedAt, r.Forge.ServerTime()), pull.Number))
}

// recentMerges returns pull requests that were merged into the default branch.
func (r *Runner) recentMerges(ctx context.Context) ([]forge.PullRequest, error) {
	merged, err := r.Forge.RecentlyMerged(ctx)
	return lists.Filter(merged, func(p forge.PullRequest) bool { return p.Target == r.Job.Branch }), err
}

// findMerge returns the pull request of the job's commit, or the zero value for a direct push.
func (r *Runner) findMerge(ctx context.Context) (forge.PullRequest, error) {
	for attempt := 1; ; attempt++ {
		merged, err := r.recentMerges(ctx)
		pull := lists.Find(merged, func(p forge.PullRequest) bool { return p.MergeCommit == r.Job.Commit })
		if err != nil || pull.Number != 0 || attempt == mergeLookups {
			return pull, err
		}
		<-r.After(mergeLookupDelay)
	}
}

// isSuperseded reports whether the job must leave the swarm to a later commit, and logs that. It fails the job if that
// leaves a request undone.
func (r *Runner) isSuperseded(ctx context.Context, pull forge.PullRequest) (bool, error) {
	if isNext, err := r.isNextToApply(ctx, pull); isNext || err != nil {
		return false, err
	}
	r.logf("A later commit on %s has superseded this one. %s", r.Job.Branch, unchanged)
	if pull.Number == 0 {
		return true, nil
	}
	return true, r.checkRequestOf(ctx, pull)
}

// isNextToApply reports whether the job's commit is the newest, or is followed only by merges that have changed
// nothing yet. So merges in quick succession are applied one by one, each with its own approval.
func (r *Runner) isNextToApply(ctx context.Context, pull forge.PullRequest) (bool, error) {
	branch, err := r.Forge.DefaultBranch(ctx)
	if isNewest := branch.Commit == r.Job.Commit; err != nil || isNewest || pull.Number == 0 {
		return isNewest, err
	}
	merged, err := r.recentMerges(ctx)
	if err != nil {
		return false, err
	}
	later := lists.Filter(merged, func(p forge.PullRequest) bool {
		return p.Number != pull.Number && !p.MergedAt.Before(pull.MergedAt)
	})
	for _, other := range later {
		c, err := r.findComment(ctx, other.Number)
		if err != nil || cmp.Or(c.Status, c.unverified).hasStarted() {
			return false, err
		}
	}
	return slices.ContainsFunc(later, func(p forge.PullRequest) bool { return p.MergeCommit == branch.Commit }), nil
}

func (r *Runner) checkDirectPush(ctx context.Context) error {
	p, result := r.Cluster.Plan(ctx, nil, review.Effects{})
	if p == nil {
		return ErrFailed
	}
	if !needsApproval(nil, p.Effects) {
		r.logf("This commit changes nothing in the swarm.")
		return result.Err()
	}
	r.logf("\nThis commit came through no pull request, so nobody has approved its plan. %s", unchanged)
	r.logf("%s", r.manualInstructions(nil, p))
	return ErrFailed
}

func (r *Runner) applyMerge(ctx context.Context, pull forge.PullRequest) error {
	c, err := r.findComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	if c.Status == applied {
		r.logf("Pull request %d was already applied. %s", pull.Number, unchanged)
		return nil
	}
	files, err := r.requestFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	var reviewed review.Effects
	if c.Commit == pull.Head {
		reviewed = c.Effects
	}
	request, p, result := r.planFiles(ctx, files, reviewed)
	if ctx.Err() != nil { // the comment stays unconcluded, so later jobs report the request
		return ctx.Err()
	}
	// While the plan waited for the lock, other jobs may have run.
	if isSuperseded, err := r.isSuperseded(ctx, pull); isSuperseded || err != nil {
		return err
	}
	if c, err = r.findComment(ctx, pull.Number); err != nil || c.Status == applied {
		return err
	}
	if p == nil {
		return r.refuse(ctx, c, "The plan has failed. Fix the cause, and rerun the job."+codeBlock(result.Output))
	}
	reason, err := r.refusal(ctx, pull, c, request, p)
	switch {
	case err != nil:
		return err
	case reason != "" && needsApproval(request, p.Effects):
		instructions := r.manualInstructions(request, p)
		r.logf("\n%s\n%s\n%s", reason, unchanged, instructions)
		return r.refuse(ctx, c, codeBlock(reason)+"The current plan, which the job's log also shows:"+
			codeBlock(result.Output)+"What to do:"+codeBlock(instructions))
	case reason != "" && p.HasSteps && result.Failed:
		return r.refuse(ctx, c, "The plan reports a problem."+codeBlock(result.Output))
	case reason != "" && p.HasSteps:
		const message = "The merge changes nothing in the swarm. Backups that are due are left to the schedule."
		r.logf(message)
		return r.report(ctx, c, applied, message)
	}
	return r.applyAndReport(ctx, c)
}

func (r *Runner) refuse(ctx context.Context, c *comment, message string) error {
	next := refused
	if c.Status.hasStarted() { // a further rerun has to know that, too
		next = applyFailed
	}
	return cmp.Or(r.report(ctx, c, next, "The last job has changed nothing. "+message), ErrFailed)
}

func (r *Runner) applyAndReport(ctx context.Context, c *comment) error {
	const message = "If no job is running, it was stopped before it could report: rerun it to see what is left."
	if err := r.write(ctx, c, applying, message); err != nil {
		return err
	}
	result := r.Cluster.Apply(ctx)
	if result.Failed {
		return cmp.Or(r.report(ctx, c, applyFailed, "Rerun the job to see what is left."+codeBlock(result.Output)), ErrFailed)
	}
	return r.report(ctx, c, applied, codeBlock(result.Output))
}
