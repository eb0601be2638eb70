package ci

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/forge"
)

// A forge may start the job of a push before it lists the pull request as merged, so the job asks several times.
const (
	maxMergeLookups  = 4
	mergeLookupDelay = 2 * time.Second
)

// recentMerges returns the pull requests that were recently merged into the default branch, newest first.
func (r *Runner) recentMerges(ctx context.Context) ([]forge.PullRequest, error) {
	merged, err := r.Forge.RecentlyMerged(ctx)
	merged = lists.Filter(merged, func(p forge.PullRequest) bool { return p.TargetBranch == r.defaultBranch })
	slices.SortStableFunc(merged, func(a, b forge.PullRequest) int { return b.MergedAt.Compare(a.MergedAt) })
	return merged, err
}

// placeholderPullMergedAt returns a placeholder for a pull request, with which a job that has no merge can call
// mergesBefore.
func placeholderPullMergedAt(t time.Time) forge.PullRequest { return forge.PullRequest{MergedAt: t} }

// mergesBefore returns the recent merges that precede pull, newest first.
func (r *Runner) mergesBefore(ctx context.Context, pull forge.PullRequest) ([]forge.PullRequest, error) {
	merged, err := r.recentMerges(ctx)
	return lists.Filter(merged, func(other forge.PullRequest) bool { return r.isMergedBefore(other, pull) }), err
}

// isMergedBefore reports whether other precedes the job's pull request. The times do not order the pull requests that
// a merge queue has merged with one push.
func (r *Runner) isMergedBefore(other, pull forge.PullRequest) bool {
	if other.Number == pull.Number {
		return false
	}
	return other.MergedAt.Before(pull.MergedAt) || slices.Contains(r.Job.PushedCommits, other.MergeCommit)
}

// findMergeOfJob returns the pull request whose merge has created the job's commit, or the zero value for a direct
// push.
func (r *Runner) findMergeOfJob(ctx context.Context) (forge.PullRequest, error) {
	for attempt := 1; ; attempt++ {
		merged, err := r.recentMerges(ctx)
		if err != nil {
			return forge.PullRequest{}, err
		}
		pull, err := r.findMergeOfCommit(ctx, merged, r.Job.Commit)
		if err != nil || pull.Number != 0 {
			return pull, err
		}
		if attempt == maxMergeLookups {
			return pull, r.checkNewestMergeNamesCommit(ctx, merged)
		}
		<-r.After(mergeLookupDelay)
	}
}

// findMergeOfCommit returns the pull request in merged whose merge has created a commit, or the zero value.
func (r *Runner) findMergeOfCommit(
	ctx context.Context, merged []forge.PullRequest, commit string,
) (forge.PullRequest, error) {
	if pull := lists.Find(merged, func(p forge.PullRequest) bool { return p.MergeCommit == commit }); pull.Number != 0 {
		return pull, nil
	}
	number, err := r.Forge.FindRebasedMerge(ctx, commit)
	return lists.Find(merged, func(p forge.PullRequest) bool { return p.Number == number }), err
}

// checkNewestMergeNamesCommit fails if the forge names no commit for the newest merge, so that the job's commit may belong to it.
func (r *Runner) checkNewestMergeNamesCommit(ctx context.Context, merged []forge.PullRequest) error {
	if len(merged) == 0 || merged[0].MergeCommit != "" {
		return nil
	}
	number := merged[0].Number
	if c, err := r.findLatestJobComment(ctx, number); err != nil || c.statusIgnoringSignature().hasMergeResult() {
		return err
	}
	return newDiagnostic(fmt.Sprintf("%s names no merge commit for pull request %d", r.Job.Forge, number),
		"The job can't tell whether that pull request approves this commit. "+nothingChangedMessage,
		"rerun the job. If it fails again, run the workflow manually")
}
