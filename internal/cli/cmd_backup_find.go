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
		Long: `Searches the names of files and directories in all backups, at any depth and ignoring case.
NAME matches any part of a name. If it contains *, it must match the whole name, and you
should quote it. To narrow the search, put the end of the directory's path and a slash
before the name.

Each version is listed once, with its size and the backups that contain it. Two files are
the same version if they have the same size and modification time. The last line is the
command that restores the last version listed.

For incremental backups, only the names are read. Data that they store as a stream, such as
a database's native copy, is searched only with -in. Full archives are read completely,
which takes as long as a restore.

Exit status: 0 if something was found; 1 if nothing was, or if a backup could not be
searched.`,
		Example: `  requeen backup find mueller
  requeen backup find "2026/*.pdf" -in shop_uploads`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.NamePattern = args[0]
			return a.backups.FindFiles(cmd.Context(), opts)
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().StringVar(&opts.Source, "in", "", "search only this `VOLUME` or directory")
	cmd.Flags().BoolVar(&opts.ShowAllVersions, "all", false, "show every version, even if there are more than 40")
	return cmd
}
