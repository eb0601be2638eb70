package ci

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

func (r *Runner) planPullRequest(ctx context.Context, branch forge.Branch) error {
	pull, isCurrent, err := r.currentPullRequest(ctx)
	if !isCurrent {
		return err
	}
	if pull.Target != branch.Name {
		r.logf("This pull request is only validated, since its target is not %s.", branch.Name)
		return Validate(ctx, r.Cluster).Err()
	}
	files, err := r.requestFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	var request Request
	var p *Plan
	result := Validate(ctx, r.Cluster)
	if !result.Failed {
		request, p, result = r.planFiles(ctx, files, review.Effects{}, false)
	}
	if _, isCurrent, err := r.currentPullRequest(ctx); !isCurrent { // planning takes time
		return err
	}
	c, err := r.findComment(ctx, pull.Number)
	if err != nil {
		return err
	}
	if p == nil {
		c.plan = "" // the record stays, so that an approval outlasts a temporary failure
		message := fmt.Sprintf("requeen could not plan commit %s.%s", r.Job.Commit, codeBlock(result.Output))
		return cmp.Or(r.write(ctx, c, planFailed, message), ErrFailed)
	}
	isDrift, err := r.isDrift(ctx, pull.Number, files, p)
	if err != nil {
		return err
	}
	if isDrift { // without effects in the record, an approval covers none
		r.logf("\n%s", driftMessage)
		c.record, c.plan = record{Commit: r.Job.Commit}, ""
		return cmp.Or(r.write(ctx, c, planned, driftMessage+p.warning()+codeBlock(result.Output)), p.check())
	}
	renamed, err := r.changedRequests(ctx, pull.Number, isOnlyRenamed)
	if err != nil {
		return err
	}
	if len(renamed) > 0 {
		p.Markdown = renamedMessage + codeBlock(words.List(renamed)) + p.Markdown
	}
	return cmp.Or(r.showPlan(ctx, c, request, p), p.check())
}

// currentPullRequest reports whether the job may still write the comment.
func (r *Runner) currentPullRequest(ctx context.Context) (pull forge.PullRequest, isCurrent bool, err error) {
	if pull, err = r.Forge.PullRequest(ctx, r.Job.Number); err != nil {
		return pull, false, err
	}
	if isCurrent = pull.IsOpen && pull.Head == r.Job.Commit; !isCurrent {
		r.logf("The pull request is closed or has a newer commit, so this job leaves its comment as it is.")
	}
	return pull, isCurrent, nil
}

// planFiles plans the request in a pull request's files, or its continuation if it has started.
func (r *Runner) planFiles(ctx context.Context, files []string, reviewed review.Effects, hasStarted bool) (Request, *Plan, Result) {
	request, err := r.readRequest(files)
	if err != nil {
		r.logf("Error: %v", err)
		return nil, nil, Result{Failed: true, Output: "Error: " + err.Error()}
	}
	toPlan := request
	if hasStarted && len(request) > 0 {
		toPlan, reviewed = request.continuation(), review.Effects{}
	}
	p, result := r.Cluster.Plan(ctx, toPlan, reviewed)
	return request, p, result
}

func (r *Runner) showPlan(ctx context.Context, c *comment, request Request, p *Plan) error {
	previous := c.record
	c.record, c.plan = record{Commit: r.Job.Commit, Request: request, Effects: p.Effects}, p.Markdown
	if p.Lifetime > 0 {
		c.ExpiresAt = p.PlannedAt.Add(p.Lifetime)
	}
	if len(request) > 0 {
		c.plan = "The request is:" + codeBlock(request.String()) + c.plan
	}
	message := fmt.Sprintf("This is the plan of commit %s.", c.Commit)
	switch isSameCommit := previous.Commit == c.Commit; {
	case isSameCommit && slices.Equal(previous.Request, request) && len(previous.differences(p.Effects)) == 0:
		c.ShownAt, c.Effects.Deletions = previous.ShownAt, previous.Effects.Deletions // an approval may precede this plan
	case isSameCommit:
		message += " Its effects have changed since the last plan, so earlier approvals do not count."
	}
	message += p.warning()
	if c.ShownAt.IsZero() { // only the forge's response tells since when the effects can be read
		if err := r.write(ctx, c, planned, message); err != nil {
			return err
		}
		c.ShownAt = r.Forge.ServerTime()
	}
	return r.write(ctx, c, planned, message)
}

// needsApproval reports whether a plan does more than a scheduled backup does.
func needsApproval(request Request, effects review.Effects) bool {
	return len(request) > 0 || !effects.IsEmpty()
}
