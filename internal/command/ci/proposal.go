package ci

import (
	"context"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// proposal is the result of planning an open pull request.
type proposal struct {
	IsolatedResult
	request                           Request
	requestFiles, renamedRequestFiles []string
}

// planProposal plans the test merge of a pull request: in isolation, unless a maintainer has allowed a live plan.
func (r *Runner) planProposal(ctx context.Context, pull forge.PullRequest, asked commands) (p proposal, err error) {
	tree, err := r.Commits.TestMerge(ctx, r.branch.HeadCommit, pull.HeadCommit)
	if err != nil {
		return p, err
	}
	root, err := r.unpack(ctx, tree, "proposed")
	if err != nil {
		return p, err
	}
	if p.requestFiles, err = r.findAddedOrEditedRequestFiles(ctx, root, pull.Number); err != nil {
		return p, err
	}
	if p.renamedRequestFiles, err = r.findChangedRequestFiles(ctx, root, pull.Number, isOnlyRenamed); err != nil {
		return p, err
	}
	p.request, err = r.readSingleRequestFile(root, p.requestFiles)
	switch {
	case err != nil:
		p.Result = failedResult(err)
		return p, nil
	case asked.livePlanAllowedBy != "":
		r.logf("%s has allowed a live plan of commit %s.", asked.livePlanAllowedBy, pull.HeadCommit)
		p.Plan, p.Result = r.planLive(ctx, tree, p.request)
		return p, nil
	}
	p.IsolatedResult, err = r.planIsolated(ctx, pull, root, p.request)
	return p, err
}

func (r *Runner) planLive(ctx context.Context, tree string, request Request) (*Plan, Result) {
	if err := r.trust(ctx, tree); err != nil {
		return nil, failedResult(err)
	}
	if result := Validate(ctx, r.Cluster); result.Failed {
		return nil, result
	}
	return r.Cluster.Plan(ctx, request, review.Effects{})
}

func (r *Runner) planIsolated(ctx context.Context, pull forge.PullRequest, root string, request Request) (IsolatedResult, error) {
	changed, err := r.Forge.ChangedFiles(ctx, pull.Number)
	if err != nil {
		return IsolatedResult{}, err
	}
	if slices.ContainsFunc(changed, func(f forge.ChangedFile) bool { return f.Path == path.Join(r.ConfigDir, "known_hosts") }) {
		return IsolatedResult{NeedsLivePlan: []string{"It changes known_hosts, so it may reach other hosts."}}, nil
	}
	observation, observed := r.observe()
	if observation == nil {
		const reason = "The swarm could not be observed with the default branch's configuration:"
		return IsolatedResult{NeedsLivePlan: []string{reason, observed.Output}}, nil
	}
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil { // Its repositories get the pins.
		return IsolatedResult{}, err
	}
	planned, err := r.Cluster.PlanIsolated(ctx,
		IsolatedJob{Root: root, ConfigDir: r.ConfigDir, Observation: *observation, Request: request})
	r.logf("%s", planned.Result.Output)
	return planned, err
}

func (r *Runner) observeDefaultBranch(ctx context.Context) (*Observation, Result) {
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil {
		return nil, failedResult(err)
	}
	return r.Cluster.Observe(ctx)
}
