package observe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// The codes that this package gives.
const (
	codeUnreachable = diag.HostUnreachable
	codeKeyUnknown  = diag.HostKeyUnknown
	codeKeyChanged  = diag.HostKeyChanged
	codeRoot        = diag.NotRoot
	codeEngine      = diag.EngineUnanswered
	codeDisk        = diag.DiskUnread
	codeIncomplete  = diag.HostIncomplete
	codeHelper      = diag.HelperMissing
	codeSwarm       = diag.NotHealthy
	codeRepository  = diag.RepositoryUnusable
)

// problem takes the code's own remedy where none is given. The text does not
// begin with the node's name: it stands in that node's row, and whoever shows it
// alone says whose it is.
func problem(code, node, text, remedy string) *state.Problem {
	if remedy == "" {
		if row, ok := diag.Lookup(code); ok {
			remedy = row.Remedy
		}
	}
	return &state.Problem{Code: code, Text: strings.TrimPrefix(text, node+": "), Remedy: remedy}
}

// errUnfinished is a host that let us in and did not get done with the look.
var errUnfinished = errors.New("the login succeeded, but inspecting the host did not finish")

func unfinished(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", errUnfinished, err)
	}
	return err
}

// kinds maps how a host fails to a code. answered: the machine is there and let
// us in, it only can't be looked at as it must be.
var kinds = []struct {
	kind     error
	code     string
	answered bool
}{
	{ssh.ErrHostKeyChanged, codeKeyChanged, false},
	{ssh.ErrHostKeyUnknown, codeKeyUnknown, false},
	{ssh.ErrSudo, codeRoot, true},
	{host.ErrIncomplete, codeIncomplete, true},
	{ssh.ErrNothingRan, codeIncomplete, false},
	{ssh.ErrAuth, codeUnreachable, false},
	{ssh.ErrSlow, codeUnreachable, false},
	{ssh.ErrJump, diag.JumpHostFails, false},
	{ssh.ErrUnreachable, codeUnreachable, false},
	{errUnfinished, codeDisk, true},
	{context.DeadlineExceeded, codeUnreachable, false},
}

// alive tells whether a host has answered that let nobody in, or ran nothing.
func alive(err error) bool {
	return errors.Is(err, ssh.ErrSlow) || errors.Is(err, ssh.ErrLoginLimit) ||
		errors.Is(err, ssh.ErrAuth) || errors.Is(err, ssh.ErrNothingRan) || errors.Is(err, ssh.ErrHostKeyChanged) || errors.Is(err, ssh.ErrHostKeyUnknown)
}

// hostProblem is why a host could not be reached or looked at.
func hostProblem(h *state.Host, err error) *state.Problem {
	code := codeUnreachable
	for _, k := range kinds {
		if errors.Is(err, k.kind) {
			code = k.code
			break
		}
	}
	var failed *ssh.ExitError
	if code == codeUnreachable && errors.As(err, &failed) {
		code = codeIncomplete // it ran what it was given, and that failed
	}
	text, remedy := words(err)
	if code == codeUnreachable { // who tells of it says so
		row, _ := diag.Lookup(code)
		text = strings.TrimPrefix(text, row.Title+": ")
	}
	if errors.Is(err, errUnfinished) {
		remedy = "The host is overloaded, or one of its disks or mounts hangs. Check the host, then try again."
	}
	if errors.Is(err, context.DeadlineExceeded) {
		text = h.Target + ": " + text
	}
	return problem(code, h.Name, text, remedy)
}

// answered tells whether the host was there, though the look failed.
func answered(err error) bool {
	for _, k := range kinds {
		if errors.Is(err, k.kind) {
			return k.answered
		}
	}
	var failed *ssh.ExitError
	return errors.As(err, &failed)
}

// words are an error's text and remedy. An error that is a diagnostic brings
// its own.
func words(err error) (text, remedy string) {
	var d diag.Diagnostic
	if !errors.As(err, &d) {
		return oneLine(err.Error()), ""
	}
	text = d.Summary
	if d.Detail != "" {
		between := ": "
		if unicode.IsUpper(rune(d.Detail[0])) {
			between = ". "
		}
		text += between + d.Detail
	}
	return oneLine(text), d.Remedy
}

// plain is an error's text on one line.
func plain(err error) string {
	text, _ := words(err)
	return text
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

func isLeaderless(err error) bool { return errors.Is(err, engine.ErrNoLeader) }
