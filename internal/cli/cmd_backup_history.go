package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/internal/state/walhistory"
)

func newBackupHistoryCommand(a *app) *cobra.Command {
	var opts backup.HistoryOptions
	cmd := &cobra.Command{
		Use:   "history DATABASE",
		Short: "Find the transaction that destroyed data in PostgreSQL",
		Long: `Lists the committed transactions in the stored WAL that dropped or truncated something,
changed a table's definition, or deleted or updated many rows. The newest come first. Below
the list are the commands that restore or export the data from just before the first one.
To get those of another transaction, narrow the list with -table or -until.

DATABASE is the name of a service or container in a point_in_time block. The list is read
from the repositories, so it works while the database is down. Table names are encrypted,
so this command needs the identity. It names each span of time whose transactions are
unknown. To include the last minutes, first run: requeen backup wal NAME

Exit status: 0 if the stored WAL was searched; 1 if there is none, or it can't be read.`,
		Example: `  requeen backup history shop_db
  requeen backup history shop_db -table orders -since 2h`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.ShowHistory(cmd.Context(), args[0], opts)
		},
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&opts.Since, "since", "", "list only the transactions since `TIME`, such as 2h, yesterday or \"2026-03-10 14:00\"")
	flags.StringVar(&opts.Until, "until", "", "list only the transactions up to `TIME`")
	flags.StringVar(&opts.Table, "table", "", "list only those that may have changed the table `NAME`")
	flags.Int64Var(&opts.ManyRows, "min-rows", walhistory.DefaultManyRows,
		"list deletions and updates of at least `NUMBER` rows of one table; 10 or more")
	flags.BoolVar(&opts.ShowsAll, "all", false, "list every transaction, not only the newest 20")
	return cmd
}
