package cli

import "github.com/spf13/cobra"

func newBackupFilesCommand(a *app) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "files ID|latest VOLUME [PATH...]",
		Short: "List the files of a volume or directory in a backup, or get some back",
		Long: `Lists what a backup holds of a volume or a directory: the mode, the size, the time and the
name of each file. VOLUME is the label of its block, such as pgdata; write volume.pgdata or
directory.pgdata if both exist. What applications found goes by its Docker name or its path, such
as shop_uploads or /etc/traefik; add @NODE if several nodes have it. latest is the newest backup
that holds it.

PATH picks files by their names in the list. * stands for any part of a name, and a directory
for all that is in it. A PATH between two stars, such as *mueller*, fits names at any depth.
Quote a PATH with a *, so that your shell leaves it alone.

With -out the files are written into DIR, with their modes and times; they belong to you.
Nothing is written over, and nothing outside DIR. Links that lead out of DIR, devices and pipes
are left out and named. -out=- writes one file to the standard output.

The archive is read to its end, so that damage is found. Damaged parts come from another
repository. If none has them, the exit status is 1: of an incremental backup the other files
are written and the lost ones named, and of a full archive nothing stays in DIR.
To put a whole volume back in its place, use
requeen plan -restore=latest -only=volume.pgdata.

Exit status: 0 if all went well; 1 after an error, if no file fits a PATH, or if something was
left out.`,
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
	a.repositoryFlags(cmd)
	cmd.Flags().StringVar(&out, "out", "", "write the files into `DIR`, or one file to the standard output with -")
	return cmd
}
