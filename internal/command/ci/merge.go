package ci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// applyPendingMerges applies or refuses the pending merges, in order. If the newest commit is a direct push that no
// pass has checked, it checks that instead.
func (r *Runner) applyPendingMerges(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		isMerge, err := r.isHeadAMerge(ctx)
		if err != nil {
			return err
		}
		if isMerge {
			return r.forEachPendingMerge(ctx, r.planAndApplyOrRefuseMerge)
		}
		notes, err := r.Forge.CommitNotes(ctx, r.branch.HeadCommit)
		if err != nil || slices.Contains(notes, r.checkedNote()) || r.IsManual { // A manual run plans that commit itself.
			return err
		}
		if attempt == maxMergeLookups {
			break
		}
		<-r.After(mergeLookupDelay)
		if err := r.readDefaultBranch(ctx); err != nil {
			return err
		}
	}
	superseded := r.forEachPendingMerge(ctx, r.refuseSupersededMerge)
	if superseded != nil && !errors.Is(superseded, ErrJobFailedAndLogged) {
		return superseded
	}
	failure := r.logError(r.checkDirectPushNeedsNoApproval(ctx))
	return cmp.Or(r.setStatusOfDefaultBranch(ctx, r.branch.HeadCommit, failure),
		r.Forge.AddCommitNote(ctx, r.branch.HeadCommit, r.checkedNote()), superseded, failure)
}

// checkedNote returns the note on a direct push that a pass has checked. It is signed, since others can write notes too.
func (r *Runner) checkedNote() string {
	return fmt.Sprintf("requeen ci has checked this push: %.32s", r.commentSignature(0, 0, "", r.branch.HeadCommit))
}

// setStatusOfDefaultBranch shows a result on its commit, because another event than that commit's may have started the pass.
func (r *Runner) setStatusOfDefaultBranch(ctx context.Context, commit string, failure error) error {
	status := forge.Status{Name: r.statusName(), State: forge.Success, Description: "requeen ci has succeeded."}
	if failure != nil {
		status.State, status.Description = forge.Failure, "requeen ci has failed. See the pull request or the log."
	}
	err := r.Forge.SetStatus(ctx, forge.CommitOn(r.branch.Name, commit), status)
	if forge.IsForbidden(err) { // GitLab allows it only to those who may change the branch.
		return nil
	}
	return err
}

// forEachPendingMerge calls conclude for each pending merge, oldest first. To keep that order, it stops at an error
// that has left a merge without a result.
func (r *Runner) forEachPendingMerge(ctx context.Context, conclude func(context.Context, pendingMerge) error) error {
	pending, failure := r.findPendingMerges(ctx)
	for _, m := range pending {
		err := conclude(ctx, m)
		if err != nil && !errors.Is(err, ErrJobFailedAndLogged) {
			return err
		}
		failure = cmp.Or(failure, err)
		if m.comment.id != 0 && ctx.Err() == nil && slices.Contains(r.history, m.pull.MergeCommit) {
			failure = cmp.Or(failure, r.setStatusOfDefaultBranch(ctx, m.pull.MergeCommit, err))
		}
	}
	return failure
}

// refuseSupersededMerge concludes a merge that a direct push has followed, and may have reverted.
func (r *Runner) refuseSupersededMerge(ctx context.Context, m pendingMerge) error {
	const message = "A direct push has superseded this merge. To plan and apply the newest commit, start a manual run."
	switch c := m.comment; {
	case c.id == 0:
		return nil
	case len(c.Request) == 0 && !c.hasEffects():
		return r.writeMergeResultToComment(ctx, c, statusRefused, message)
	}
	r.logf("\nError: Pull request %d is not applied. %s", m.pull.Number, message)
	return r.reportRefusal(ctx, m.comment, message)
}

// checkDirectPushNeedsNoApproval applies nothing, and fails if the commit's plan would need an approval.
func (r *Runner) checkDirectPushNeedsNoApproval(ctx context.Context) error {
	r.logf("\n== Commit %s ==", r.branch.HeadCommit)
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil {
		return err
	}
	p, result := r.Cluster.Plan(ctx, nil, review.Effects{})
	if p == nil {
		return ErrJobFailedAndLogged
	}
	if !needsApproval(nil, p.Effects) {
		r.logf("This commit changes nothing in the swarm.")
		if p.HasSteps && !result.Failed { // Planning checks the applications only if the plan has no steps.
			result = r.Cluster.CheckApplicationsWithoutApplying(ctx)
		}
		return result.Err()
	}
	r.logf("\nThis commit belongs to no pull request, so nobody has approved its plan. %s", nothingChangedMessage)
	r.logf("%s", r.manualRunInstructions(nil, p))
	return ErrJobFailedAndLogged
}

