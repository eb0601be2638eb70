package cli

import "github.com/spf13/cobra"

func newAbandonCommand(a *app) *cobra.Command {
	var undoesMove bool
	cmd := &cobra.Command{
		Use:   "abandon",
		Short: "Give up an interrupted run",
		Long: `Gives up an interrupted run, so that the next plan starts from the current state.
requeen starts the managers again that the run stopped, scales up services that it
scaled to 0, and deletes what it had prepared on the hosts. This also works for a
recovery that was started on another machine. After an interrupted cut-over, requeen
stops the new side and starts the old one.

A run that has already replaced something can't be given up. The only exception is a
restore or recovery, as long as the swarm that it should replace still has its quorum.
In all other cases requeen says why; continue with requeen plan and requeen apply.

Exit status: 0 if everything was given up, or there was nothing to give up; 1 after an
error, or if something can't be given up.`,
		Example: "  requeen abandon\n  requeen abandon -auto-approve",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.keepSummary(a.operations.Abandon(cmd.Context(), undoesMove))
		},
	}
	a.varFlags(cmd)
	a.lockTimeoutFlag(cmd)
	a.journalFlag(cmd)
	a.timeoutFlag(cmd)
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&undoesMove, "move", false, "also return from the finished move of a whole swarm, or from new nodes that are off")
	return cmd
}
