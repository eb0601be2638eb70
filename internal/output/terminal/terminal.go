// Package terminal manages a command's standard streams: text for people, JSON lines for programs, confirmation
// prompts, interrupts and the exit status.
package terminal

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/output/view"
)

// Terminal holds the standard streams of a command, and the flags that affect its prompts and output.
type Terminal struct {
	// Invocation holds -chdir and -as-of, which recommended commands repeat.
	cmdline.Invocation

	In              io.Reader
	Out, Err        io.Writer
	NoInput         bool // a prompt fails instead of asking
	CompactWarnings bool // each warning is shortened to one line
	Verbose         bool // a plan and a run list each step
	// RetentionReasonsCommand is the command that shows the same plan again, with the reason why each backup is kept or
	// deleted. It is "" if no command would, because it would make a new and different plan.
	RetentionReasonsCommand string
}

// liveLines belongs to the process's terminal, which standard output and standard error share.
var liveLines view.LiveLines

// ScreenOf returns a screen for a stream. Colours and lines that update in place are used only on a terminal, and
// colours only if NO_COLOR is not set.
func (t *Terminal) ScreenOf(w io.Writer) view.Screen {
	s := view.Screen{Out: w, Invocation: t.Invocation}
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return s
	}
	if width, _, err := term.GetSize(int(f.Fd())); err == nil {
		s.Width = min(width, 120)
	}
	dumb := os.Getenv("TERM") == "dumb"
	s.Live, s.LiveLines = !dumb, &liveLines
	s.Color = !dumb && os.Getenv("NO_COLOR") == ""
	return s
}

// Screen returns a screen for a stream that also follows -compact-warnings and -verbose.
func (t *Terminal) Screen(w io.Writer) view.Screen {
	s := t.ScreenOf(w)
	s.Compact, s.Verbose, s.Reasons = t.CompactWarnings, t.Verbose, t.RetentionReasonsCommand
	return s
}

// Noticef writes wrapped text to standard error.
func (t *Terminal) Noticef(format string, args ...any) {
	t.ScreenOf(t.Err).Prose(fmt.Sprintf(format, args...))
}

// IsTerminal reports whether r reads from a terminal, so that a person can answer a prompt.
func IsTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// NoPromptReason returns why the command can't prompt the user, or "" if it can.
func (t *Terminal) NoPromptReason() string {
	switch {
	case t.NoInput:
		return "-input=false is set."
	case slices.Contains([]string{"0", "false"}, os.Getenv("RQ_INPUT")):
		return "RQ_INPUT=" + os.Getenv("RQ_INPUT") + " is set."
	case !IsTerminal(t.In):
		return "Standard input is not a terminal."
	}
	return ""
}

// RequireTypedAnswer prints a question, and returns an error unless the user types answer. no is printed after any other reply.
// flag is the command-line flag that skips the question.
func (t *Terminal) RequireTypedAnswer(question, answer, no, flag string) error {
	return t.confirm(question, answer, fmt.Sprintf("The expected answer was %q.", answer), no, flag)
}

// RequireTypedClusterName is RequireTypedAnswer for a question that asks for the cluster's name.
func (t *Terminal) RequireTypedClusterName(question, cluster, no, flag string) error {
	return t.confirm(question, cluster, fmt.Sprintf("The expected answer was the cluster's name, %q.", cluster), no, flag)
}

// confirm implements RequireTypedAnswer. hint is printed after a wrong reply that is not a refusal.
func (t *Terminal) confirm(question, answer, hint, no, flag string) error {
	if why := t.NoPromptReason(); why != "" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't ask for your approval here",
			Detail: why + " " + no, Remedy: "add " + flag}
	}
	screen := t.ScreenOf(t.Out)
	screen.Prompt(question)
	line, _ := bufio.NewReader(t.In).ReadString('\n')
	reply := strings.TrimSpace(line)
	if reply == answer {
		return nil
	}
	if isRefusal := slices.Contains([]string{"", "n", "no"}, strings.ToLower(reply)); !isRefusal {
		screen.Prose(hint)
	}
	fmt.Fprintln(t.Out, no)
	return SilentExitStatus(diag.ExitError)
}

// SilentExitStatus is an error that ends the command with an exit status and prints nothing, because the command has already
// reported the outcome.
type SilentExitStatus int

func (e SilentExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// ErrorDiagnostics converts an error to diagnostics, so that every failure is shown in the same form.
func ErrorDiagnostics(err error) diag.Diagnostics {
	if errors.Is(err, context.Canceled) {
		return diag.Diagnostics{{Severity: diag.Error, Summary: "Interrupted", Detail: "Nothing was changed."}}
	}
	return diag.From(err)
}

// WriteJSONLines writes each value as one line of JSON.
func WriteJSONLines(w io.Writer, lines ...any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	for _, line := range lines {
		if err := enc.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

// WriteRedactedJSONLines is like WriteJSONLines, but hides secrets. It is for the output of plans and runs, which pipelines keep,
// and in which a command or a label from the configuration may contain a key.
func WriteRedactedJSONLines(w io.Writer, lines ...any) error {
	var text bytes.Buffer
	if err := WriteJSONLines(&text, lines...); err != nil {
		return err
	}
	_, err := w.Write(diag.HideJSON(text.Bytes()))
	return err
}

// PrintableText returns a value in a form that a terminal can display: unchanged if it is printable, quoted if it has
// special characters, and in base64 if it is not UTF-8.
func PrintableText(text string) string {
	switch {
	case !utf8.ValidString(text):
		return "base64:" + base64.StdEncoding.EncodeToString([]byte(text))
	case strconv.Quote(text) != `"`+text+`"`:
		return strconv.Quote(text)
	}
	return text
}

// FullWidthScreen returns a screen with the terminal's full width, since a table is easier to read without wrapping. If out
// is not a terminal, the width comes from COLUMNS.
func (t *Terminal) FullWidthScreen(out io.Writer) view.Screen {
	s := t.ScreenOf(out)
	if f, ok := out.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil {
			s.Width = width
			return s
		}
	}
	s.Width = layout.MaxWidth
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n >= 40 {
		s.Width = n
	}
	return s
}
