package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupCopyCommand(a *app) *cobra.Command {
	var opts backup.CopyOptions
	cmd := &cobra.Command{
		Use:   "copy -to REPOSITORY ID|latest",
		Short: "Copy a backup to another repository",
		Long: `Copies a backup into another repository, under the same ID. requeen checks every file while
it copies and again afterwards. If the copy is interrupted, run the same command again.

The stored WAL that follows the backup is copied too. Repeat the command to add newer WAL.

If both repositories have the same recipients, no key is needed. Otherwise requeen decrypts
the backup and encrypts it for the other repository.

-to names a configured repository. -to-url is the URL of any other repository; the files are
copied there unchanged. An unsigned backup stays unsigned, so a repository with a verify_key
does not accept it.

You don't need this command for repositories that a backup block lists in copies: apply
copies backups there automatically.`,
		Example: `  requeen backup copy -to nas latest
  requeen backup copy -from offsite -to-url file:///media/stick/backups 20260301T031000Z-0a1b2c`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.CopyBackup(cmd.Context(), opts, args[0])
		},
	}
	a.varFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	cmd.Flags().StringVar(&opts.FromRepositoryName, "from", "",
		"copy from the repository `NAME` (default any repository other than -to)")
	cmd.Flags().StringVar(&opts.ToRepositoryName, "to", "", "store the copy in the repository `NAME`")
	cmd.Flags().StringVar(&opts.ToURL, "to-url", "",
		"store the copy in the repository at `URL`, which need not be in the configuration")
	a.addJSONFlag(cmd)
	return cmd
}
