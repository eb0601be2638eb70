package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
)

// questionsFlag is for the commands that other tools ask questions in.
func (f *configFlags) questionsFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.questions, "input", true, "ask questions; with -input=false, fail instead of asking")
}

// cannotAsk is why nobody can be asked, "" where somebody can.
func (f *configFlags) cannotAsk(in io.Reader) string {
	if !f.questions {
		return "-input=false is set."
	}
	return nobodyToAsk(in)
}

// nobodyToAsk is cannotAsk for the commands without -input.
func nobodyToAsk(in io.Reader) string {
	switch {
	case slices.Contains([]string{"0", "false"}, os.Getenv("RQ_INPUT")):
		return "RQ_INPUT=" + os.Getenv("RQ_INPUT") + " is set."
	case !isTerminal(in):
		return "Standard input is not a terminal."
	}
	return ""
}

// agreed asks a question to which one answer agrees; no is what is said after any other, and flag
// agrees without the question.
func (a *app) agreed(question, answer, no, flag string) (bool, error) {
	if why := nobodyToAsk(a.in); why != "" {
		return false, diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't ask for your approval here",
			Detail: why + " " + no, Remedy: "add " + flag}
	}
	fmt.Fprint(a.out, question)
	line, _ := bufio.NewReader(a.in).ReadString('\n')
	if strings.TrimSpace(line) != answer {
		fmt.Fprintln(a.out, no)
		return false, exitStatus(diag.ExitError)
	}
	return true, nil
}
