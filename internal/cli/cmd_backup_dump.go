package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupDumpCommand(a *app) *cobra.Command {
	var opts backup.DumpOptions
	cmd := &cobra.Command{
		Use:   "dump ID|latest [DATABASE]",
		Short: "Write a database of a backup to a file",
		Long: `Writes a database of a backup to a file, as its own dump program does: SQL, or for MongoDB an
archive of mongodump. DATABASE is the name of its service or of its volume. It may be left
out if the backup holds just one. latest is the newest backup that holds it.

The server is started from the backup as in a drill: from its own image, on a copy, in a container
without a network. That runs on the node where the database was copied, needs room there, and is
removed afterwards. The live database is not touched, and no password is needed.

Of Redis, Valkey and SQLite the data file itself is written, and no host is contacted. If the data
are in several files, use requeen backup files. The dump of a database block is named by its
label, and written as it was stored.

FILE gets mode 0600, and appears only once it is complete. Nothing is written over.

Exit status: 0 if the dump is complete; 1 if not.`,
		Example: `  requeen backup dump latest shop_db -out shop.sql
  requeen backup dump latest shop_db -database shop -table orders -out -`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.DumpDatabase(cmd.Context(), opts, args[0], append(args, "")[1])
		},
	}
	a.repositoryFlags(cmd)
	cmd.Flags().StringVar(&opts.Out, "out", "", "write to the new file `FILE`, or to the standard output with - (required)")
	cmd.Flags().StringVar(&opts.Database, "database", "", "only the database `NAME` of the server")
	cmd.Flags().StringVar(&opts.Table, "table", "", "with -database: only the table or collection `NAME`")
	cmd.Flags().StringVar(&opts.On, "on", "", "start the server on `NODE`, which needs its image (default the database's node)")
	return cmd
}
