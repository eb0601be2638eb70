package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupImportCommand(a *app) *cobra.Command {
	var opts backup.ImportOptions
	cmd := &cobra.Command{
		Use:   "import FILE|DIR|-",
		Short: "Import a backup that was not made by requeen",
		Long: `Stores an old copy of a manager's swarm directory (/var/lib/docker/swarm) as a backup that
requeen can restore. The file is only read.

FILE is a tar archive, plain or compressed with gzip, zstd, xz or bzip2. It may contain
other files too. DIR is a directory with the copy. - reads an archive from standard input.

requeen checks the copy first and stores nothing that could not be restored. An imported
backup does not count as a recent backup, and requeen never deletes it.

A copy of an auto-locked swarm needs the unlock key from the time when it was made
(-unlock-key). requeen stores the key with the backup, unless the repository is unencrypted.

If the configuration has no repository, requeen creates one on this machine, with a new key,
and writes it to imported.rq.hcl.`,
		Example: `  requeen backup import swarm.tar.gz
  ssh root@m1 tar cz -C /var/lib/docker swarm | requeen backup import -
  requeen backup import -unlock-key key.txt -repository nas /mnt/old/m1`,
		Args: cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.ImportBackup(cmd.Context(), opts, args[0])
		},
	}
	a.varFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().StringVar(&a.OnlyRepositoryName, "repository", "",
		"store the backup in the repository `NAME` (default the first backup block's repository, or else the first one)")
	cmd.Flags().StringVar(&opts.UnlockKey, "unlock-key", "",
		"decrypt the copy with the unlock key in `FILE`; - reads standard input")
	cmd.Flags().StringVar(&opts.TakenAt, "taken-at", "",
		"the backup was made at `TIME`, such as 2026-03-01T03:10:00Z (default derived from its contents)")
	cmd.Flags().StringVar(&opts.Path, "path", "",
		"use the swarm directory at `PATH` in the archive; required if the archive contains several")
	a.addJSONFlag(cmd)
	return cmd
}
