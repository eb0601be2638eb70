package ssh

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// The kinds of an Error, for errors.Is.
var (
	// ErrUnreachable: no connection, or the connection was lost.
	ErrUnreachable = errors.New("host unreachable")
	// ErrJump: the way to the host fails, so nothing is known of the host itself.
	ErrJump = fmt.Errorf("%w: the jump host fails", ErrUnreachable)
	// ErrLoginLimit: the host is connected, but gives neither another session nor another connection.
	ErrLoginLimit = fmt.Errorf("%w: no further session or connection", ErrUnreachable)
	// ErrHostKeyUnknown: ssh has no key on record for the host.
	ErrHostKeyUnknown = errors.New("host key unknown")
	// ErrHostKeyChanged: the host shows another key than the one on record. The
	// host is alive, whoever it is.
	ErrHostKeyChanged = errors.New("host key changed")
	// ErrAuth: the host refused the login.
	ErrAuth = errors.New("login refused")
	// ErrSlow: the host answers, and the login did not end in time.
	ErrSlow = errors.New("login too slow")
	// ErrNothingRan: logged in, and the login shell or sudo ended before the command began.
	ErrNothingRan = errors.New("nothing ran")
	// ErrSudo: logged in, but not root.
	ErrSudo = errors.New("not root")
)

// Error is a failure with a kind and with the words for the operator.
type Error struct {
	Kind       error
	Diagnostic diag.Diagnostic
	HostKey    string // of the key that the host showed, where one was seen
	Accept     string // the command that records that key

	turnedAway bool // an sshd closed the connection before it said anything
}

// Error gives the diagnostic's text.
func (e *Error) Error() string { return e.Diagnostic.Error() }

// Unwrap lets errors.Is find the kind and errors.As the diagnostic.
func (e *Error) Unwrap() []error { return []error{e.Kind, e.Diagnostic} }

// ExitError is a command that ran on the host and failed there.
type ExitError struct {
	Host   string // the node's name
	Status int
	Stderr string // its end, at most 8 KiB
}

// statusKilled is a shell's status after SIGKILL has ended its command.
const statusKilled = 137

// remarks are how lines of tar end that name no reason for its failure: it goes on after one, and
// tells of each file that changes, and of each socket.
var remarks = []string{": Exiting with failure status due to previous errors", ": Error is not recoverable: exiting now",
	": file changed as we read it", ": File removed before we read it", "; padding with zeros", ": socket ignored",
	": file is on a different filesystem; not dumped"}

// Error gives the status and the last line that the command wrote, but for tar's remarks.
func (e *ExitError) Error() string {
	if e.Status == statusKilled {
		return e.Host + ": the command was killed, probably because the host ran out of memory"
	}
	text := words.LastLine(e.Stderr)
	for _, line := range slices.Backward(strings.Split(e.Stderr, "\n")) {
		line = strings.TrimSpace(line)
		if line != "" && !slices.ContainsFunc(remarks, func(end string) bool { return strings.HasSuffix(line, end) }) {
			text = line
			break
		}
	}
	if text == "" {
		return fmt.Sprintf("%s: command ended with status %d", e.Host, e.Status)
	}
	return fmt.Sprintf("%s: command ended with status %d: %s", e.Host, e.Status, text)
}

// Fail makes an Error with a row of the code table; an empty remedy takes the
// table's.
func (h *Host) Fail(kind error, code, detail, remedy string) *Error {
	d := diag.Diagnostic{Severity: diag.Error, Code: code, Node: h.target.Name, Detail: detail, Remedy: remedy}
	if row, ok := diag.Lookup(code); ok {
		d.Summary = row.Title
		if d.Remedy == "" {
			d.Remedy = row.Remedy
		}
	}
	if d.Summary == "" {
		d.Summary = kind.Error()
	}
	return &Error{Kind: kind, Diagnostic: d}
}
