package cli

import (
	"bufio"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/schema"
)

func newConsoleCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Try expressions",
		Long: `Reads expressions line by line and prints their values. You can use the variables and locals
of the configuration, and every function. A line with an open bracket continues on the next
line. exit ends the console. Sensitive values are shown as (sensitive).

When the input is a pipe, the exit status is 1 if an expression failed.`,
		Example: "  requeen console\n  echo 'cidrhost(\"10.0.0.0/24\", 11)' | requeen console",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return a.console() },
	}
	a.varFlags(cmd)
	return cmd
}

func (a *app) console() error {
	c, ds := schema.OpenConsole(".", schema.Options{Inputs: a.VariableInputs, Environ: a.Environ()})
	a.ScreenOf(a.Err).Diagnostics(ds)
	person := terminal.IsTerminal(a.In)
	prompt := func(text string) {
		if person {
			fmt.Fprint(a.Out, text)
		}
	}
	failed := ds.HasErrors()
	lines := bufio.NewScanner(a.In)
	lines.Buffer(nil, 1<<20)
	text := ""
	for prompt("> "); lines.Scan(); {
		text += lines.Text() + "\n"
		switch line := strings.TrimSpace(text); {
		case line == "exit" || line == "quit":
			return consoleStatus(failed && !person)
		case line == "":
			text = ""
			prompt("> ")
			continue
		case schema.Incomplete(text), keyBegins.MatchString(text) && !strings.Contains(text, "-----END "):
			prompt("  ")
			continue
		}
		failed = !a.evaluate(c, text) || failed
		text = ""
		prompt("> ")
	}
	if strings.TrimSpace(text) != "" {
		failed = !a.evaluate(c, text) || failed
	}
	prompt("\n")
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading expressions: %w", err)
	}
	return consoleStatus(failed && !person)
}

// keyBegins matches the first line of a private key that has more. Each of the others would be shown as a mistake.
var keyBegins = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----\s*\n`)

func (a *app) evaluate(c *schema.Console, text string) bool {
	if keyBegins.MatchString(text) {
		a.ScreenOf(a.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Error, Summary: "That is a private key, not an expression",
			Remedy: `to read a file, type: file("NAME")`}})
		return false
	}
	value, ds := c.Eval(strings.TrimSpace(text))
	if len(ds) > 0 {
		a.ScreenOf(a.Err).Diagnostics(ds)
	}
	if ds.HasErrors() {
		return false
	}
	fmt.Fprintln(a.Out, diag.Hide(value))
	return true
}

func consoleStatus(failed bool) error {
	if failed {
		return terminal.SilentExitStatus(diag.ExitError)
	}
	return nil
}
