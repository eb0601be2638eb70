package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/ci"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/schema"
)

// ciLockTimeout is how long a job waits for another run, such as a scheduled backup.
const ciLockTimeout = 30 * time.Minute

// ciCluster implements ci.Cluster. Each command runs in this process, in a workspace of its own.
type ciCluster struct {
	parent        *app
	mergeApproves bool
	// journal ends with the job. No later job continues its run, so on a permanent runner it would fail status for good.
	journal  string
	planFile string
	approval operation.ApplyOptions // of the plan in planFile
}

// planFileDigest is the last line of a plan. People would mistake it for the digest of a manual run.
var planFileDigest = regexp.MustCompile(`(?m)^Digest: sha256:\w+\n`)

// transcript keeps what is written to the job's log.
type transcript struct {
	lock sync.Mutex
	log  io.Writer
	text strings.Builder
}

func (t *transcript) Write(data []byte) (int, error) {
	t.lock.Lock()
	defer t.lock.Unlock()
	shown := planFileDigest.ReplaceAll(data, nil)
	_, _ = t.log.Write(shown) // a closed log must not end an apply
	t.text.Write(shown)
	return len(data), nil
}

func (c *ciCluster) run(log io.Writer, command func(*app) error) ci.Result {
	output := &transcript{log: log}
	a := newAppWith(c.parent.Dependencies, strings.NewReader(""), output, output)
	a.Journal, a.NoInput, a.LockTimeout = c.journal, true, ciLockTimeout
	status := a.finish(command(a))
	a.Close()
	return ci.Result{Output: output.text.String(), Failed: status != diag.ExitOK}
}

func (c *ciCluster) execute(ctx context.Context, log io.Writer, args ...string) ci.Result {
	return c.run(log, func(a *app) error { return a.execute(ctx, newRootCommand(a), args) })
}

// Validate leaves the warnings to the plan, since validate also warns of the keys that the job replaces or lacks.
func (c *ciCluster) Validate(ctx context.Context) ci.Result {
	result := c.execute(ctx, io.Discard, "validate")
	if !result.Failed {
		result.Output = "The configuration is valid.\n"
	}
	c.parent.Printf("%s", result.Output)
	return result
}

func (c *ciCluster) CheckFormat(ctx context.Context) ci.Result {
	result := c.execute(ctx, io.Discard, "fmt", "-check")
	if result.Failed {
		result.Output = "Error: These files are not formatted:\n" + result.Output + "To format them: requeen fmt\n"
	}
	c.parent.Printf("%s", result.Output)
	return result
}

// Check leaves the backups to status, since any new volume makes one due.
func (c *ciCluster) Check(ctx context.Context) ci.Result {
	drift := c.run(c.parent.Out, func(a *app) error {
		return a.operations.Plan(ctx, operation.PlanOptions{RefreshOnly: true, DetailedExitCode: true, IgnoreDueBackups: true})
	})
	status := c.execute(ctx, c.parent.Out, "status", "-journal", c.journal)
	return ci.Result{Failed: drift.Failed || status.Failed}
}

func (c *ciCluster) Plan(ctx context.Context, request ci.Request, reviewed review.Effects) (*ci.Plan, ci.Result) {
	var planned *ci.Plan
	result := c.run(c.parent.Out, func(a *app) error {
		opts, err := a.parseCIRequest(request)
		if err != nil {
			return err
		}
		opts.Request = opts.WithBackupOf(reviewed)
		saved, err := a.operations.PlanForReview(ctx, opts, c.planFile)
		if saved == nil {
			return err
		}
		p, digest := saved.Plan, saved.Digest
		c.approval = operation.ApplyOptions{Digest: digest, Approve: opts.Approve}
		effects, page := review.Of(p), planning.NewReview(p, digest, "FILE", a.Chdir)
		for _, accepted := range saved.Acceptances { // so a further loss during the review is not approved
			effects.Losses = append(effects.Losses, "accepts that "+accepted.Clause)
		}
		expected := p.ExpectedResult()
		page.IsApprovedByReview, page.HowToApply = true, ci.HowToApply(request, effects, expected, c.mergeApproves)
		planned = &ci.Plan{Effects: effects, Outcome: expected, Markdown: page.Markdown(), HasSteps: len(p.Steps) > 0, PlannedAt: p.PlannedAt}
		planned.OmitsConfiguration = !review.AppliesConfiguration(p)
		planned.Inputs = inputFiles(a.Config())
		if until := p.BegunUntil(); !until.IsZero() {
			planned.Lifetime = until.Sub(p.PlannedAt)
		}
		return err
	})
	return planned, result
}

// inputFiles returns the files that a configuration was read from, and the targets of symbolic links among them.
func inputFiles(cfg *schema.Config) []string {
	names := slices.Concat(cfg.Outside.Files, cfg.Outside.Unneeded)
	for _, file := range cfg.Files {
		names = append(names, file.Name)
	}
	var targets []string
	for _, name := range names {
		if target, err := filepath.EvalSymlinks(name); err == nil && target != name {
			targets = append(targets, target)
		}
	}
	return append(names, targets...)
}

// Apply leaves a cancellation to ApplyFile, which ends the run after its current step.
func (c *ciCluster) Apply(ctx context.Context, reviewed review.Effects) ci.Result {
	c.approval.Reviewed = &reviewed
	return c.run(c.parent.Out, func(a *app) error {
		return a.keepSummary(a.operations.ApplyFile(context.WithoutCancel(ctx), c.approval, observation.Knowledge{}, c.planFile))
	})
}

func (c *ciCluster) Judge(ctx context.Context) ci.Result {
	return c.run(c.parent.Out, func(a *app) error { return a.keepSummary(a.operations.CheckFile(ctx, c.planFile)) })
}

// parseCIRequest accepts only the flags that say what to plan. Others could name files on the runner.
func (a *app) parseCIRequest(request ci.Request) (opts operation.ApplyOptions, err error) {
	cmd := new(cobra.Command)
	requestFlags(cmd, &opts.Request, "")
	cmd.Flags().StringSliceVar(&opts.Approve, "approve", nil, "")
	cmd.Flags().StringVar(&a.AsOf, "as-of", "", "")
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "-"+f.Name) })
	cmd.Flags().Bool("auto-approve", false, "") // has no effect, but is in the commands that messages suggest
	err = cmd.ParseFlags(normalizeArgs(cmd, request))
	if err == nil && cmd.Flags().NArg() > 0 {
		err = fmt.Errorf("%q is not a flag", cmd.Flags().Arg(0))
	}
	if err != nil {
		return opts, diag.Diagnostic{Severity: diag.Error, Summary: "The request is not valid", Detail: singleDash(err.Error()),
			Remedy: "use only " + words.List(names)}
	}
	opts.Approve = approvedOf(opts.Approve)
	return opts, checkEmpty(cmd, nil)
}
