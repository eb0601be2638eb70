package cli

import "github.com/spf13/cobra"

func newBackupUnpinCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unpin ID|latest",
		Short: "Let the rules of keep remove a pinned backup again",
		Long: `Takes the pin off a backup, in each declared repository that holds it. The next apply
or backup prune removes the backup if no rule of keep keeps it. ID may be shortened.

Exit status: 0 if the backup is pinned nowhere; 1 after an error, or if a repository
can't be reached.`,
		Example:           "  requeen backup unpin 20250310T030001Z-5f0c9a",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.backups.Unpin(cmd.Context(), args[0]) },
	}
	a.repositoryFlags(cmd)
	return cmd
}
