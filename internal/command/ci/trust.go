package ci

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/forge"
)

// DetectJob returns the job that the environment describes, and refuses one whose secrets a branch can use.
func DetectJob(getenv func(string) string) (forge.CIJob, error) {
	job, err := forge.DetectJob(getenv)
	switch {
	case errors.Is(err, forge.ErrBranchesGetSecrets):
		return job, branchesGetSecretsError(job.Forge)
	case err != nil:
		return job, newDiagnostic("requeen ci can't find the forge", words.Sentence(err.Error()),
			"outside CI, use requeen plan. To set up a workflow or a timer: requeen init -ci=FORGE")
	}
	return job, nil
}

func branchesGetSecretsError(kind forge.Kind) error {
	return newDiagnostic("Any branch can use the secrets of this workflow",
		"requeen ci runs only in a job of the default branch whose secrets no other branch gets, or from a timer. "+
			nothingChangedMessage,
		"replace the keys, and set up CI again: requeen init -ci="+strings.ToLower(string(kind)))
}

// checkOnlyDefaultBranchHasAccess fails if the forge shows a way to the secrets that needs no review.
func (r *Runner) checkOnlyDefaultBranchHasAccess(ctx context.Context) error {
	const consequence = "Every writer could therefore reach the hosts. " + nothingChangedMessage
	switch b := r.branch; {
	case r.Job.IsOnRunner() && r.Job.Branch != b.Name:
		return branchesGetSecretsError(r.Job.Forge)
	case b.HowToProtect != "":
		return newDiagnostic(fmt.Sprintf("The branch %s is not protected", b.Name), consequence, b.HowToProtect)
	case b.HowToRequireReviews != "" && !r.MergeCountsAsApproval:
		return newDiagnostic(fmt.Sprintf("The branch %s needs no review", b.Name), consequence, b.HowToRequireReviews)
	}
	remedy, err := r.Forge.FindOpenSecrets(ctx, r.branch.Name, HiddenSecretEnvNames)
	if remedy != "" {
		return newDiagnostic("The secrets are open to other branches than "+r.branch.Name, consequence, remedy)
	}
	return err
}

// checkStarterIsMaintainer fails unless a maintainer has started the job. On a trusted machine, the user has the keys
// anyway.
func (r *Runner) checkStarterIsMaintainer(ctx context.Context) error {
	if !r.Job.IsOnRunner() {
		return nil
	}
	if r.Job.Starter != "" {
		if role, err := r.roleOf(ctx, r.Job.Starter); err != nil || role == forge.Maintainer {
			return err
		}
	}
	return newDiagnostic(fmt.Sprintf("%q is not a maintainer", r.Job.Starter),
		"A manual run needs no review, so only a maintainer may start one. "+nothingChangedMessage,
		"ask a maintainer, or open a pull request with the request")
}
