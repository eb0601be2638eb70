package workspace

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/schema"
)

// Options are the streams, dependencies and flags that all commands share.
type Options struct {
	terminal.Terminal
	Dependencies
	// Version is the version of this program.
	Version string
	// ArgsForAsOfSuggestion is the command line of a command that accepts -as-of and was typed without it. It is nil for other
	// commands, and once -as-of has been suggested.
	ArgsForAsOfSuggestion []string

	VariableInputs      []schema.Input // -var and -var-file, in their order
	ObservationFilePath string         // a file with an observation, which replaces the hosts and repositories
	OnlyRepositoryName  string         // the only repository to work on, or "" for all
	JournalDir          string         // the directory of the journals, or "" for the default
	HostTimeoutOverride time.Duration  // the timeout for every host, or 0 for the declared ones
	LockTimeout         time.Duration  // how long to wait for another run's lock
	NoLock              bool           // -lock=false
	AutoApprove         bool           // skips the question, but approves no destructive step
	JSON                bool

	// CommandRefusedByCopies is the name of the running command if it needs the cluster's own backups, and otherwise "".
	CommandRefusedByCopies string

	// LintConfig returns warnings that Load prints with those of the configuration. It may be nil.
	LintConfig func(*schema.Config) diag.Diagnostics
}

// JournalRoot returns the directory of the journals, and of the other records that this machine keeps.
func (o *Options) JournalRoot() string {
	if o.JournalDir != "" {
		return o.JournalDir
	}
	if dir := o.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "requeen")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		home = "/root"
	}
	return filepath.Join(home, ".local", "state", "requeen")
}

// Warn prints a warning about a failure that does not affect the backup.
func (o *Options) Warn(summary string, err error) {
	o.ScreenOf(o.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Summary: summary,
		Detail: err.Error() + ". The backup itself is fine."}})
}

// PrintfUnlessJSON writes to standard output, unless the output is JSON.
func (o *Options) PrintfUnlessJSON(format string, args ...any) {
	if !o.JSON {
		fmt.Fprintf(o.Out, format, args...)
	}
}

// PrintfWrappedUnlessJSON is like Printf, but wraps the text to the terminal's width.
func (o *Options) PrintfWrappedUnlessJSON(format string, args ...any) {
	if !o.JSON {
		o.Screen(o.Out).Prose(fmt.Sprintf(format, args...))
	}
}

// DescribeErrorWithoutRemedy returns the summary and the detail of an error as a clause, without its remedy.
func DescribeErrorWithoutRemedy(err error) string {
	d := terminal.ErrorDiagnostics(err)[0]
	return words.Clause(strings.TrimSpace(words.Sentence(d.Summary) + " " + d.Detail))
}
