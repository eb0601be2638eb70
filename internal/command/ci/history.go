package ci

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/forge"
)

// A forge may move the branch before it lists the pull request as merged, so a pass asks several times.
const (
	maxMergeLookups  = 4
	mergeLookupDelay = 2 * time.Second
)

// readDefaultBranch reads the branch, its history and its recent merges.
func (r *Runner) readDefaultBranch(ctx context.Context) error {
	merged, err := r.Forge.RecentlyMerged(ctx) // They are read first, so that the branch contains them all.
	if err != nil {
		return err
	}
	if r.branch, err = r.Forge.DefaultBranch(ctx); err != nil {
		return err
	}
	r.history, err = r.Commits.History(ctx, r.branch.HeadCommit)
	r.merges = lists.Filter(merged, func(p forge.PullRequest) bool { return p.TargetBranch == r.branch.Name })
	slices.SortStableFunc(r.merges, func(a, b forge.PullRequest) int { // Merges can have the same time.
		return cmp.Or(b.MergedAt.Compare(a.MergedAt),
			slices.Index(r.history, a.MergeCommit)-slices.Index(r.history, b.MergeCommit))
	})
	return err
}

// mergesBefore returns the recent merges that precede pull, newest first. All of them precede an open pull request.
func (r *Runner) mergesBefore(pull forge.PullRequest) []forge.PullRequest {
	return r.merges[slices.IndexFunc(r.merges, func(p forge.PullRequest) bool { return p.Number == pull.Number })+1:]
}

// isHeadAMerge reports whether the default branch's newest commit is the result of a pull request.
func (r *Runner) isHeadAMerge(ctx context.Context) (bool, error) {
	if slices.ContainsFunc(r.merges, func(p forge.PullRequest) bool { return p.MergeCommit == r.branch.HeadCommit }) {
		return true, nil
	}
	number, err := r.Forge.FindRebasedMerge(ctx, r.branch.HeadCommit)
	return slices.ContainsFunc(r.merges, func(p forge.PullRequest) bool { return p.Number == number }), err
}

// findCommitOfMerge returns the default branch's commit right after a merge, or "" if the branch no longer has it.
func (r *Runner) findCommitOfMerge(ctx context.Context, pull forge.PullRequest) (string, error) {
	if slices.Contains(r.history, pull.MergeCommit) {
		return pull.MergeCommit, nil
	}
	for _, commit := range r.history {
		if number, err := r.Forge.FindRebasedMerge(ctx, commit); err != nil || number == pull.Number {
			return commit, err
		}
	}
	return "", nil
}

// pendingMerge is a merged pull request that has no result, or whose retry somebody has asked for.
type pendingMerge struct {
	pull    forge.PullRequest
	comment *comment
}

// findPendingMerges returns the merges after the newest one that has a result, oldest first. A result without a
// valid signature may be forged, or be from before a change of the keys. So it hides no older merge with a signed plan.
func (r *Runner) findPendingMerges(ctx context.Context) (pending []pendingMerge, err error) {
	isBeforeUnsignedResult := false
	for i, pull := range r.merges {
		c, err := r.findLatestJobComment(ctx, pull.Number)
		if err != nil {
			return nil, err
		}
		asked, err := r.findCommands(ctx, pull, c)
		if err != nil {
			return nil, err
		}
		status := c.statusIgnoringSignature()
		// The retry of an older merge would undo the later ones.
		isOfFormerAccount := c.id == 0 && r.hasUnsignedResult(c) // Its commands may have been followed.
		isRetried := i == 0 && asked.lastID > c.LastCommandID && !status.hasSucceeded() && !isOfFormerAccount
		if c.Status.hasMergeResult() && !isRetried {
			break
		}
		if c.Status == "" && !isRetried && (isBeforeUnsignedResult || r.hasUnsignedResult(c)) {
			isBeforeUnsignedResult = true
			continue
		}
		c.LastCommandID = asked.lastID
		pending = slices.Insert(pending, 0, pendingMerge{pull: pull, comment: c})
		if isRetried && status.hasMergeResult() {
			break
		}
	}
	return pending, nil
}

// hasUnsignedResult reports whether the comment of the passes shows a result. If there is none, that of any account counts,
// since a new token may have another one.
func (r *Runner) hasUnsignedResult(c *comment) bool {
	if c.id != 0 {
		return c.unverifiedStatus.hasMergeResult()
	}
	return slices.ContainsFunc(c.thread, func(found forge.Comment) bool {
		other := r.parseComment(c.pullNumber, found)
		return other != nil && other.unverifiedStatus.hasMergeResult()
	})
}
