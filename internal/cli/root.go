package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/internal/command/cleanup"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/command/schedule"
	statuscommand "github.com/requeen/requeen/internal/command/status"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/hostprogram"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// Main runs the process's command line and exits. linkedVersion is the version that the linker set, if any.
func Main(linkedVersion string) {
	version = cmp.Or(strings.TrimPrefix(linkedVersion, "v"), version)
	host.LinkedVersion = linkedVersion
	log.SetOutput(io.Discard) // libraries log the errors that they also return
	RunIsolatedPlanIfAsked()
	privatedir.RunJanitorIfAsked()
	hostprogram.RunIfAsked()
	status := run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	ssh.RemoveSubsystemSockets()
	os.Exit(status)
}

// app holds the workspace and the command implementations for one command line. Flags that several commands share are
// stored in the workspace's options.
type app struct {
	*workspace.Workspace

	operations *operation.Commands
	backups    *backup.Commands
	cleanup    *cleanup.Cleaner
	drill      *drill.Driller
	monitor    *statuscommand.Monitor
	notifier   *notify.Notifier
	schedule   *schedule.Runner

	// summary holds the last lines of the command's output, which are printed after its error.
	summary summary.Summary
	// chdirFlag is the value of -chdir, which applyChdirFlag passes on to the workspace.
	chdirFlag string
}

func newApp(dependencies workspace.Dependencies, in io.Reader, out, errOut io.Writer) *app {
	ws := workspace.New(workspace.Options{Terminal: terminal.Terminal{In: in, Out: out, Err: errOut},
		Dependencies: dependencies, Version: version, LintConfig: notify.InvalidURLWarnings})
	runner := workflow.NewRunner(ws)
	return &app{
		Workspace:  ws,
		operations: operation.New(runner),
		backups:    backup.New(ws),
		cleanup:    cleanup.New(ws),
		drill:      drill.New(ws),
		monitor:    statuscommand.New(runner.Planner),
		notifier:   runner.Notifier,
		schedule:   schedule.New(runner),
	}
}

// run executes one command line with the real system's dependencies, and returns its exit status.
func run(args []string, in io.Reader, out, errOut io.Writer) int {
	return Run(context.Background(), workspace.SystemDependencies(), args, in, out, errOut)
}

// Run executes one command line with the given dependencies, and returns its exit status.
func Run(ctx context.Context, dependencies workspace.Dependencies, args []string, in io.Reader, out, errOut io.Writer) int {
	a := newApp(dependencies, in, out, errOut)
	defer a.Close()
	root := newRootCommand(a)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errOut)
	return a.printResultAndGetExitStatus(a.execute(ctx, root, args))
}

// keepSummaryForFinalReport stores a command's summary, which printResultAndGetExitStatus prints after any error, and
// returns err unchanged.
func (a *app) keepSummaryForFinalReport(s summary.Summary, err error) error {
	a.summary = s
	return err
}

// printResultAndGetExitStatus prints a command's error and its summary, and returns its exit status.
func (a *app) printResultAndGetExitStatus(err error) int {
	switch {
	case err == nil, errors.As(err, new(terminal.SilentExitStatus)): // there is no error, or the command has printed it
	case errors.Is(err, apply.ErrInterrupted):
		a.Noticef("%v", err)
	default:
		a.ScreenOf(a.Err).Diagnostics(terminal.ErrorDiagnostics(err))
	}
	a.summary.Print(a.Workspace)
	return operation.ExitStatus(err)
}

// execute runs the command that args name, or answers a shell's completion request.
func (a *app) execute(ctx context.Context, root *cobra.Command, args []string) error {
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		a.registerCompletions(root) // a shell alias may put flags before the completion request
	}
	if isCompletion(args) {
		return a.complete(root, args)
	}
	if err := checkKeys(root, args); err != nil {
		return err
	}
	a.ArgsForAsOfSuggestion = args
	root.SetArgs(normalizeArgs(root, args))
	return root.ExecuteContext(ctx)
}

