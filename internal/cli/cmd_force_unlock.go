package cli

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
)

func newForceUnlockCommand(a *app) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "force-unlock NUMBER",
		Short: "Remove the locks of a dead run",
		Long: `Removes the locks of a run whose machine is gone for good, both in the swarm and in the
repositories. NUMBER is in the message of the command that was refused. If the run is in
fact still active, it notices that and starts no further step.

You rarely need this: if a run has died, apply -lock-timeout=2m takes over its lock.
With -repository, requeen removes only the lock of that repository and contacts no host. On
a terminal, it asks for confirmation.`,
		Example: "  requeen force-unlock 12",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			number, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not the number of a lock", args[0]),
					Remedy: "use the number in the message of the refused command"}
			}
			if !force && terminal.IsTerminal(a.In) {
				question := fmt.Sprintf("If the run that holds lock %d is still active, "+
					"it stops after its current step.\nType yes to remove the lock: ", number)
				if err := a.RequireTypedAnswer(question, "yes", "Nothing was removed.", "-force"); err != nil {
					return err
				}
			}
			ctx, stop := terminal.CancelOnInterrupt(cmd.Context()) // an interrupt ends the question, and the program
			defer stop()
			return a.operations.ForceUnlock(ctx, number)
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "skip the confirmation")
	return cmd
}
