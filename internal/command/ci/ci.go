// Package ci decides what requeen ci does for each event of a forge. It reaches the swarm only through Cluster.
//
// A pull request's comment holds the reviewed effects in a signed record. The job of the merge plans again, and applies
// the new plan if an approval covers it.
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

// Cluster runs requeen's commands on the checked-out configuration. Each writes its output to the job's log.
type Cluster interface {
	// Validate checks the configuration, and CheckFormat its formatting.
	Validate(ctx context.Context) Result
	CheckFormat(ctx context.Context) Result
	// Plan plans a request, with the same backups as the reviewed effects. A failed result may still come with a plan.
	Plan(ctx context.Context, request Request, reviewed review.Effects) (*Plan, Result)
	// Apply runs the last plan, and deletes no other backups than the reviewed effects do. After a cancellation it
	// finishes the current step.
	Apply(ctx context.Context, reviewed review.Effects) Result
	// Judge runs no step of the last plan. It fails if the applications would fail an apply.
	Judge(ctx context.Context) Result
	// Check fails on drift, or if status fails.
	Check(ctx context.Context) Result
}

// Result is how a command has ended.
type Result struct {
	Output string
	Failed bool
}

// Plan is what a job needs to know of a plan.
type Plan struct {
	Effects  review.Effects
	Outcome  outcome.Result // of its apply, if all steps succeed
	Markdown string
	Inputs   []string // the files that the configuration reads, relative to its directory
	HasSteps bool
	// OmitsConfiguration is set if the plan only restores the parts, or makes the backups, that its request names.
	OmitsConfiguration bool
	PlannedAt          time.Time
	Lifetime           time.Duration // for how long the plan may be started; 0 for no limit
}

// ErrFailed ends a job whose log already shows the cause.
var ErrFailed = errors.New("the job has failed")

// Runner runs one job.
type Runner struct {
	Job     forge.Job
	Forge   forge.Client
	Cluster Cluster

	Directory string // of the configuration, relative to the root of the checkout
	Files     fs.FS  // that directory
	Secret    string // signs comments

	MergeApproves   bool   // -approval=merge
	Request, Digest string // the inputs of a manual run

	Log   io.Writer
	Now   func() time.Time
	After func(time.Duration) <-chan time.Time

	defaultBranch string
}

// Run handles the job's event.
func (r *Runner) Run(ctx context.Context) error {
	return explainForgeError(r.dispatch(ctx))
}

func (r *Runner) dispatch(ctx context.Context) error {
	branch, err := r.Forge.DefaultBranch(ctx)
	if err != nil {
		return err
	}
	r.defaultBranch = branch.Name
	switch {
	case r.Job.Event == forge.PullRequestEvent:
		return r.planPullRequest(ctx)
	case r.Job.Event == forge.MergeQueueEvent:
		return r.checkQueuedPullRequest(ctx)
	case r.Job.Branch != branch.Name:
		return problem(fmt.Sprintf("This %s is not on the default branch", r.Job.Event), unchanged,
			fmt.Sprintf("open a pull request, or run the workflow on %s", branch.Name))
	case r.Job.Event == forge.PushEvent:
		return r.handlePush(ctx)
	case r.Job.Event == forge.ManualEvent:
		return r.runManually(ctx)
	}
	return r.checkOnSchedule(ctx)
}

// Validate checks the configuration and its format. It needs no secret.
func Validate(ctx context.Context, cluster Cluster) Result {
	if result := cluster.Validate(ctx); result.Failed {
		return result
	}
	return cluster.CheckFormat(ctx)
}

// Err returns ErrFailed if the command has failed.
func (r Result) Err() error {
	if r.Failed {
		return ErrFailed
	}
	return nil
}

const unchanged = "Nothing was changed."

func (r *Runner) logf(format string, args ...any) { _, _ = fmt.Fprintf(r.Log, format+"\n", args...) }

func problem(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

func explainForgeError(err error) error {
	var failure *forge.Error
	switch {
	case !errors.As(err, &failure):
		return err
	case failure.IsTemporary():
		return problem(fmt.Sprintf("The API of %s is unavailable", failure.Forge), failure.Error(),
			"rerun the job later. In an emergency, use a machine that reaches the hosts: requeen apply")
	case failure.Status == http.StatusUnauthorized:
		return problem(fmt.Sprintf("%s does not accept the token", failure.Forge), failure.Error(), "renew "+TokenVariable)
	}
	return problem(fmt.Sprintf("%s has refused a request", failure.Forge), failure.Error(),
		"check the permissions of "+TokenVariable+": requeen ci -help")
}
