package cli

import "github.com/spf13/cobra"

func newBackupPruneCommand(a *app) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete backups that your keep rules no longer cover",
		Long: `Deletes the backups that your keep blocks no longer cover. It first shows which backups it
will delete and keep, and why, and asks for confirmation. apply also prunes after each
backup.

The newest verified backup is always kept. So is the newest backup of each volume or
directory, unless keep { forget } names it, and any backup that a plan from the last hour
may restore. Nothing is deleted while the swarm has problems or is being recovered.

Exit status: 0 on success; 1 after an error, or if no backups may be deleted now.`,
		Example: "  requeen backup prune -dry-run\n  requeen backup prune",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.writeErrorIfJSONMode(a.keepSummaryForFinalReport(a.operations.Prune(cmd.Context(), dryRun)))
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addCompactWarningsFlag(cmd)
	a.addVerboseFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted, and delete nothing")
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "skip the confirmation")
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON lines (see requeen schema -for=apply-stream); needs -dry-run or -auto-approve")
	a.addInputFlag(cmd)
	a.addLockTimeoutFlag(cmd)
	return cmd
}
