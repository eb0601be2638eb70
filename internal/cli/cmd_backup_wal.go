package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/schedule"
)

func newBackupWALCommand(a *app) *cobra.Command {
	var opts schedule.BackupRunOptions
	cmd := &cobra.Command{
		Use:   "wal NAME",
		Short: "Store the new WAL of PostgreSQL databases now",
		Long: `Stores the WAL that the databases in the point_in_time block of backup NAME have written since
the last run, and then lets their servers remove it. It creates a server's replication slot
if that is missing. It stops nothing, takes no lock, and needs no manager.

The backup's schedule runs this command at each interval. The flags -on, -given, -export and
-after are meant for schedules only.

Exit status: 0 if every database can be restored up to now; 1 if a database's WAL could not
be stored in all of its repositories, or if no backup leads to it.`,
		Example: `  requeen backup wal state`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Name = args[0]
			return a.schedule.StoreWAL(cmd.Context(), opts)
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().StringVar(&opts.Textfile, "textfile", "",
		"afterwards, write metrics next to `FILE`, with .wal-NAME.prom in place of .prom")
	addScheduleHostFlags(cmd, &opts)
	cmd.Flags().StringVar(&opts.After, "after", "",
		"for schedules: only report a run that was killed, with systemd's `RESULT`")
	return cmd
}

// addScheduleHostFlags adds the flags by which a command on a schedule's host finds what was installed there.
func addScheduleHostFlags(cmd *cobra.Command, opts *schedule.BackupRunOptions) {
	flags := cmd.Flags()
	flags.StringVar(&opts.On, "on", "", "for schedules: this machine is `NODE`")
	flags.StringVar(&opts.Given, "given", "", "for schedules: read values of env() and -var, and signing keys, from `DIR`")
	flags.StringSliceVar(&opts.Export, "export", nil, "for schedules: put these `NAMES` from -given into the environment")
}
