package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
)

// helpName is the command that other tools have besides -help; fingers type it.
const helpName = "help"

func newHelpCommand(root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use: helpName + " [COMMAND]…", Short: "Show the help of a command", Hidden: true,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(_ *cobra.Command, args []string) error {
			cmd, rest, err := root.Find(args)
			if err != nil {
				return err
			}
			if len(rest) > 0 {
				return noCommand(cmd, rest[0])
			}
			return cmd.Help()
		},
	}
}

// finishHelp gives every command a help that shows -name, the form of the
// tools that people come from.
func finishHelp(root *cobra.Command) {
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), helpText(cmd)) })
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := fmt.Fprint(cmd.ErrOrStderr(), helpText(cmd))
		return err
	})
	root.SetHelpCommand(newHelpCommand(root))
	var each func(*cobra.Command)
	each = func(cmd *cobra.Command) {
		cmd.Flags().BoolP("help", "h", false, "show this")
		cmd.Flags().Lookup("help").Hidden = true
		refuseUnknown(cmd)
		if cmd.Args != nil {
			cmd.Args = countArgs(cmd.Args)
		}
		for _, c := range cmd.Commands() {
			each(c)
		}
	}
	each(root)
}

// countArgs says what a command takes, where cobra says a number.
func countArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := otherDash(cmd, args); err != nil {
			return err
		}
		wrong := check(cmd, args) != nil
		if takesPlanFile[cmd.CommandPath()] || wrong && check(cmd, nil) == nil {
			if err := directoryTyped(cmd, args); err != nil {
				return err
			}
		}
		if !wrong {
			return nil
		}
		given, remedy := fmt.Sprintf("You typed %q.", args), fmt.Sprintf("for help: %s -help", cmd.CommandPath())
		if len(args) == 0 {
			given = "You gave no arguments."
			remedy = cmp.Or(elsewhere[strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")], remedy)
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: "Invalid command line",
			Detail: fmt.Sprintf("Usage: %s. %s Nothing was done.", usageLine(cmd), given),
			Remedy: remedy}
	}
}