func newRootCommand(a *app) *cobra.Command {
	root := &cobra.Command{
		Use:   "requeen",
		Short: "Back up a Docker Swarm, and recover a lost one, from a reviewed plan",
		Long: `A directory is one cluster: requeen reads every *.rq.hcl file in it, compares that
configuration with the live swarm, and prints an ordered plan of steps. It changes
nothing until you approve the plan.

If the swarm is lost: requeen explain recovery`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       version,
	}
	root.PersistentFlags().StringVar(&a.chdirFlag, "chdir", "",
		"switch to `DIR` first: use its configuration, and resolve relative paths from it")
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if err := errors.Join(checkEmpty(cmd, args), checkPaths(cmd), checkEnvironment()); err != nil {
			return err
		}
		if cmd.Flags().Lookup("as-of") == nil || a.AsOf != "" {
			a.ArgsForAsOfSuggestion = nil
		}
		a.CommandRefusedByCopies = nameIfRefusedByCopies(cmd)
		if err := a.applyChdirFlag(); err != nil {
			return err
		}
		return a.startDebugLogIfRequested()
	}
	root.PersistentFlags().Var(noColorFlag{}, "no-color", "disable colours (the same as NO_COLOR=1)")
	root.PersistentFlags().Lookup("no-color").NoOptDefVal = "true"
	root.Flags().BoolP("version", "v", false, "print the version")
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(
		newInitCommand(a),
		newPlanCommand(a),
		newApplyCommand(a),
		newCICommand(a),
		newAbandonCommand(a),
		newShowCommand(a),
		newGraphCommand(a),
		newObserveCommand(a),
		newStatusCommand(a),
		newUICommand(a),
		newBackupCommand(a),
		newNotifyCommand(a),
		newNodeCommand(a),
		newHostCommand(a),
		newForceUnlockCommand(a),
		newValidateCommand(a),
		newFmtCommand(a),
		newConsoleCommand(a),
		newSchemaCommand(a),
		newLabCommand(),
		newKeygenCommand(a),
		newExplainCommand(a),
		newManCommand(a),
		newCompletionCommand(a),
		newVersionCommand(a),
	)
	a.addAsOfFlags(root)
	finishHelp(root)
	return root
}

// applyChdirFlag changes the process's working directory to the value of -chdir, if that flag is set.
func (a *app) applyChdirFlag() error {
	if a.chdirFlag == "" {
		return nil
	}
	if err := os.Chdir(a.chdirFlag); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Can't open the directory of -chdir",
			Detail: err.Error() + ".", Remedy: "name the directory with the *.rq.hcl files"}
	}
	a.Chdir = a.chdirFlag // only now, so that a usage error does not repeat it
	return nil
}

// flagError converts an error from flag parsing into a diagnostic with a remedy.
func flagError(cmd *cobra.Command, err error) error {
	if typed := cmd.Flags().Args(); cmd.HasSubCommands() && len(typed) > 0 {
		return noCommand(cmd, typed[0]) // the flag belongs to an unknown subcommand
	}
	remedy := fmt.Sprintf("to see all flags: %s -help", cmd.CommandPath())
	if strings.HasPrefix(err.Error(), "unknown shorthand flag: 'v'") {
		remedy = "for the version: requeen version"
	}
	if flag, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		if what := elsewhere[cmd.Name()+" -"+flag]; what != "" {
			remedy = what
		} else if flag == "as-of" {
			remedy = "leave it out: -as-of is only for commands that read or restore backups"
		}
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Summary:  "Invalid command line",
		Detail:   singleDash(err.Error()),
		Remedy:   remedy,
	}
}

// writeErrorIfJSONMode also writes err to standard output as JSON lines if -json is set, because programs that read the
// stream do not read standard error. It skips an interrupt, which has its own event, and a bare exit status. It
// returns err, joined with any error from writing.
func (a *app) writeErrorIfJSONMode(err error) error {
	if !a.JSON || err == nil {
		return err
	}
	if errors.As(err, new(terminal.SilentExitStatus)) || errors.Is(err, apply.ErrInterrupted) {
		return err
	}
	if failed := terminal.WriteJSONLines(a.Out, view.DiagnosticLines(terminal.ErrorDiagnostics(err), a.Now())...); failed != nil {
		return errors.Join(err, failed)
	}
	return err
}

// startDebugLogIfRequested starts the debug log that RQ_LOG asks for, if any. A log file stays open until the process exits.
func (a *app) startDebugLogIfRequested() error {
	name := a.Getenv("RQ_LOG")
	switch strings.ToLower(name) {
	case "", "0", "false", "off":
		return nil
	case "-", "1", "true", "on", "trace", "debug", "info", "warn", "error": // log levels are not file names
		runlog.To(a.Err, func(error) {})
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The log file of RQ_LOG can't be opened",
			Detail: err.Error() + ".",
			Remedy: "name a file that can be written, or set RQ_LOG=- to see the log on the terminal"}
	}
	runlog.To(f, func(err error) {
		fmt.Fprintf(a.Err, "The log file of RQ_LOG can no longer be written: %v. The command continues.\n", err)
	})
	return nil
}
