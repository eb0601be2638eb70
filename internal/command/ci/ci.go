// Package ci implements requeen ci, which plans pull requests and applies their merges in a CI job. It accesses the
// swarm only through Cluster.
//
// A pull request's comment holds the reviewed effects in a signed record. The job of the merge plans again, and applies
// the new plan if approvals cover it.
package ci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// Cluster runs requeen's commands on the checked-out configuration. Each method writes its output to the job's log.
type Cluster interface {
	// Validate checks that the configuration is valid.
	Validate(ctx context.Context) Result
	// CheckFormat checks that the configuration's files are formatted.
	CheckFormat(ctx context.Context) Result
	// Plan makes a plan for a request, and restores from the same backups as the reviewed effects. The plan is nil if
	// none could be made. A failed result may still come with a plan.
	Plan(ctx context.Context, request Request, reviewed review.Effects) (*Plan, Result)
	// Apply runs the most recent plan, and deletes only the backups that the reviewed effects list. After a
	// cancellation, it finishes the current step.
	Apply(ctx context.Context, reviewed review.Effects) Result
	// CheckApplicationsWithoutApplying checks the applications as an apply of the most recent plan would, without
	// running any step.
	CheckApplicationsWithoutApplying(ctx context.Context) Result
	// CheckDriftAndStatus fails if the swarm has drifted from the configuration, or if requeen status fails.
	CheckDriftAndStatus(ctx context.Context) Result
}

// Result is the output of a command, and whether the command has failed.
type Result struct {
	Output string
	Failed bool
}

// Plan holds the parts of a plan that a job needs.
type Plan struct {
	Effects review.Effects
	// ExpectedOutcome is the result that an apply will have if all steps succeed.
	ExpectedOutcome outcome.Result
	// Markdown is the plan as a comment shows it.
	Markdown string
	// ConfigInputFiles lists the files that the configuration reads, relative to its directory.
	ConfigInputFiles []string
	HasSteps         bool
	// OmitsConfiguration is set if the plan is limited to the targets, restores or backups that its request names.
	OmitsConfiguration bool
	PlannedAt          time.Time
	// Lifetime is how long after PlannedAt an apply may start. It is 0 if the plan does not expire.
	Lifetime time.Duration
}

// ErrJobFailedAndLogged is the error of a failed job whose log already shows the cause.
var ErrJobFailedAndLogged = errors.New("the job has failed")

// Runner runs one CI job.
type Runner struct {
	Job     forge.CIJob
	Forge   forge.Client
	Cluster Cluster

	// ConfigDir is the configuration's directory, relative to the root of the checkout.
	ConfigDir string
	// ConfigDirFS holds the contents of Directory.
	ConfigDirFS fs.FS
	// CommentSigningKey is the key that signs comments.
	CommentSigningKey string

	// MergeCountsAsApproval is set by -approval=merge, with which a merge needs no reviewer.
	MergeCountsAsApproval bool
	// ManualRunRequestText and ManualRunDigestText are the inputs of a manual run, as the user has typed them.
	ManualRunRequestText, ManualRunDigestText string

	Log   io.Writer
	Now   func() time.Time
	After func(time.Duration) <-chan time.Time

	defaultBranch string
}

// Run handles the job's event, and returns an error if the job must fail.
func (r *Runner) Run(ctx context.Context) error {
	return explainForgeError(r.handleEvent(ctx))
}

func (r *Runner) handleEvent(ctx context.Context) error {
	branch, err := r.Forge.DefaultBranch(ctx)
	if err != nil {
		return err
	}
	r.defaultBranch = branch.Name
	switch {
	case r.Job.Event == forge.PullRequestEvent:
		return r.planPullRequest(ctx)
	case r.Job.Event == forge.MergeQueueEvent:
		return r.checkApprovalInMergeQueue(ctx)
	case r.Job.Branch != branch.Name:
		return newDiagnostic(fmt.Sprintf("This %s is not on the default branch", r.Job.Event), nothingChangedMessage,
			fmt.Sprintf("open a pull request, or run the workflow on %s", branch.Name))
	case r.Job.Event == forge.PushEvent:
		return r.handlePush(ctx)
	case r.Job.Event == forge.ManualEvent:
		return r.planOrApplyManualRun(ctx)
	}
	return r.runScheduledCheck(ctx)
}

// Validate checks the configuration and its formatting. It needs no secret.
func Validate(ctx context.Context, cluster Cluster) Result {
	if result := cluster.Validate(ctx); result.Failed {
		return result
	}
	return cluster.CheckFormat(ctx)
}

// Err returns ErrJobFailedAndLogged if the command has failed, and otherwise nil.
func (r Result) Err() error {
	if r.Failed {
		return ErrJobFailedAndLogged
	}
	return nil
}

const nothingChangedMessage = "Nothing was changed."

func (r *Runner) logf(format string, args ...any) { _, _ = fmt.Fprintf(r.Log, format+"\n", args...) }

func newDiagnostic(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

// explainForgeError converts a failed API request into a diagnostic with a remedy. It returns other errors unchanged.
func explainForgeError(err error) error {
	var failure *forge.RequestError
	switch {
	case !errors.As(err, &failure):
		return err
	case failure.IsTemporary():
		return newDiagnostic(fmt.Sprintf("The API of %s is unavailable", failure.Forge), failure.Error(),
			"rerun the job later. In an emergency, use a machine that reaches the hosts: requeen apply")
	case failure.HTTPStatus == http.StatusUnauthorized:
		return newDiagnostic(fmt.Sprintf("%s does not accept the token", failure.Forge), failure.Error(),
			"renew "+TokenEnvName)
	}
	return newDiagnostic(fmt.Sprintf("%s has refused a request", failure.Forge), failure.Error(),
		"check the permissions of "+TokenEnvName+": requeen ci -help")
}
