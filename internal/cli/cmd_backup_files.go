package cli

import "github.com/spf13/cobra"

func newBackupFilesCommand(a *app) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "files ID|latest VOLUME [PATH...]",
		Short: "List or extract the files of a volume or directory in a backup",
		Long: `Lists the files of a volume or directory in a backup, with their modes, sizes and
modification times. VOLUME is the label of its block, such as pgdata; write volume.pgdata or
directory.pgdata if both exist. For a source that an applications block found, use its
Docker name or its path, such as shop_uploads or /etc/traefik; add @NODE if several nodes
have it. latest means the newest backup that contains the source.

PATH selects files by their names in the list. * matches any part of a name, and a directory
selects everything in it. A PATH between two asterisks, such as *mueller*, matches names at
any depth. Quote a PATH that contains *, so that your shell does not expand it.

With -out, the files are written into DIR with their modes and times, and are owned by you.
No file is overwritten, and nothing is written outside DIR. Devices, pipes and links that
point outside DIR are skipped and listed. -out=- writes one file to standard output.

The whole archive is read, so that any damage is detected. Damaged parts are read from
another repository. If no repository has an intact copy, the exit status is 1. For an
incremental backup, the other files are then written and the lost ones are listed. For a
full archive, nothing is left in DIR.

To restore a whole volume in place, use requeen plan -restore=latest -only=volume.pgdata.

Exit status: 0 on success; 1 after an error, if no file matches a PATH, or if something was
skipped.`,
		Example: `  requeen backup files latest pgdata
  requeen backup files latest /etc/traefik/acme.json -out -
  requeen backup files latest uploads "2025/*.pdf" -out found
  requeen backup files 20250310T030001Z-5f0c9a directory.etc app/main.conf -out -`,
		Args:              cobra.MinimumNArgs(2),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.GetFiles(cmd.Context(), args[0], args[1], args[2:], out)
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().StringVar(&out, "out", "", "write the files into `DIR`, or one file to standard output with -")
	return cmd
}
