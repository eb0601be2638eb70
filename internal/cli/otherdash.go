package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// otherDashes are those that a wiki or a word processor puts in the place of the dash of a flag.
const otherDashes = "‐‑‒–—―−"

// otherDash answers who has pasted a flag with such a dash, which would pass for the name of a file; nil where none is.
func otherDash(cmd *cobra.Command, args []string) error {
	for _, arg := range args {
		flag := strings.TrimLeft(arg, otherDashes+"-")
		name, _, _ := strings.Cut(flag, "=")
		if !strings.ContainsAny(arg[:len(arg)-len(flag)], otherDashes) || flagOf(cmd, name) == nil {
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q begins with a dash that is not the one of flags", arg),
			Detail: "Maybe it was copied from a web page or a document. Nothing was done.", Remedy: "type the dash yourself: " + words.Argument("-"+flag)}
	}
	return nil
}
