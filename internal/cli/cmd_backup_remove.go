package cli

import "github.com/spf13/cobra"

func newBackupRemoveCommand(a *app) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "remove ID...",
		Short: "Delete a backup permanently",
		Long: `Deletes a backup from each configured repository that holds it, or only from the one given
by -repository. It shows what it will delete, and asks for confirmation. ID may be
shortened. Several backups are deleted one after the other.

requeen refuses to delete:

  - a pinned backup
  - the newest verified backup of the swarm, a volume or a directory
  - a backup that a saved plan or an unfinished run on this machine restores

-force deletes them anyway. To delete the backups that your keep rules no longer cover, use
requeen backup prune.

A full repository has no space for a lock. requeen then uses the swarm's lock, so a manager
must be reachable.

Exit status: 0 if every copy of the backup was deleted; 1 after an error, if you do not
confirm, or if a repository can't be reached.`,
		Example: `  requeen backup remove 20250310T030001Z-5f0c9a
  requeen backup remove -repository=offsite 20250310T030001Z-5f0c9a`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, id := range args {
				if err := a.backups.RemoveBackup(cmd.Context(), id, force); err != nil {
					return err
				}
			}
			return nil
		},
	}
	a.addRepositoryFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().Lookup("repository").Usage = "delete the backup from the repository `NAME` only"
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "skip the confirmation")
	cmd.Flags().BoolVar(&force, "force", false,
		"delete the backup even if it is pinned, the newest of its kind, or needed for a pending restore")
	return cmd
}
