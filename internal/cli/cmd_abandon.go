package cli

import "github.com/spf13/cobra"

func newAbandonCommand(a *app) *cobra.Command {
	var undoesMove bool
	cmd := &cobra.Command{
		Use:   "abandon",
		Short: "Give up an interrupted run",
		Long: `Gives up an interrupted run, so that the next plan starts from the current state. requeen
restarts the managers that the run stopped, scales up the services that it scaled to 0, and
deletes what it had prepared on the hosts. This also works for a recovery that was started
on another machine. After an interrupted cut-over, requeen stops the applications on the new
nodes and starts them on the old ones.

A run that has already replaced something can't be given up. The only exception is a restore
or recovery, as long as the swarm that it was to replace still has its quorum. In all other
cases requeen gives the reason; continue with requeen plan and requeen apply.

Exit status: 0 if everything was given up, or there was nothing to give up; 1 after an
error, or if something can't be given up.`,
		Example: "  requeen abandon\n  requeen abandon -auto-approve",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.keepSummaryForFinalReport(a.operations.Abandon(cmd.Context(), undoesMove))
		},
	}
	a.varFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	a.addJournalFlag(cmd)
	a.addTimeoutFlag(cmd)
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "skip the confirmation")
	cmd.Flags().BoolVar(&undoesMove, "move", false,
		"also undo the finished move of a whole swarm, or a move whose new nodes are unreachable")
	return cmd
}
