package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/privatedir"
)

// Main runs the process's command line and exits. linkedVersion is the version that the linker set, if any.
func Main(linkedVersion string) {
	version = cmp.Or(strings.TrimPrefix(linkedVersion, "v"), version)
	privatedir.RunJanitorIfAsked()
	if len(os.Args) > 1 && os.Args[1] == "host-helper" {
		os.Exit(host.RunHelper(os.Args[2:], os.Stdin, os.Stdout))
	}
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// app is what every command needs of its surroundings.
type app struct {
	in       io.Reader
	out, err io.Writer
	chdir    string
	compact  bool // warnings and hazards take a line each
	// reasons is the command that shows the very plan that is shown, with the reason for each backup;
	// "" where none would, since it would plan anew, and otherwise.
	reasons string
	now     func() time.Time
}

// exitStatus ends the command with a status after everything was said.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// run executes one command line and gives its exit status.
func run(args []string, in io.Reader, out, errOut io.Writer) int {
	a := &app{in: in, out: out, err: errOut, now: time.Now}
	root := newRootCommand(a)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errOut)
	err := a.execute(root, args)
	var status exitStatus
	switch {
	case err == nil:
		return diag.ExitOK
	case errors.As(err, &status):
		return int(status)
	case errors.Is(err, apply.ErrInterrupted):
		fmt.Fprintln(errOut, err)
		return diag.ExitInterrupted
	}
	screenOf(errOut).Diagnostics(explain(err))
	return diag.ExitError
}

func (a *app) execute(root *cobra.Command, args []string) error {
	if isCompletion(args) {
		return a.complete(root, args)
	}
	if err := checkKeys(root, args); err != nil {
		return err
	}
	root.SetArgs(normalizeArgs(root, args))
	return root.ExecuteContext(context.Background())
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
	root.PersistentFlags().StringVar(&a.chdir, "chdir", "", "work in `DIR`: use its configuration, and read file names from there")
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if err := errors.Join(checkEmpty(cmd, args), checkPaths(cmd), checkEnvironment()); err != nil {
			return err
		}
		if err := a.enter(); err != nil {
			return err
		}
		return a.logs()
	}
	root.PersistentFlags().Var(noColorFlag{}, "no-color", "no colours (the same as NO_COLOR=1)")
	root.PersistentFlags().Lookup("no-color").NoOptDefVal = "true"
	root.Flags().BoolP("version", "v", false, "print the version")
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(newInitCommand(a), newPlanCommand(a), newApplyCommand(a), newAbandonCommand(a), newShowCommand(a), newGraphCommand(a), newObserveCommand(a), newStatusCommand(a), newBackupCommand(a), newHostCommand(a),
		newForceUnlockCommand(a), newValidateCommand(a), newFmtCommand(a), newConsoleCommand(a), newSchemaCommand(a), newLabCommand(), newKeygenCommand(a), newExplainCommand(a), newManCommand(a), newCompletionCommand(a), newVersionCommand(a))
	finishHelp(root)
	finishCompletion(root)
	return root
}

// enter goes to the directory of -chdir.
func (a *app) enter() error {
	if a.chdir == "" {
		return nil
	}
	if err := os.Chdir(a.chdir); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Can't open the directory of -chdir",
			Detail: err.Error() + ".", Remedy: "name the directory with the *.rq.hcl files"}
	}
	return nil
}

func flagError(cmd *cobra.Command, err error) error {
	if typed := cmd.Flags().Args(); cmd.HasSubCommands() && len(typed) > 0 {
		return noCommand(cmd, typed[0]) // whose flag it would be
	}
	remedy := fmt.Sprintf("to see all flags: %s -help", cmd.CommandPath())
	if strings.HasPrefix(err.Error(), "unknown shorthand flag: 'v'") {
		remedy = "for the version: requeen version"
	}
	if flag, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		if what := elsewhere[cmd.Name()+" -"+flag]; what != "" {
			remedy = what
		}
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Summary:  "Wrong command line",
		Detail:   singleDash(err.Error()),
		Remedy:   remedy,
	}
}
