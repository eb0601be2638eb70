// Package terminal is the standard streams of a command: screens for people, JSON lines for programs,
// questions, interrupts and the exit status.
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
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/output/view"
)

// Terminal is where a command asks and reports.
type Terminal struct {
	In       io.Reader
	Out, Err io.Writer
	NoInput  bool // questions fail and are not asked
	Compact  bool // warnings and hazards take a line each
	Verbose  bool // a plan and a run list each step
	// Reasons is the command that shows the very plan that is shown, with the reason for each backup;
	// "" where none would, since it would plan anew, and otherwise.
	Reasons string
}

// ScreenOf finds out what a stream can show: colours and lines that are
// written over only on a terminal, and colours not where NO_COLOR is set.
func ScreenOf(w io.Writer) view.Screen {
	s := view.Screen{Out: w}
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return s
	}
	if width, _, err := term.GetSize(int(f.Fd())); err == nil {
		s.Width = min(width, 120)
	}
	dumb := os.Getenv("TERM") == "dumb"
	s.Live = !dumb
	s.Color = !dumb && os.Getenv("NO_COLOR") == ""
	return s
}

// Screen is a stream's screen with what the command's flags say of it.
func (t *Terminal) Screen(w io.Writer) view.Screen {
	s := ScreenOf(w)
	s.Compact, s.Verbose, s.Reasons = t.Compact, t.Verbose, t.Reasons
	return s
}

// Noticef writes wrapped text to standard error.
func (t *Terminal) Noticef(format string, args ...any) {
	ScreenOf(t.Err).Prose(fmt.Sprintf(format, args...))
}

// IsTerminal tells whether a person can be asked.
func IsTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// CannotAsk returns why nobody can be asked, or "" if somebody can.
func (t *Terminal) CannotAsk() string {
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

// Confirm asks a question, and returns an error unless answer is typed. no is printed after any other answer,
// and flag agrees without the question.
func (t *Terminal) Confirm(question, answer, no, flag string) error {
	if why := t.CannotAsk(); why != "" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't ask for your approval here",
			Detail: why + " " + no, Remedy: "add " + flag}
	}
	fmt.Fprint(t.Out, question)
	line, _ := bufio.NewReader(t.In).ReadString('\n')
	if strings.TrimSpace(line) != answer {
		fmt.Fprintln(t.Out, no)
		return ExitStatus(diag.ExitError)
	}
	return nil
}

// Interruptible returns a context that ends with the first interrupt.
func Interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
}

// ExitStatus ends the command with a status after everything was said.
type ExitStatus int

func (e ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// Explain makes diagnostics of an error, so that every failure is shown in one
// form.
func Explain(err error) diag.Diagnostics {
	if errors.Is(err, context.Canceled) {
		return diag.Diagnostics{{Severity: diag.Error, Summary: "Interrupted", Detail: "Nothing was changed."}}
	}
	return diag.From(err)
}

func WriteLines(w io.Writer, lines ...any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	for _, line := range lines {
		if err := enc.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

// WriteReviewed is writeLines of what a plan says and a run tells: pipelines keep it, and a command or a label
// of the configuration may hold a key.
func WriteReviewed(w io.Writer, lines ...any) error {
	var text bytes.Buffer
	if err := WriteLines(&text, lines...); err != nil {
		return err
	}
	_, err := w.Write(diag.HideJSON(text.Bytes()))
	return err
}

// ShownText is a value for people: as it is, or where a screen would not show that
// as it is, quoted or in base64.
func ShownText(text string) string {
	switch {
	case !utf8.ValidString(text):
		return "base64:" + base64.StdEncoding.EncodeToString([]byte(text))
	case strconv.Quote(text) != `"`+text+`"`:
		return strconv.Quote(text)
	}
	return text
}

// WideScreen has the terminal's whole width, for a table is read better
// unbroken. COLUMNS says the width where there is no terminal.
func WideScreen(out io.Writer) view.Screen {
	s := ScreenOf(out)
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