// plannedMerge is a merge that has been planned.
type plannedMerge struct {
	pull         forge.PullRequest
	comment      *comment
	requestFiles []string
	request      Request
	plan         *Plan
	planResult   Result
	// allUnappliedMerges lists the earlier merges that are unapplied, and earlierUnappliedMerges those of them whose
	// changes the plan may apply.
	allUnappliedMerges, earlierUnappliedMerges []unappliedMerge
}

// planAndApplyOrRefuseMerge plans the commit of a merge, and applies or refuses the plan.
func (r *Runner) planAndApplyOrRefuseMerge(ctx context.Context, m pendingMerge) error {
	pull, c := m.pull, m.comment
	if c.id == 0 && pull.Number != r.merges[0].Number {
		// It may be older than the pipeline. The next merge's plan has its changes, and so shows whether they are missing.
		return r.refuseIfItHasRequest(ctx, m)
	}
	r.logf("\n== Merge of pull request %d ==", pull.Number)
	commit, err := r.findCommitOfMerge(ctx, pull)
	if err != nil {
		return err
	}
	if commit == "" {
		return r.refuseForError(ctx, c, errors.New("the default branch does not have the commit of this merge"))
	}
	if err := r.trust(ctx, commit); err != nil {
		return r.refuseForError(ctx, c, err)
	}
	files, err := r.findAddedOrEditedRequestFiles(ctx, r.trustedRoot, pull.Number)
	if err != nil {
		return err
	}
	request, err := r.readSingleRequestFile(r.trustedRoot, files)
	if err == nil && len(request) > 0 && commit != r.branch.HeadCommit && !c.statusIgnoringSignature().hasApplyStarted() {
		err = r.checkRequestIsNotWithdrawn(ctx, files[0])
	}
	if err != nil {
		return r.refuseForError(ctx, c, err)
	}
	p, result := r.planMerge(ctx, m, request)
	// While the plan waited for the lock, a pass on another machine may have concluded the merge.
	if now, err := r.findLatestJobComment(ctx, pull.Number); err != nil || now.Status != c.Status {
		return cmp.Or(err, errors.New("another pass is working on the same merges. Let only one run at a time"))
	}
	if p == nil {
		return r.reportRefusal(ctx, c, "Planning has failed. "+retryAdvice+failedOutputMarkdown(result.Output))
	}
	earlier, err := r.findUnappliedMergesBefore(ctx, pull, request, p)
	if err != nil {
		return err
	}
	return r.applyIfApproved(ctx, plannedMerge{
		pull: pull, comment: c, requestFiles: files, request: request,
		plan: p, planResult: result, allUnappliedMerges: earlier, earlierUnappliedMerges: mergesInPlan(earlier, p),
	})
}

// checkRequestIsNotWithdrawn fails if a later commit has deleted a request's file, as a revert does.
func (r *Runner) checkRequestIsNotWithdrawn(ctx context.Context, file string) error {
	root, err := r.unpack(ctx, r.branch.HeadCommit, "newest")
	if err == nil {
		_, err = os.Lstat(filepath.Join(root, r.ConfigDir, file))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("a later commit has deleted %s. If you still want that request, open another pull request", file)
	}
	return err
}

// planMerge plans a merge's request from the reviewed backup. If an earlier pass has started the request, it plans its
// continuation instead.
func (r *Runner) planMerge(ctx context.Context, m pendingMerge, request Request) (*Plan, Result) {
	var reviewed review.Effects
	if m.comment.Commit == m.pull.HeadCommit {
		reviewed = m.comment.Effects
	}
	if m.comment.statusIgnoringSignature().hasApplyStarted() && len(request) > 0 {
		request, reviewed = request.requestAfterInterruption(), review.Effects{Boots: reviewed.Boots}
	}
	return r.Cluster.Plan(ctx, request, reviewed)
}

// refuseIfItHasRequest refuses a merge that was never planned if it has a request, which no later plan would show.
func (r *Runner) refuseIfItHasRequest(ctx context.Context, m pendingMerge) error {
	changed, err := r.Forge.ChangedFiles(ctx, m.pull.Number)
	isRequest := func(f forge.ChangedFile) bool { return f.HasNewContent && r.isRequestFile(f.Path) }
	if err != nil || !slices.ContainsFunc(changed, isRequest) {
		return err
	}
	return r.refuseForError(ctx, m.comment, fmt.Errorf("pull request %d was merged before its request was planned. "+
		"To apply the request, start a manual run with it", m.pull.Number))
}

func (r *Runner) refuseForError(ctx context.Context, c *comment, cause error) error {
	if ctx.Err() != nil { // The merge stays pending.
		return ctx.Err()
	}
	output := failedResult(cause).Output
	r.logf("%s", output)
	return r.reportRefusal(ctx, c, failedOutputMarkdown(output))
}

