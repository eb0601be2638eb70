package ci

import (
	"cmp"
	"context"
	"fmt"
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
		if err != nil || pull.Number != 0 {
			return pull, err
		}
		if attempt == mergeLookups {
			return pull, r.checkMergeCommit(ctx, merged)
		}
		<-r.After(mergeLookupDelay)
	}
}

// checkMergeCommit fails if the job's commit may belong to the last merge, for which the forge names no commit.
func (r *Runner) checkMergeCommit(ctx context.Context, merged []forge.PullRequest) error {
	if len(merged) == 0 {
		return nil
	}
	last := slices.MaxFunc(merged, func(a, b forge.PullRequest) int { return a.MergedAt.Compare(b.MergedAt) })
	if last.MergeCommit != "" {
		return nil
	}
	if c, err := r.findComment(ctx, last.Number); err != nil || c.claimedStatus().isConcluded() {
		return err
	}
	return problem(fmt.Sprintf("%s names no merge commit for pull request %d", r.Job.Forge, last.Number),
		"The job can't tell whether that pull request approves this commit. "+unchanged,
		"rerun the job. If it fails again, run the workflow manually")
}

// successor is what follows the job's commit on the default branch.
type successor int

const (
	// noSuccessor includes merges that have changed nothing yet. So merges in quick succession are applied one by one,
	// each with its own approval.
	noSuccessor successor = iota
	startedMerge
	directPush
)

// isSuperseded reports whether the job must leave the swarm to a later commit, and logs that. It fails the job if that
// leaves a request or reviewed effects undone.
func (r *Runner) isSuperseded(ctx context.Context, pull forge.PullRequest) (bool, error) {
	next, err := r.findSuccessor(ctx, pull)
	for attempt := 1; next == directPush && pull.Number != 0 && attempt < mergeLookups; attempt++ {
		<-r.After(mergeLookupDelay)
		next, err = r.findSuccessor(ctx, pull)
	}
	if next == noSuccessor || err != nil {
		return false, err
	}
	r.logf("A later commit on %s has superseded this one. %s", r.Job.Branch, unchanged)
	if pull.Number == 0 {
		return true, nil
	}
	if err := r.checkRequestOf(ctx, pull); err != nil || next == startedMerge {
		return true, err
	}
	c, err := r.findComment(ctx, pull.Number)
	if err != nil {
		return true, err
	}
	if hasEffects := !c.Effects.IsEmpty() || c.EffectsDigest != ""; !hasEffects || c.Status == applied {
		return true, nil
	}
	const message = "A direct push has superseded this merge, and no job has applied that push. " +
		"To plan and apply the newest commit, run the workflow manually."
	r.logf("\nError: Not applied. %s", message)
	return true, r.refuse(ctx, c, message)
}

func (r *Runner) findSuccessor(ctx context.Context, pull forge.PullRequest) (successor, error) {
	branch, err := r.Forge.DefaultBranch(ctx)
	if err != nil || branch.Commit == r.Job.Commit {
		return noSuccessor, err
	}
	if pull.Number == 0 { // any later commit supersedes a direct push
		return directPush, nil
	}
	merged, err := r.recentMerges(ctx)
	if err != nil {
		return noSuccessor, err
	}
	later := lists.Filter(merged, func(p forge.PullRequest) bool {
		return p.Number != pull.Number && !p.MergedAt.Before(pull.MergedAt)
	})
	for _, other := range later {
		if c, err := r.findComment(ctx, other.Number); err != nil || c.claimedStatus().hasStarted() {
			return startedMerge, err
		}
	}
	if slices.ContainsFunc(later, func(p forge.PullRequest) bool { return p.MergeCommit == branch.Commit }) {
		return noSuccessor, nil
	}
	return directPush, nil
}

func (r *Runner) checkDirectPush(ctx context.Context) error {
	p, result := r.Cluster.Plan(ctx, nil, review.Effects{})
	if p == nil {
		return ErrFailed
	}
	if !needsApproval(nil, p.Effects) {
		r.logf("This commit changes nothing in the swarm.")
		if p.HasSteps && !result.Failed { // only a plan without steps fails for the applications
			result = r.Cluster.Judge(ctx)
		}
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
	hasStarted := c.claimedStatus().hasStarted()
	request, p, result := r.planFiles(ctx, files, reviewed, hasStarted)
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
	if c.claimedStatus().hasStarted() != hasStarted { // the plan is for the wrong request
		return r.applyMerge(ctx, pull)
	}
	if p == nil {
		return r.refuse(ctx, c, "The plan has failed. Fix the cause, and rerun the job."+codeBlock(result.Output))
	}
	isDrift, err := r.isDrift(ctx, pull.Number, files, p)
	if err != nil {
		return err
	}
	if isDrift { // not "applied", which would supersede an earlier merge whose job is still waiting
		r.logf("\n%s\n%s", driftMessage, r.manualInstructions(nil, p))
		return r.report(ctx, c, refused, driftMessage+codeBlock(result.Output))
	}
	reason, err := r.refusal(ctx, pull, c, request, p)
	switch {
	case err != nil:
		return err
	case reason != "" && needsApproval(request, p.Effects):
		if hasStarted {
			request = request.continuation()
		}
		instructions := r.manualInstructions(request, p)
		r.logf("\n%s\n%s\n%s", reason, unchanged, instructions)
		return r.refuse(ctx, c, codeBlock(reason)+"The current plan, which the job's log also shows:"+
			codeBlock(result.Output)+"What to do:"+codeBlock(instructions))
	case reason != "":
		return r.concludeUnapproved(ctx, c, p, result)
	}
	return r.applyAndReport(ctx, c, c.Effects)
}

// concludeUnapproved ends a merge that needs no approval and has none. It stops nothing, and deletes no backup.
func (r *Runner) concludeUnapproved(ctx context.Context, c *comment, p *Plan, result Result) error {
	finishesEarlierJob := c.Status.hasStarted() && len(p.Effects.Interruptions) == 0 && !result.Failed
	if !p.HasSteps || finishesEarlierJob {
		return r.applyAndReport(ctx, c, review.Effects{})
	}
	if !result.Failed {
		result = r.Cluster.Judge(ctx)
	}
	if result.Failed {
		return r.refuse(ctx, c, "The swarm has a problem."+codeBlock(result.Output))
	}
	const message = "The merge changes nothing in the swarm. Backups that are due are left to the schedule."
	r.logf(message)
	return r.report(ctx, c, applied, message)
}

func (r *Runner) refuse(ctx context.Context, c *comment, message string) error {
	next := refused
	if c.claimedStatus().hasStarted() { // a further rerun has to know that, too
		next = applyFailed
	}
	return cmp.Or(r.report(ctx, c, next, "The last job has changed nothing. "+message), ErrFailed)
}

const applyingMessage = "If no job is running, it was stopped before it could report: rerun the merge's job to see what is left."

func (r *Runner) applyAndReport(ctx context.Context, c *comment, reviewed review.Effects) error {
	if err := r.write(ctx, c, applying, applyingMessage); err != nil {
		return err
	}
	result := r.Cluster.Apply(ctx, reviewed)
	if result.Failed {
		return cmp.Or(r.report(ctx, c, applyFailed, "Rerun the job to see what is left."+codeBlock(result.Output)), ErrFailed)
	}
	return r.report(ctx, c, applied, codeBlock(result.Output))
}
