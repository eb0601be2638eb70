package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newBackupDumpCommand(a *app) *cobra.Command {
	var opts backup.DumpOptions
	cmd := &cobra.Command{
		Use:   "dump ID|latest [DATABASE]",
		Short: "Write a database from a backup to a file",
		Long: `Writes a database from a backup to a file, in the format of the database's own dump tool:
SQL, or a mongodump archive for MongoDB. DATABASE is the name of its service or volume. You
can omit it if the backup contains only one database. latest means the newest backup that
contains the database.

As in a drill, the server is started from its own image, on a copy of the data, in a
container without a network. The container runs on the node where the database was backed
up, needs free space on that node, and is removed afterwards. The live database is not
touched, and no password is needed.

For Redis, Valkey and SQLite, the data file itself is written, and no host is contacted. If
the data is in several files, use requeen backup files. For a database block, DATABASE is
the block's label, and the dump is written as it was stored.

FILE gets mode 0600, and appears only once it is complete. No file is overwritten.

Exit status: 0 if the dump is complete; 1 if not.`,
		Example: `  requeen backup dump latest shop_db -out shop.sql
  requeen backup dump latest shop_db -database shop -table orders -out -`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.DumpDatabase(cmd.Context(), opts, args[0], append(args, "")[1])
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().StringVar(&opts.OutputPath, "out", "", "write to the new file `FILE`, or to standard output with - (required)")
	cmd.Flags().StringVar(&opts.Database, "database", "", "dump only the database `NAME`")
	cmd.Flags().StringVar(&opts.Table, "table", "", "with -database: dump only the table or collection `NAME`")
	cmd.Flags().StringVar(&opts.ServerNodeName, "on", "",
		"start the server on `NODE`, which must have the server's image (default the database's node)")
	return cmd
}
