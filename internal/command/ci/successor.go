package ci

import (
	"context"

	"github.com/requeen/requeen/internal/world/forge"
)

// laterCommitKind classifies the commits that follow the job's commit on the default branch.
type laterCommitKind int

const (
	// noSupersedingCommit means that the job's commit is the newest, or that only merges follow whose jobs have changed nothing
	// yet. Merges in quick succession are therefore applied one by one, each with its own approval.
	noSupersedingCommit laterCommitKind = iota
	// laterAppliedMerge is a merge whose job has applied the whole configuration, or is applying now.
	laterAppliedMerge
	// laterIncompleteMerge is a merge whose apply has failed, or has omitted the configuration.
	laterIncompleteMerge
	// laterDirectPush is a newest commit that belongs to no pull request.
	laterDirectPush
)

// supersededMessages explains, for each successor, why a merge is left unapplied.
var supersededMessages = map[laterCommitKind]string{
	laterAppliedMerge: "A later merge has superseded this one, and has not run its request. " +
		"To run the request, start the workflow manually with it.",
	laterIncompleteMerge: "A later merge has superseded this one, and has not applied the whole configuration. " +
		"To plan and apply the newest commit, run the workflow manually.",
	laterDirectPush: "A direct push has superseded this merge, and no job has applied that push. " +
		"To plan and apply the newest commit, run the workflow manually.",
}

// isSupersededByLaterCommit reports whether the job must leave the swarm to a later commit, and logs that. It also
// returns an error if the pull request's request or reviewed effects then remain unapplied. pull is zero for a direct
// push.
func (r *Runner) isSupersededByLaterCommit(ctx context.Context, pull forge.PullRequest) (bool, error) {
	next, err := r.classifyLaterCommits(ctx, pull)
	for attempt := 1; next == laterDirectPush && attempt < maxMergeLookups; attempt++ {
		<-r.After(mergeLookupDelay)
		next, err = r.classifyLaterCommits(ctx, pull)
	}
	if next == noSupersedingCommit || err != nil {
		return false, err
	}
	r.logf("A later commit on %s has superseded this one. %s", r.Job.Branch, nothingChangedMessage)
	if pull.Number == 0 {
		return true, nil
	}
	return true, r.checkSupersededMerge(ctx, pull, next)
}

func (r *Runner) checkSupersededMerge(ctx context.Context, pull forge.PullRequest, next laterCommitKind) error {
	c, err := r.findLatestJobComment(ctx, pull.Number)
	if err != nil || c.Status.hasSucceeded() {
		return err
	}
	unfinished, err := r.describeUnfinishedRequest(ctx, c)
	if err != nil {
		return err
	}
	if unfinished != "" { // The comment keeps its status, so that later jobs also report the request.
		r.logf("\nError: %s", unfinished)
		return ErrJobFailedAndLogged
	}
	if len(c.Request) == 0 && (next == laterAppliedMerge || !c.hasEffects()) {
		return nil
	}
	r.logf("\nError: Not applied. %s", supersededMessages[next])
	return r.reportRefusal(ctx, c, supersededMessages[next])
}

func (r *Runner) classifyLaterCommits(ctx context.Context, pull forge.PullRequest) (laterCommitKind, error) {
	branch, err := r.Forge.DefaultBranch(ctx)
	if err != nil || branch.HeadCommit == r.Job.Commit {
		return noSupersedingCommit, err
	}
	merged, err := r.recentMerges(ctx)
	if err != nil {
		return noSupersedingCommit, err
	}
	newest, err := r.findMergeOfCommit(ctx, merged, branch.HeadCommit)
	if err != nil {
		return noSupersedingCommit, err
	}
	next := noSupersedingCommit
	if newest.Number == 0 {
		next = laterDirectPush
	}
	for _, other := range merged {
		if !r.isMergedAfter(other, pull, newest) {
			continue
		}
		c, err := r.findLatestJobComment(ctx, other.Number)
		switch {
		case err != nil:
			return noSupersedingCommit, err
		case c.hasAppliedConfiguration() || c.statusIgnoringSignature() == statusApplying:
			return laterAppliedMerge, nil
		case c.statusIgnoringSignature().hasApplyStarted():
			next = laterIncompleteMerge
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
