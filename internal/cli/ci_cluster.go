package cli

import (
	"context"
	"fmt"
	"io"
	"os"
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
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/schema"
)

// ciLockTimeout is how long a job waits for another run, such as a scheduled backup.
const ciLockTimeout = 30 * time.Minute

// ciCluster implements ci.Cluster. Each command runs in this process, in a workspace of its own.
type ciCluster struct {
	parent        *app
	mergeApproves bool
	// tempJournalDir is a journal directory that is deleted when the job ends. No later job resumes an interrupted run, so a
	// journal that stayed on a permanent runner would make status fail forever.
	tempJournalDir   string
	planFilePath     string
	planFileApproval operation.ApplyOptions // approves the plan in planFilePath
	// writeKeys stores the keys, and the host keys of the working directory.
	writeKeys func() (ci.KeyFiles, error)
}

// UseDirectory makes dir the working directory, and lets ssh trust only its host keys.
func (c *ciCluster) UseDirectory(dir string) error {
	if err := os.Chdir(dir); err != nil {
		return err
	}
	keys, err := c.writeKeys()
	if err != nil {
		return err
	}
	c.parent.IdentityFileOverride = keys.IdentityPath
	return os.Setenv("RQ_SSH_CONFIG", keys.SSHConfigPath)
}

// digestLinePattern matches the digest line that ends a plan. CI output omits that line, because users would mistake it
// for the digest that approves a manual run.
var digestLinePattern = regexp.MustCompile(`(?m)^Digest: sha256:\w+\n`)

// jobLogRecorder is an io.Writer that copies a command's output to the job's log and keeps it in memory, without digest
// lines.
type jobLogRecorder struct {
	lock sync.Mutex
	log  io.Writer
	text strings.Builder
}

func (t *jobLogRecorder) Write(data []byte) (int, error) {
	t.lock.Lock()
	defer t.lock.Unlock()
	shown := digestLinePattern.ReplaceAll(data, nil)
	_, _ = t.log.Write(shown) // a closed log must not end an apply
	t.text.Write(shown)
	return len(data), nil
}

// runAndCaptureOutput calls command with a new app that never prompts, and returns the output, which it also writes to log.
func (c *ciCluster) runAndCaptureOutput(log io.Writer, command func(*app) error) ci.Result {
	output := &jobLogRecorder{log: log}
	a := newApp(c.parent.Dependencies, strings.NewReader(""), output, output)
	a.JournalDir, a.NoInput, a.LockTimeout = c.tempJournalDir, true, ciLockTimeout
	status := a.printResultAndGetExitStatus(command(a))
	a.Close()
	return ci.Result{Output: output.text.String(), Failed: status != diag.ExitOK}
}

// runCommandLine runs a requeen command line in this process, and returns the output, which it also writes to log.
func (c *ciCluster) runCommandLine(ctx context.Context, log io.Writer, args ...string) ci.Result {
	return c.runAndCaptureOutput(log, func(a *app) error { return a.execute(ctx, newRootCommand(a), args) })
}

// Validate runs requeen validate, and prints its output only if it fails. The warnings are left to the plan, because
// validate also warns about keys that the job replaces or does not have.
func (c *ciCluster) Validate(ctx context.Context) ci.Result {
	result := c.runCommandLine(ctx, io.Discard, "validate")
	if !result.Failed {
		result.Output = "The configuration is valid.\n"
	}
	c.parent.PrintfUnlessJSON("%s", result.Output)
	return result
}

func (c *ciCluster) CheckFormat(ctx context.Context) ci.Result {
	result := c.runCommandLine(ctx, io.Discard, "fmt", "-check")
	if result.Failed {
		result.Output = "Error: These files are not formatted:\n" + result.Output + "To format them: requeen fmt\n"
	}
	c.parent.PrintfUnlessJSON("%s", result.Output)
	return result
}

