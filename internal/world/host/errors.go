package host

import (
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// The kinds of an ssh.Error by which a host refuses, for errors.Is.
var (
	// ErrGuard: the host is not in the state that the command was made for.
	ErrGuard = errors.New("guard refused")
	// ErrUnpack is the ErrGuard of data that tar or restic could not unpack. The backup may be damaged.
	ErrUnpack = fmt.Errorf("%w: the data can't be unpacked", ErrGuard)
	// ErrNoSchedule is the ErrGuard of a command for a schedule that is not installed.
	ErrNoSchedule = fmt.Errorf("%w", ErrGuard)
	// ErrNeeded is the ErrGuard of a set-aside that a process uses, or that holds a repository.
	ErrNeeded = fmt.Errorf("%w", ErrGuard)
	// ErrUnitFailed means that systemd did not load, start or remove a unit of a schedule.
	ErrUnitFailed = errors.New("a unit failed")
	// ErrToken: the host has seen a higher run token.
	ErrToken = errors.New("run token refused")
	// ErrRunInFlight: another run of the cluster is under way on the host.
	ErrRunInFlight = errors.New("another run is in progress")
	// ErrNoRoom: too little space or too few inodes for the copy.
	ErrNoRoom = errors.New("not enough free space")
	// ErrIncomplete: the host lacks a tool.
	ErrIncomplete = errors.New("host incomplete")
	// ErrChanged: the swarm directory changed while it was read.
	ErrChanged = errors.New("changed while it was read")
	// ErrHeld: a recovery, another one than the command's, holds the engine.
	ErrHeld = errors.New("held by a recovery")
	// ErrUnitBusy: the run's unit still works; its run can't be removed.
	ErrUnitBusy = errors.New("the backup unit is still running")
)

// HelperError says that the helper binary can't serve a host.
type HelperError struct {
	Node   string
	Helper string // the binary's path
	Have   string // what this program is for, where none was found: "linux/amd64"
	Want   string // the system for which none was found: "linux/arm64"
	Named  bool   // RQ_HELPER names the binary
	Linked bool   // the binary needs a C library that is as new as where it was built
	Err    error
}

// Error gives the diagnostic's text.
func (e *HelperError) Error() string { return e.diagnostic().Error() }

// Unwrap lets errors.As find the diagnostic.
func (e *HelperError) Unwrap() []error {
	if e.Err == nil {
		return []error{e.diagnostic()}
	}
	return []error{e.diagnostic(), e.Err}
}

// Reason returns what is wrong with the binary, as a clause.
func (e *HelperError) Reason() string {
	if e.Err == nil {
		return e.Helper + " does not exist"
	}
	return fmt.Sprintf("%s can't be used: %v", e.Helper, e.Err)
}

// Remedy returns what to do about it.
func (e *HelperError) Remedy() string {
	switch {
	case e.Linked:
		return "Install a released requeen here. Or build a statically linked one: " +
			"CGO_ENABLED=0 go install github.com/requeen/requeen/cmd/requeen@latest"
	case e.Named:
		return "Correct RQ_HELPER, or: unset RQ_HELPER"
	case e.Want != "":
		return fmt.Sprintf("Install requeen from a package or a complete release archive, "+
			"which include the binaries for amd64 and arm64. Or put the same version of requeen for %s at %s", e.Want,
			e.Helper)
	}
	return diag.Remedy(diag.HelperMissing)
}

func (e *HelperError) diagnostic() diag.Diagnostic {
	row, _ := diag.Lookup(diag.HelperMissing)
	detail := e.Reason()
	if e.Want != "" {
		detail = fmt.Sprintf("The host needs the requeen program for %s, and %s", e.Want, detail)
	}
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.HelperMissing, Node: e.Node,
		Summary: row.Title, Detail: detail, Remedy: e.Remedy(),
	}
}

// refusals type the exit statuses of guard.sh.
var refusals = map[int]struct {
	kind   error
	code   string
	remedy string
}{
	101: {ErrGuard, diag.PlanStale, ""},
	120: {ErrNoSchedule, diag.PlanStale, ""},
	110: {ErrUnitFailed, diag.ScheduleUnitFailed, ""},
	114: {ErrGuard, diag.ScheduleUnplaced, ""},
	121: {ErrNeeded, "", ""},
	122: {ErrGuard, diag.DataUnfit, "Move the repository out of that directory. Or get the files with: requeen backup files"},
	102: {ErrToken, diag.RunTokenRefused, ""},
	103: {ErrRunInFlight, diag.UnfinishedRun, "Wait until that run has finished; requeen plan shows its progress."},
	104: {ErrNoRoom, diag.NoRoom, ""},
	105: {ErrIncomplete, diag.HostIncomplete, ""},
	106: {ErrUnitBusy, diag.UnfinishedRun, "Wait until that run has finished; requeen plan shows its progress."},
	107: {ErrGuard, diag.UnfinishedRun, "Run requeen apply again."},
	108: {ErrGuard, diag.UnfinishedRun, "Run requeen apply: it starts the engine."},
	109: {ErrChanged, diag.PlanStale, "Try again: an engine renews its certificates by itself."},
	112: {ErrGuard, "", "Use that version of requeen, or a newer one."},
	111: {ErrHeld, diag.UnfinishedRun, "Plan again: the recovery that holds the engine has to be finished first."},
	117: {ErrIncomplete, diag.HostIncomplete, "Try again later, or choose another node."},
	118: {ErrUnpack, diag.DataUnfit, "The backup may be damaged. To check it: requeen backup verify -read-all ID"},
	115: {ErrIncomplete, diag.HostIncomplete, "Set from in the backup block to another manager, " +
		"or upgrade that host to systemd 236 or newer."},
}

// refused turns a guard's exit status into its Error; other errors stay.
func (h *Host) refused(err error) error {
	var exit *ssh.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	row, ok := refusals[exit.Status]
	if !ok {
		return err
	}
	return h.Fail(row.kind, row.code, guardText(exit.Stderr), row.remedy)
}

// guardText is what guard.sh's refuse said, without its prefix.
func guardText(stderr string) string {
	return strings.TrimPrefix(words.LastLine(stderr), "requeen: ")
}