func (r *Runner) applyIfApproved(ctx context.Context, m plannedMerge) error {
	isUnrelated, err := r.hasEffectsWithoutInputChange(ctx, m.pull.Number, m.requestFiles, m.plan)
	if err != nil {
		return err
	}
	m.comment.FoundOnlyDrift = isUnrelated && len(m.earlierUnappliedMerges) == 0
	if m.comment.FoundOnlyDrift { // The status is not "applied", because the swarm differs from the configuration.
		r.logf("\n%s\n%s", driftMessage, r.manualRunInstructions(nil, m.plan))
		return r.writeMergeResultToComment(ctx, m.comment, statusRefused,
			driftMessage+collapsedCodeBlock("The drift", m.planResult.Output))
	}
	reason, err := r.whyMergeDoesNotApprovePlan(ctx, m.pull, m.comment, m.request, m.plan)
	if isUnrelated && reason != "" && m.comment.Status == statusPlanned && m.comment.planMarkdown == "" {
		reason = "This pull request changes neither the configuration nor a request, so its approval covers no changes."
	}
	if err == nil && reason == "" {
		reason, err = r.whyEarlierMergesNeedOwnApproval(ctx, m)
	}
	switch {
	case err != nil:
		return err
	case reason == "":
		return r.applyAndReport(ctx, m, m.comment.Effects)
	case needsApproval(m.request, m.plan.Effects):
		return r.refuseUnapproved(ctx, m, reason)
	}
	return r.finishMergeNeedingNoApproval(ctx, m)
}

// refuseUnapproved reports why a plan is not approved, and how to apply it manually.
func (r *Runner) refuseUnapproved(ctx context.Context, m plannedMerge, reason string) error {
	if len(m.earlierUnappliedMerges) > 0 {
		reason = describeUnappliedMerges(m.earlierUnappliedMerges) + "\n" + reason
	}
	request := m.request
	if m.comment.statusIgnoringSignature().hasApplyStarted() {
		request = request.requestAfterInterruption()
	}
	instructions := r.manualRunInstructions(request, m.plan)
	r.logf("\n%s\n%s\n%s", reason, nothingChangedMessage, instructions)
	return r.reportRefusal(ctx, m.comment,
		redactedCodeBlock(reason+"\n\n"+instructions)+collapsedCodeBlock("The current plan", m.planResult.Output))
}

// finishMergeNeedingNoApproval ends a merge that needs no approval and has none. It stops nothing, and deletes no backup.
func (r *Runner) finishMergeNeedingNoApproval(ctx context.Context, m plannedMerge) error {
	result := m.planResult
	isSafeToFinish := len(m.plan.Effects.Interruptions) == 0 && !result.Failed
	finishesEarlierJob := m.comment.Status.hasApplyStarted() && isSafeToFinish
	if !m.plan.HasSteps || finishesEarlierJob {
		return r.applyAndReport(ctx, m, review.Effects{})
	}
	if !result.Failed {
		result = r.Cluster.CheckApplicationsWithoutApplying(ctx)
	}
	if result.Failed {
		return r.reportRefusal(ctx, m.comment, "The swarm has a problem."+failedOutputMarkdown(result.Output))
	}
	const message = "The merge changes nothing in the swarm. The schedule will make any backups that are due."
	r.logf(message)
	return r.writeMergeResultToComment(ctx, m.comment, statusApplied, message)
}

// reportRefusal writes to the comment that the job has changed nothing, and returns an error.
func (r *Runner) reportRefusal(ctx context.Context, c *comment, message string) error {
	next := statusRefused
	if c.statusIgnoringSignature().hasApplyStarted() { // A retry must also know that the apply has started.
		next = statusApplyFailed
	}
	c.FoundOnlyDrift = false
	return cmp.Or(r.writeMergeResultToComment(ctx, c, next, "The last job has changed nothing. "+message), ErrJobFailedAndLogged)
}

const retryAdvice = "Unless another merge has followed, you can try again with the comment `" + retryCommand + "`."

const applyingMessage = "If no job is running, the job was killed before it could report its result."

func (r *Runner) applyAndReport(ctx context.Context, m plannedMerge, approved review.Effects) error {
	m.comment.OmitsConfiguration = m.plan.OmitsConfiguration
	if err := r.writeComment(ctx, m.comment, statusApplying, applyingMessage); err != nil {
		return err
	}
	result := r.Cluster.Apply(ctx, approved)
	next, message := statusApplied, collapsedCodeBlock("Log", result.Output)
	if result.Failed {
		next, message = statusApplyFailed, retryAdvice+failedOutputMarkdown(result.Output)
	}
	err := cmp.Or(r.writeMergeResultToComment(ctx, m.comment, next, message),
		r.commentResultOnEarlierMerges(ctx, m.earlierUnappliedMerges, m.pull.Number, next), result.Err())
	if err != nil {
		return err
	}
	return r.checkNoConfigLeftUnapplied(ctx, m.pull, m.comment, m.plan.ConfigInputFiles, message)
}