// CheckDriftAndStatus fails if the swarm has drifted from the configuration, or if requeen status fails. The drift
// check ignores due backups and leaves them to status, because any new volume makes a backup due.
func (c *ciCluster) CheckDriftAndStatus(ctx context.Context) ci.Result {
	drift := c.runAndCaptureOutput(c.parent.Out, func(a *app) error {
		return a.operations.Plan(ctx, operation.PlanOptions{RefreshOnly: true, DetailedExitCode: true,
			IgnoreDueBackups: true})
	})
	status := c.runCommandLine(ctx, c.parent.Out, "status", "-journal", c.tempJournalDir)
	return ci.Result{Failed: drift.Failed || status.Failed}
}

// Plan makes the plan for a request, and saves it for Apply and Judge. It returns a nil plan if none was saved.
func (c *ciCluster) Plan(ctx context.Context, request ci.Request, reviewed review.Effects) (*ci.Plan, ci.Result) {
	var planned *ci.Plan
	result := c.runAndCaptureOutput(c.parent.Out, func(a *app) error {
		opts, err := a.parseCIRequest(request)
		if err != nil {
			return err
		}
		opts.Request = opts.WithReviewedBackupChoice(reviewed)
		saved, err := a.operations.PlanForReview(ctx, opts, c.planFilePath)
		if saved == nil {
			return err
		}
		c.planFileApproval = operation.ApplyOptions{ApprovedPlanDigest: saved.Digest, ApprovedCodes: opts.ApprovedCodes}
		planned = c.describePlan(a, request, saved)
		return err
	})
	return planned, result
}

// configurationFilePaths returns the files that a configuration was read from, and the targets of symbolic links among
// them.
func configurationFilePaths(cfg *schema.Config) []string {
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

// Apply applies the plan that Plan has saved. It detaches from the context's cancellation, because ApplyFile handles a
// cancelled job by ending the run after its current step.
func (c *ciCluster) Apply(ctx context.Context, reviewed review.Effects) ci.Result {
	c.planFileApproval.EarlierReviewedEffects = &reviewed
	return c.runAndCaptureOutput(c.parent.Out, func(a *app) error {
		return a.keepSummaryForFinalReport(a.operations.ApplyFile(context.WithoutCancel(ctx),
			c.planFileApproval, observation.Knowledge{},
			c.planFilePath))
	})
}

// CheckApplicationsWithoutApplying checks the applications for the plan that Plan has saved, without running its steps.
func (c *ciCluster) CheckApplicationsWithoutApplying(ctx context.Context) ci.Result {
	return c.runAndCaptureOutput(c.parent.Out, func(a *app) error {
		return a.keepSummaryForFinalReport(a.operations.CheckApplicationsForPlanFile(ctx, c.planFilePath))
	})
}

// parseCIRequest parses the flags of a CI request. It accepts only the flags that select what to plan and approve,
// because other flags could name files on the runner.
func (a *app) parseCIRequest(request ci.Request) (opts operation.ApplyOptions, err error) {
	cmd := new(cobra.Command)
	addPlanRequestFlags(cmd, &opts.Request, "")
	cmd.Flags().StringSliceVar(&opts.ApprovedCodes, "approve", nil, "")
	cmd.Flags().StringVar(&a.AsOf, "as-of", "", "")
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "-"+f.Name) })
	cmd.Flags().Bool("auto-approve", false, "") // has no effect, but is in the commands that messages suggest
	err = cmd.ParseFlags(normalizeArgs(cmd, request))
	if err == nil && cmd.Flags().NArg() > 0 {
		err = fmt.Errorf("%q is not a flag", cmd.Flags().Arg(0))
	}
	if err != nil {
		return opts, diag.Diagnostic{Severity: diag.Error, Summary: "The request is not valid",
			Detail: singleDash(err.Error()),
			Remedy: "use only " + words.List(names)}
	}
	opts.ApprovedCodes = normalizeApprovalCodes(opts.ApprovedCodes)
	return opts, checkEmpty(cmd, nil)
}
