package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupShowCommand(a *app) *cobra.Command {
	var opts backup.ShowOptions
	cmd := &cobra.Command{
		Use:   "show ID|latest",
		Short: "Show what a backup contains",
		Long: `Shows when a backup was made, what it contains and what it does not, and what a
restore needs. ID may be shortened.

If this machine has the key (identity) and, for an auto-locked swarm, the unlock key,
requeen decrypts the backup in memory and lists the names of services, secrets, configs,
networks and nodes, and the tables of databases with their rows. -contents=false skips that.
To check that all files of a backup are intact, use requeen backup verify.

Secret values are shown only with -reveal. Join tokens and keys are never shown.`,
		Example:           "  requeen backup show latest\n  requeen backup show -reveal=db_password latest",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.ShowBackup(cmd.Context(), opts, args[0])
		},
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	cmd.Flags().BoolVar(&opts.Contents, "contents", true,
		"decrypt the backup and list the names in it, if the keys are available")
	cmd.Flags().BoolVar(&opts.All, "all", false, "list every volume, directory, image and table, not only the largest")
	cmd.Flags().BoolVar(&opts.Verbose, "verbose", false, "also show identifiers, raft positions, snapshots and hashes")
	cmd.Flags().StringArrayVar(&opts.Reveal, "reveal", nil, "show the value of the secret `NAME`; may be repeated")
	return cmd
}
