package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupFindCommand(a *app) *cobra.Command {
	var opts backup.FindOptions
	cmd := &cobra.Command{
		Use:   "find NAME",
		Short: "Find a file in all backups",
		Long: `Searches the names of files and directories in all backups, at any depth and in any letter case.
NAME is a part of a name. With * it has to fit the whole name; quote it then. In front of a slash
it may have the end of the directory.

Each version is listed once, with its size and the backups that hold it. Two files are the same
version if they have the same size and time. The last line is the command that puts the last one back.

Of incremental backups only the names are read. What they hold as a stream, such as a database's own
copy, is searched only with -in. Full archives are read to their end, which takes as long as a restore.

Exit status: 0 if something was found; 1 if nothing was, or if a backup could not be searched.`,
		Example: `  requeen backup find mueller
  requeen backup find "2026/*.pdf" -in shop_uploads`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Text = args[0]
			return a.backups.FindFiles(cmd.Context(), opts)
		},
	}
	a.repositoryFlags(cmd)
	cmd.Flags().StringVar(&opts.Source, "in", "", "search only this `VOLUME` or directory")
	cmd.Flags().BoolVar(&opts.All, "all", false, "show every version, also of more than 40")
	return cmd
}
