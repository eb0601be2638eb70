package cli

import (
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/schema"
)

// addRepositoryFlags adds -repository, -var and -var-file to a command that works on repositories.
func (a *app) addRepositoryFlags(cmd *cobra.Command) {
	a.varFlags(cmd)
	cmd.Flags().StringVar(&a.OnlyRepositoryName, "repository", "", "use only the repository `NAME`")
}

func (a *app) addJSONFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON")
}

// addTimeoutFlag adds -timeout to a command that observes hosts.
func (a *app) addTimeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.HostTimeoutOverride, "timeout", 0,
		"wait up to `DURATION` for slow hosts (default connection { timeout }, or 2m)")
}

// addJournalFlag adds -journal to a command that runs a plan or looks for interrupted runs.
func (a *app) addJournalFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.JournalDir, "journal", "",
		"keep journals in `DIR` (default $XDG_STATE_HOME/requeen, or ~/.local/state/requeen)")
}

// addLockFlag adds -lock to a command that takes the repositories' locks, or makes a plan that depends on them.
func (a *app) addLockFlag(cmd *cobra.Command) {
	addNegatedBoolFlag(cmd, &a.NoLock, "lock",
		"use the locks of the cluster and its repositories; -lock=false for a recovery without a repository")
}

// addLockTimeoutFlag adds -lock-timeout to a command that takes the lock of the cluster or of a repository.
func (a *app) addLockTimeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &a.LockTimeout, "lock-timeout", 0,
		"if another run holds the lock, wait at most this long for it (default 0: fail immediately)")
}

// addStateFlag adds -state to a command that makes a plan. helpPrefix is a prefix for the flag's help text.
func (a *app) addStateFlag(cmd *cobra.Command, helpPrefix string) {
	cmd.Flags().StringVar(&a.ObservationFilePath, "state", "",
		helpPrefix+"plan from `FILE`, written by requeen observe; contact nothing")
}

// addCompactWarningsFlag adds -compact-warnings to a command that shows a plan.
func (a *app) addCompactWarningsFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.CompactWarnings, "compact-warnings", false, "show each warning in one line, unless it needs approval")
}

// addVerboseFlag adds -verbose to a command that shows a plan.
func (a *app) addVerboseFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.Verbose, "verbose", false,
		"show each step of the plan with its reason and the quorum, each warning, and each step of a run")
}

// addInputFlag adds -input, which Terraform users expect for turning off prompts.
func (a *app) addInputFlag(cmd *cobra.Command) {
	addNegatedBoolFlag(cmd, &a.NoInput, "input", "ask questions; with -input=false, fail instead of asking")
}

// addNegatedBoolFlag adds a boolean flag that is true by default. -name=false sets *off to true.
func addNegatedBoolFlag(cmd *cobra.Command, off *bool, name, usage string) {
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
type durationFlag struct{ value *time.Duration }

// durationVar adds a duration flag that also accepts days and weeks.
func durationVar(flags *pflag.FlagSet, value *time.Duration, name string, defaultValue time.Duration, usage string) {
	*value = defaultValue
	flags.Var(durationFlag{value}, name, usage)
}

func (d durationFlag) Set(text string) error {
	v, err := time.ParseDuration(text) // tried first, because schema.ParseDuration rejects 0
	if err != nil {
		v, err = schema.ParseDuration(text)
	}
	if err == nil {
		*d.value = v
	}
	return err
}

func (d durationFlag) String() string {
	if d.value == nil || *d.value == 0 {
		return "0s"
	}
	return d.value.String()
}

// Type returns "duration", which the help shows as the placeholder DURATION.
func (durationFlag) Type() string { return "duration" }
