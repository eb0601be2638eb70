package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/docs"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

func newExplainCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "explain [CODE|GUIDE]",
		Short: "Explain an RQ code, or what to do when the swarm is lost",
		Long:  "Explains an RQ code and what to do about it, or prints a guide. This works without a\nnetwork and without a configuration. The guides:\n\n" + guideList(),
		Example: `  requeen explain RQ121
  requeen explain recovery | less`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeExplain,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmd.Help()
			}
			if g, ok := docs.GuideOf(strings.ToLower(args[0])); ok {
				_, err := io.WriteString(a.Out, readable(g))
				return err
			}
			code, known := diag.Lookup(codeOf(args[0]))
			if !known {
				var names []string
				for _, g := range docs.Guides {
					names = append(names, g.Name)
				}
				return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no code %q", args[0]),
					Detail: "A code looks like RQ121. The guides are " + words.List(names) + ".",
					Remedy: words.DidYouMean(args[0], names, "copy the code from the message. For the recovery guide: requeen explain recovery")}
			}
			_, err := fmt.Fprintf(a.Out, "%s: %s (%s)\n\n%s\n\nWhat to do: %s\n", code.ID, code.Title, code.Class, code.Meaning, code.Remedy)
			return err
		},
	}
}

// codeOf takes 121 and rq121 for RQ121.
func codeOf(typed string) string {
	return "RQ" + strings.TrimPrefix(strings.ToUpper(strings.Trim(typed, "[]:., ")), "RQ")
}

func completeExplain(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	list := guideNames()
	for _, c := range diag.Codes() {
		list = append(list, cobra.CompletionWithDesc(c.ID, c.Title))
	}
	return list, cobra.ShellCompDirectiveNoFileComp
}

// guideList has a line for each guide.
func guideList() string {
	var lines []string
	for _, g := range docs.Guides {
		lines = append(lines, fmt.Sprintf("  %-16s %s", g.Name, lowerFirst(g.Short)))
	}
	return strings.Join(lines, "\n")
}

// guideNames are the guides for a shell's completion.
func guideNames() []string {
	var names []string
	for _, g := range docs.Guides {
		names = append(names, cobra.CompletionWithDesc(g.Name, g.Short))
	}
	return names
}
