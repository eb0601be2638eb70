package cli

import (
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/schema"
)

// repositoryFlags is for the commands that work on repositories.
func (a *app) repositoryFlags(cmd *cobra.Command) {
	a.varFlags(cmd)
	cmd.Flags().StringVar(&a.Repository, "repository", "", "use only the repository `NAME`")
}

func (a *app) jsonFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON")
}

// timeoutFlag is for the commands that look at hosts.
func (a *app) timeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.Timeout, "timeout", 0, "wait up to `DURATION` for slow hosts (default connection { timeout }, or 2m)")
}

// journalFlag is for the commands that run a plan or look for a cut run.
func (a *app) journalFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.Journal, "journal", "", "keep journals in `DIR` (default $XDG_STATE_HOME/requeen, or ~/.local/state/requeen)")
}

// lockFlag is for the commands that plan for the repositories' locks or take them.
func (a *app) lockFlag(cmd *cobra.Command) {
	offFlag(cmd, &a.NoLock, "lock", "use the locks of the cluster and its repositories; -lock=false for a recovery without a repository")
}

// lockTimeoutFlag is for the commands that take the cluster's lock or a repository's.
func (a *app) lockTimeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.LockTimeout, "lock-timeout", 0,
		"if another run holds the lock, wait at most this long for it (default 0: fail immediately)")
}

// stateFlag is for the commands that plan; when says in front of it when it holds.
func (a *app) stateFlag(cmd *cobra.Command, when string) {
	cmd.Flags().StringVar(&a.State, "state", "", when+"plan from `FILE`, written by requeen observe; contact nothing")
}

// compactFlag is for the commands that show a plan.
func (a *app) compactFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.Compact, "compact-warnings", false, "show each warning in one line, unless it needs approval")
}

// verboseFlag is for the commands that show a plan.
func (a *app) verboseFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.Verbose, "verbose", false, "show each step of the plan with its reason and the quorum, each warning, and each step of a run")
}

// questionsFlag is for the commands that other tools ask questions in.
func (a *app) questionsFlag(cmd *cobra.Command) {
	offFlag(cmd, &a.NoInput, "input", "ask questions; with -input=false, fail instead of asking")
}

// offFlag adds a flag that is true by default. -name=false sets off.
func offFlag(cmd *cobra.Command, off *bool, name, usage string) {
	cmd.Flags().VarPF(negatedBool{off}, name, "", usage).NoOptDefVal = "true"
}

type negatedBool struct{ off *bool }

func (b negatedBool) String() string { return strconv.FormatBool(!*b.off) }
func (negatedBool) Type() string     { return "bool" }

func (b negatedBool) Set(text string) error {
	on, err := strconv.ParseBool(text)
	*b.off = !on
	return err
}

// noColorFlag is -no-color. It sets the variable that says the same, where it is
// read: so it holds for a message about the rest of the command line too, and for
// the programs that are started.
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

// durationFlag takes what a configuration takes, days and weeks too.
type durationFlag struct{ of *time.Duration }

func durationVar(flags *pflag.FlagSet, of *time.Duration, name string, standard time.Duration, usage string) {
	*of = standard
	flags.Var(durationFlag{of}, name, usage)
}

func (d durationFlag) Set(text string) error {
	v, err := time.ParseDuration(text) // 0 too, which no configuration takes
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

// Type makes the help write DURATION.
func (durationFlag) Type() string { return "duration" }
