package cli

import "github.com/spf13/cobra"

func newBackupUnpinCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unpin ID|latest",
		Short: "Unpin a backup, so that the keep rules apply to it again",
		Long: `Unpins a backup in each configured repository that holds it. The next apply or backup prune
deletes the backup if no keep rule covers it. ID may be shortened.

Exit status: 0 if no copy of the backup is pinned any more; 1 after an error, or if a
repository can't be reached.`,
		Example:           "  requeen backup unpin 20250310T030001Z-5f0c9a",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.backups.Unpin(cmd.Context(), args[0]) },
	}
	a.addRepositoryFlags(cmd)
	return cmd
}
