package cli

import "github.com/spf13/cobra"

func newBackupRemoveCommand(a *app) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "remove ID...",
		Short: "Remove one backup for good",
		Long: `Removes one backup from each declared repository that holds it, or with -repository from
that one alone. It shows what goes, and asks first. ID may be shortened. Several
backups are removed one after the other.

These backups are refused:

  - a pinned one
  - the newest verified one of the swarm, a volume or a directory
  - one that a saved plan or an unfinished run of this machine restores

-force removes them all the same. To remove what the rules of keep don't keep, use
requeen backup prune.

A full repository has no room for a lock. The swarm keeps the lock then, so a manager has
to answer.

Exit status: 0 if the backup is removed wherever it was; 1 after an error, after any other
answer, or if a repository can't be reached.`,
		Example: "  requeen backup remove 20250310T030001Z-5f0c9a\n  requeen backup remove -repository=offsite 20250310T030001Z-5f0c9a",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, id := range args {
				if err := a.backups.RemoveBackup(cmd.Context(), id, force); err != nil {
					return err
				}
			}
			return nil
		},
	}
	a.repositoryFlags(cmd)
	a.lockTimeoutFlag(cmd)
	a.journalFlag(cmd)
	cmd.Flags().Lookup("repository").Usage = "remove it from the repository `NAME` only"
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&force, "force", false, "remove it even if it is pinned, the newest of its kind, or still to be restored")
	return cmd
}
