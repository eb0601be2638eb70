package cli

import (
	"strings"

	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupRowsCommand(a *app) *cobra.Command {
	var opts backup.FindOptions
	cmd := &cobra.Command{
		Use:   "rows [TABLE]",
		Short: "Show when a table lost its rows",
		Long: `Shows the row count of a table or collection in each backup. If the table has lost rows, the
last line is the command that restores the last backup before the loss. Redis keys that
don't expire count as the table db0.

Without TABLE, it shows every table that has lost most of its rows, except sessions, queues
and caches.

Counts below 10,000 are exact. Larger counts are estimates, and must fall by three quarters
to count as a loss. Table names are encrypted, so this command needs the identity.

Exit status: 0 if the counts were read; 1 if no backup has the table, or a backup could not
be decrypted.`,
		Example: `  requeen backup rows orders
  requeen backup rows -in shop_db`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.NamePattern = strings.Join(args, "")
			return a.backups.ShowRowCountHistory(cmd.Context(), opts)
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().StringVar(&opts.Source, "in", "", "search only this `VOLUME`, directory or dump")
	cmd.Flags().BoolVar(&opts.ShowAllVersions, "all", false, "show every count, including older ones")
	return cmd
}
