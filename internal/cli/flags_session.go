package cli

import (
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/schema"
)

// repositoryFlags adds -repository, -var and -var-file to a command that works on repositories.
func (a *app) repositoryFlags(cmd *cobra.Command) {
	a.varFlags(cmd)
	cmd.Flags().StringVar(&a.Repository, "repository", "", "use only the repository `NAME`")
}

func (a *app) jsonFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON")
}

// timeoutFlag adds -timeout to a command that observes hosts.
func (a *app) timeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.Timeout, "timeout", 0,
		"wait up to `DURATION` for slow hosts (default connection { timeout }, or 2m)")
}

// journalFlag adds -journal to a command that runs a plan or looks for interrupted runs.
func (a *app) journalFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.Journal, "journal", "",
		"keep journals in `DIR` (default $XDG_STATE_HOME/requeen, or ~/.local/state/requeen)")
}

// lockFlag adds -lock to a command that takes the repositories' locks, or makes a plan that depends on them.
func (a *app) lockFlag(cmd *cobra.Command) {
	offFlag(cmd, &a.NoLock, "lock",
		"use the locks of the cluster and its repositories; -lock=false for a recovery without a repository")
}

// lockTimeoutFlag adds -lock-timeout to a command that takes the lock of the cluster or of a repository.
func (a *app) lockTimeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.LockTimeout, "lock-timeout", 0,
		"if another run holds the lock, wait at most this long for it (default 0: fail immediately)")
}

// stateFlag adds -state to a command that makes a plan. when is a prefix for the flag's help text.
func (a *app) stateFlag(cmd *cobra.Command, when string) {
	cmd.Flags().StringVar(&a.State, "state", "", when+"plan from `FILE`, written by requeen observe; contact nothing")
}

// compactFlag adds -compact-warnings to a command that shows a plan.
func (a *app) compactFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.Compact, "compact-warnings", false, "show each warning in one line, unless it needs approval")
}

// verboseFlag adds -verbose to a command that shows a plan.
func (a *app) verboseFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.Verbose, "verbose", false,
		"show each step of the plan with its reason and the quorum, each warning, and each step of a run")
}

// questionsFlag adds -input, which Terraform users expect for turning off prompts.
func (a *app) questionsFlag(cmd *cobra.Command) {
	offFlag(cmd, &a.NoInput, "input", "ask questions; with -input=false, fail instead of asking")
}

// offFlag adds a boolean flag that is true by default. -name=false sets *off to true.
func offFlag(cmd *cobra.Command, off *bool, name, usage string) {
	cmd.Flags().VarPF(negatedBool{off}, name, "", usage).NoOptDefVal = "true"
}

// negatedBool is a pflag.Value that stores the opposite of a boolean flag's value.
type negatedBool struct{ off *bool }

func (b negatedBool) String() string { return strconv.FormatBool(!*b.off) }
func (negatedBool) Type() string     { return "bool" }

func (b negatedBool) Set(text string) error {
	on, err := strconv.ParseBool(text)
	*b.off = !on
	return err
}

// noColorFlag is the pflag.Value of -no-color. It sets NO_COLOR as soon as the flag is parsed, so that the flag also
// applies to errors about the rest of the command line, and to child processes.
type noColorFlag struct{}

func (noColorFlag) String() string { return "false" }
func (noColorFlag) Type() string   { return "bool" }

func (noColorFlag) Set(text string) error {
	off, err := strconv.ParseBool(text)
	if err != nil || !off {
		return err
	}
	return os.Setenv("NO_COLOR", "1")
}

// durationFlag is a pflag.Value for durations. Like the configuration language, it also accepts days and weeks.
type durationFlag struct{ of *time.Duration }

// durationVar adds a duration flag that also accepts days and weeks.
func durationVar(flags *pflag.FlagSet, of *time.Duration, name string, standard time.Duration, usage string) {
	*of = standard
	flags.Var(durationFlag{of}, name, usage)
}

func (d durationFlag) Set(text string) error {
	v, err := time.ParseDuration(text) // tried first, because schema.ParseDuration rejects 0
	if err != nil {
		v, err = schema.ParseDuration(text)
	}
	if err == nil {
		*d.of = v
	}
	return err
}

func (d durationFlag) String() string {
	if d.of == nil || *d.of == 0 {
		return "0s"
	}
	return d.of.String()
}

// Type returns "duration", which the help shows as the placeholder DURATION.
func (durationFlag) Type() string { return "duration" }
