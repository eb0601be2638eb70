package ci

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// unappliedMerge is a merged pull request that changes an input of the plan, and after which no job has applied the
// whole configuration. It was refused, has failed, or was never planned.
type unappliedMerge struct {
	pull       forge.PullRequest
	comment    *comment
	hasRequest bool
}

func (m unappliedMerge) String() string {
	return fmt.Sprintf("Pull request %d is merged, but has not been applied.", m.pull.Number)
}

func describeUnappliedMerges(merges []unappliedMerge) string {
	return strings.Join(lists.Map(merges, unappliedMerge.String), "\n")
}

// mayHaveChangesIn reports whether a plan may contain changes of the merge. It returns false if the merge's reviewed
// changes were made in another way, such as from a workstation, so that drift is not blamed on the merge.
func (m unappliedMerge) mayHaveChangesIn(p *Plan) bool {
	if p.Effects.HasOnlyRoutineBackups() {
		return false
	}
	reviewed := m.comment.record
	if m.hasRequest || !reviewed.listsAllChangesOf(m.pull.HeadCommit) {
		return true
	}
	return slices.ContainsFunc(reviewed.Effects.Changes, func(old review.Change) bool {
		return slices.ContainsFunc(p.Effects.Changes, func(change review.Change) bool { return change.Text == old.Text })
	})
}

// mayNeedOwnApprovalIn reports whether a plan may use a change of the merge that no other approval covers. The plan of
// a request may run a changed hook, or install it with a schedule, without listing the change.
func (m unappliedMerge) mayNeedOwnApprovalIn(p *Plan, request Request) bool {
	needsOwnApproval := func(c review.Change) bool { return c.NeedsOwnApproval }
	planned, mayUseUnlisted := lists.Filter(p.Effects.Changes, needsOwnApproval), len(request) > 0
	if m.hasRequest || !m.comment.listsAllChangesOf(m.pull.HeadCommit) {
		return mayUseUnlisted || len(planned) > 0
	}
	return slices.ContainsFunc(lists.Filter(m.comment.Effects.Changes, needsOwnApproval), func(old review.Change) bool {
		return mayUseUnlisted || slices.ContainsFunc(planned, func(c review.Change) bool { return c.Text == old.Text })
	})
}

// mergesInPlan returns the merges whose changes a plan may apply.
func mergesInPlan(merges []unappliedMerge, p *Plan) []unappliedMerge {
	return lists.Filter(merges, func(m unappliedMerge) bool { return !p.OmitsConfiguration && m.mayHaveChangesIn(p) })
}

// findUnappliedMergesBefore returns the unapplied merges before pull. It does not look for any if the plan needs no
// approval.
func (r *Runner) findUnappliedMergesBefore(
	ctx context.Context, pull forge.PullRequest, request Request, p *Plan,
) ([]unappliedMerge, error) {
	if !needsApproval(request, p.Effects) {
		return nil, nil
	}
	return r.findUnappliedMerges(ctx, r.mergesBefore(pull), p.ConfigInputFiles)
}

// findUnappliedMerges returns the unapplied merges among merged, which is sorted newest first.
func (r *Runner) findUnappliedMerges(
	ctx context.Context, merged []forge.PullRequest, inputs []string,
) (unapplied []unappliedMerge, err error) {
	for _, pull := range merged {
		c, err := r.findLatestJobComment(ctx, pull.Number)
		if err != nil {
			return nil, err
		}
		if c.hasAppliedConfiguration() || c.FoundOnlyDrift { // That job has accounted for all earlier merges.
			break
		}
		changesInput, err := r.pullChangesPlanInputFile(ctx, pull.Number, inputs)
		if err != nil {
			return nil, err
		}
		if !changesInput {
			continue
		}
		files, err := r.findAddedOrEditedRequestFiles(ctx, r.trustedRoot, pull.Number)
		if err != nil {
			return nil, err
		}
		hasRequest := len(files) > 0 || len(c.Request) > 0
		unapplied = append(unapplied, unappliedMerge{pull: pull, comment: c, hasRequest: hasRequest})
	}
	return unapplied, nil
}

// checkNoConfigLeftUnapplied fails if the applied plan of pull has omitted the configuration, as the restore of one volume does,
// and pull or an earlier merge has changes that are therefore still unapplied. The comment then says so above applyLog.
func (r *Runner) checkNoConfigLeftUnapplied(
	ctx context.Context, pull forge.PullRequest, c *comment, inputs []string, applyLog string,
) error {
	if !c.OmitsConfiguration {
		return nil
	}
	unapplied, err := r.findUnappliedMerges(ctx, append([]forge.PullRequest{pull}, r.mergesBefore(pull)...), inputs)
	if err != nil || len(unapplied) == 0 {
		return err
	}
	r.logf("\nThe request has not applied the configuration. Planning again, without the request.")
	p, _ := r.Cluster.Plan(ctx, nil, review.Effects{})
	if p == nil {
		return ErrJobFailedAndLogged
	}
	unapplied = mergesInPlan(unapplied, p)
	if len(unapplied) == 0 {
		return nil
	}
	problem := describeUnappliedMerges(unapplied) + "\n" + r.manualRunInstructions(nil, p)
	r.logf("\nError: %s", problem)
	message := "**But only the request, and not the configuration.**" + redactedCodeBlock(problem) + applyLog
	return cmp.Or(r.writeMergeResultToComment(ctx, c, c.Status, message), ErrJobFailedAndLogged)
}

// commentResultOnEarlierMerges writes the result of the job of pull request number to the comments of the merges whose
// changes that job has included. It skips merges with a request, which the job has not run.
func (r *Runner) commentResultOnEarlierMerges(
	ctx context.Context, earlier []unappliedMerge, number int64, s pullRequestStatus,
) (err error) {
	message := fmt.Sprintf("The apply of pull request %d included these changes. Its comment has the log.", number)
	for _, merge := range earlier {
		if !merge.hasRequest {
			err = cmp.Or(err, r.writeMergeResultToComment(ctx, merge.comment, s, message))
		}
	}
	return err
}
