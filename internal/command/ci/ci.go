// Package ci implements requeen ci: one pass that applies merges and plans pull requests, whatever has started it. It
// accesses the swarm only through Cluster.
//
// Only the default branch's configuration gets the credentials. A pull request is planned from an observation in an
// isolated process, and its comment holds the effects in a signed record. After the merge, a pass plans again, and
// applies the new plan if an approval covers it.
package ci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

// Cluster runs requeen's commands on one configuration. Its methods write their output to the job's log.
type Cluster interface {
	// UseDirectory selects the configuration and its host keys.
	UseDirectory(dir string) error
	// Observe observes the swarm for PlanIsolated. The observation is nil if that has failed.
	Observe(ctx context.Context) (*Observation, Result)
	// PlanIsolated plans another configuration in a process that has no credentials, and prints nothing of that.
	PlanIsolated(ctx context.Context, job IsolatedJob) (IsolatedResult, error)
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

// Runner runs one pass.
type Runner struct {
	Job     forge.CIJob
	Forge   forge.Client
	Commits Commits
	Cluster Cluster

	// ConfigDir is the configuration's directory, relative to the root of the repository.
	ConfigDir string
	// WorkDir is a private directory into which commits are unpacked.
	WorkDir string
	// CommentSigningKey is the key that signs comments.
	CommentSigningKey string

	// MergeCountsAsApproval is set by -approval=merge, with which a merge needs no reviewer.
	MergeCountsAsApproval bool
	ChecksDrift, IsManual bool
	// ManualRunRequestText and ManualRunDigestText are the inputs of a manual run, as the user has typed them.
	ManualRunRequestText, ManualRunDigestText string

	Log   io.Writer
	Now   func() time.Time
	After func(time.Duration) <-chan time.Time

	passState
}

// passState holds what a pass has read or prepared.
type passState struct {
	// branch is the default branch. Its history and its merges are sorted newest first.
	branch  forge.Branch
	history []string
	merges  []forge.PullRequest
	roles   map[string]forge.Role
	// trustedTree is the commit or tree whose configuration Cluster uses, and trustedRoot its directory.
	trustedTree, trustedRoot string
	// observe returns the one observation from which all pull requests are planned.
	observe func() (*Observation, Result)
}

// Run makes one pass, and returns an error if the job must fail. A failed part does not keep the later ones from running.
func (r *Runner) Run(ctx context.Context) error {
	r.passState = passState{roles: map[string]forge.Role{}}
	r.observe = sync.OnceValues(func() (*Observation, Result) { return r.observeDefaultBranch(ctx) })
	checks := []func(context.Context) error{r.readDefaultBranch, r.checkOnlyDefaultBranchHasAccess}
	parts := []func(context.Context) error{r.applyPendingMerges, r.planPullRequests}
	if r.IsManual {
		checks = append(checks, r.checkStarterIsMaintainer)
		parts = []func(context.Context) error{r.applyPendingMerges, r.planOrApplyManualRun}
	}
	if r.ChecksDrift {
		parts = append(parts, r.checkDrift)
	}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return explainForgeError(err)
		}
	}
	var failure error
	for _, part := range parts {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		failure = cmp.Or(r.logError(part(ctx)), failure)
	}
	return failure
}

// logError prints an error that the log does not show yet, and returns ErrJobFailedAndLogged in its place.
func (r *Runner) logError(err error) error {
	if err == nil || errors.Is(err, ErrJobFailedAndLogged) || errors.Is(err, context.Canceled) {
		return err
	}
	r.logf("\n%s", failedResult(err).Output)
	return ErrJobFailedAndLogged
}

// failedResult returns an error as the output of a failed command.
func failedResult(err error) Result {
	var text strings.Builder
	new(terminal.Terminal).ScreenOf(&text).Diagnostics(terminal.ErrorDiagnostics(explainForgeError(err)))
	return Result{Failed: true, Output: strings.TrimSpace(text.String())}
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
			"wait for the next pass. In an emergency, use a machine that reaches the hosts: requeen apply")
	case failure.HTTPStatus == http.StatusUnauthorized:
		return newDiagnostic(fmt.Sprintf("%s does not accept the token", failure.Forge), failure.Error(),
			"renew "+TokenEnvName)
	}
	return newDiagnostic(fmt.Sprintf("%s has refused a request", failure.Forge), failure.Error(),
		"check the permissions of "+TokenEnvName+": requeen ci -help")
}
