package cli

import "github.com/spf13/cobra"

func newBackupPruneCommand(a *app) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete backups that your keep rules no longer cover",
		Long: `Deletes the backups that your keep blocks no longer cover. It first shows which backups
go and which stay, and why, and asks you. apply does the same after each backup.

The newest verified backup always stays, and so does the newest one with each volume or
directory, unless keep { forget } names it. A backup that a plan of the last hour may
restore stays, too. Nothing is deleted while the swarm has problems or is being recovered.

Exit status: 0; or 1 after an error, or if no backups may be deleted now.`,
		Example: "  requeen backup prune -dry-run\n  requeen backup prune",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.told(a.keepSummary(a.operations.Prune(cmd.Context(), dryRun)))
		},
	}
	a.varFlags(cmd)
	a.journalFlag(cmd)
	a.compactFlag(cmd)
	a.verboseFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted, and delete nothing")
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON lines (see requeen schema -for=apply-stream); needs -dry-run or -auto-approve")
	a.questionsFlag(cmd)
	a.lockTimeoutFlag(cmd)
	return cmd
}
