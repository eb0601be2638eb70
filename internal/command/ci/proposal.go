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
	// lacksObservation is set if the default branch's configuration could not observe the swarm.
	lacksObservation bool
}

// planProposal plans the test merge of a pull request: in isolation, unless a maintainer has allowed a live plan.
func (r *Runner) planProposal(
	ctx context.Context, pull forge.PullRequest, asked commands, reviewed review.Effects,
) (p proposal, err error) {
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
		p.Plan, p.Result = r.planLive(ctx, tree, p.request, reviewed)
		return p, nil
	}
	err = r.planIsolated(ctx, pull, IsolatedJob{Root: root, ConfigDir: r.ConfigDir, Request: p.request, Reviewed: reviewed}, &p)
	return p, err
}

func (r *Runner) planLive(ctx context.Context, tree string, request Request, reviewed review.Effects) (*Plan, Result) {
	if err := r.trust(ctx, tree); err != nil {
		return nil, failedResult(err)
	}
	if result := Validate(ctx, r.Cluster); result.Failed {
		return nil, result
	}
	return r.Cluster.Plan(ctx, request, reviewed)
}

// planIsolated completes a job, and puts its result into p.
func (r *Runner) planIsolated(ctx context.Context, pull forge.PullRequest, job IsolatedJob, p *proposal) error {
	changed, err := r.Forge.ChangedFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(changed, func(f forge.ChangedFile) bool { return f.Path == path.Join(r.ConfigDir, "known_hosts") }) {
		p.NeedsLivePlan = []string{"It changes known_hosts, so it may reach other hosts."}
		return nil
	}
	observation, observed := r.observe()
	if p.lacksObservation = observation == nil; p.lacksObservation {
		p.NeedsLivePlan = []string{"The swarm could not be observed with the default branch's configuration:", observed.Output}
		return nil
	}
	role, err := r.roleOf(ctx, pull.Author)
	if err != nil {
		return err
	}
	job.SkipsPins = role < forge.Writer
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil { // Its repositories get the pins.
		return err
	}
	job.Observation = *observation
	p.IsolatedResult, err = r.Cluster.PlanIsolated(ctx, job)
	r.logf("%s", p.Result.Output)
	return err
}

func (r *Runner) observeDefaultBranch(ctx context.Context) (*Observation, Result) {
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil {
		return nil, failedResult(err)
	}
	return r.Cluster.Observe(ctx)
}
