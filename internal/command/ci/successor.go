package ci

import (
	"context"

	"github.com/requeen/requeen/internal/world/forge"
)

// successor classifies the commits that follow the job's commit on the default branch.
type successor int

const (
	// noSuccessor means that the job's commit is the newest, or that only merges follow whose jobs have changed nothing
	// yet. Merges in quick succession are therefore applied one by one, each with its own approval.
	noSuccessor successor = iota
	// appliedMerge is a merge whose job has applied the whole configuration, or is applying now.
	appliedMerge
	// incompleteMerge is a merge whose apply has failed, or has omitted the configuration.
	incompleteMerge
	// directPush is a newest commit that belongs to no pull request.
	directPush
)

// supersededMessages explains, for each successor, why a merge is left unapplied.
var supersededMessages = map[successor]string{
	appliedMerge: "A later merge has superseded this one, and has not run its request. " +
		"To run the request, start the workflow manually with it.",
	incompleteMerge: "A later merge has superseded this one, and has not applied the whole configuration. " +
		"To plan and apply the newest commit, run the workflow manually.",
	directPush: "A direct push has superseded this merge, and no job has applied that push. " +
		"To plan and apply the newest commit, run the workflow manually.",
}

// isSuperseded reports whether the job must leave the swarm to a later commit, and logs that. It also returns an error
// if the pull request's request or reviewed effects then remain unapplied. pull is zero for a direct push.
func (r *Runner) isSuperseded(ctx context.Context, pull forge.PullRequest) (bool, error) {
	next, err := r.findSuccessor(ctx, pull)
	for attempt := 1; next == directPush && attempt < maxMergeLookups; attempt++ {
		<-r.After(mergeLookupDelay)
		next, err = r.findSuccessor(ctx, pull)
	}
	if next == noSuccessor || err != nil {
		return false, err
	}
	r.logf("A later commit on %s has superseded this one. %s", r.Job.Branch, nothingChangedMessage)
	if pull.Number == 0 {
		return true, nil
	}
	return true, r.checkSupersededMerge(ctx, pull, next)
}

func (r *Runner) checkSupersededMerge(ctx context.Context, pull forge.PullRequest, next successor) error {
	c, err := r.findComment(ctx, pull.Number)
	if err != nil || c.Status.hasSucceeded() {
		return err
	}
	unfinished, err := r.describeUnfinishedRequest(ctx, c)
	if err != nil {
		return err
	}
	if unfinished != "" { // The comment keeps its status, so that later jobs also report the request.
		r.logf("\nError: %s", unfinished)
		return ErrFailed
	}
	if len(c.Request) == 0 && (next == appliedMerge || !c.hasEffects()) {
		return nil
	}
	r.logf("\nError: Not applied. %s", supersededMessages[next])
	return r.reportRefusal(ctx, c, supersededMessages[next])
}

func (r *Runner) findSuccessor(ctx context.Context, pull forge.PullRequest) (successor, error) {
	branch, err := r.Forge.DefaultBranch(ctx)
	if err != nil || branch.Commit == r.Job.Commit {
		return noSuccessor, err
	}
	merged, err := r.recentMerges(ctx)
	if err != nil {
		return noSuccessor, err
	}
	newest, err := r.findMergeOfCommit(ctx, merged, branch.Commit)
	if err != nil {
		return noSuccessor, err
	}
	next := noSuccessor
	if newest.Number == 0 {
		next = directPush
	}
	for _, other := range merged {
		if !r.isMergedAfter(other, pull, newest) {
			continue
		}
		c, err := r.findComment(ctx, other.Number)
		switch {
		case err != nil:
			return noSuccessor, err
		case c.hasAppliedConfiguration() || c.claimedStatus() == statusApplying:
			return appliedMerge, nil
		case c.claimedStatus().hasApplyStarted():
			next = incompleteMerge
		}
	}
	return next, nil
}

// isMergedAfter reports whether other follows the job's pull request. A direct push, for which pull is zero, has no
// time, so only the merge of the branch's newest commit is known to follow it.
func (r *Runner) isMergedAfter(other, pull, newest forge.PullRequest) bool {
	if pull.Number == 0 {
		return other.Number == newest.Number
	}
	return other.Number != pull.Number && !r.isMergedBefore(other, pull)
}
