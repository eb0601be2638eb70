package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/schedule"
)

func newBackupRunCommand(a *app) *cobra.Command {
	var opts schedule.BackupRunOptions
	cmd := &cobra.Command{
		Use:     "run NAME",
		Aliases: []string{"create"},
		Short:   "Make a backup now, without asking",
		Long: `Makes the backup NAME now, and deletes old backups that its keep block no longer covers. It
does not ask for confirmation, and never recovers a swarm, changes nodes or destroys
anything. An interrupted run is finished first, unless it needs your approval.

If another run is active, this one waits for it. With -fresh, it makes no backup if a recent
enough one exists.

With -only, it makes a quick backup of some applications, for example before an update. A
quick backup is kept for 14 days. It does not count as the block's regular backup, deletes
no backups, and sends no notification. latest refers to it only when you ask for those
applications or their data.

If the configuration has an error, a notification is sent to the URLs in the backup's notify
block.

Schedules run this command on their hosts. The flags -on, -given, -export, -last, -after and
-rehearse are meant for schedules only. When you run it yourself, it uses your
configuration, SSH login and credentials, and runs no drills, so its success does not show
that a schedule works.

Exit status: 0 if the backup was made or there is a recent one; 1 if not, if the backup is
suspect, if copying it or deleting old ones failed, or if a service runs without its data.`,
		Example: `  requeen backup run state
  requeen backup run state -only=application.shop
  requeen backup run state -fresh=3h -textfile=/var/lib/node-exporter/requeen.prom`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Name = args[0]
			if !cmd.Flags().Changed("wait") {
				opts.Wait = -1
			}
			return a.keepSummaryForFinalReport(a.schedule.RunBackup(cmd.Context(), opts))
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addVerboseFlag(cmd)
	flags := cmd.Flags()
	durationVar(flags, &opts.Fresh, "fresh", 0, "skip the backup if the newest verified backup is younger than this")
	durationVar(flags, &opts.Wait, "wait", 0,
		"wait at most this long for another run; 0 tries once (default one hour, longer if other backups need more time)")
	flags.StringSliceVar(&opts.Only, "only", nil, "make a quick backup of only these `APPLICATIONS`, as application.NAME")
	flags.StringVar(&opts.Textfile, "textfile", "", "afterwards, write metrics to `FILE`, like status -textfile")
	addScheduleHostFlags(cmd, &opts)
	flags.StringVar(&opts.Last, "last", "", "for schedules: write the result of the run to `FILE`")
	flags.StringVar(&opts.After, "after", "",
		"for schedules: clean up after a run whose process `ENDED` (exited, killed, crashed or dumped), "+
			"and make no backup")
	flags.BoolVar(&opts.OnlyMetrics, "only-metrics", false, "for schedules: only write the metrics, and make no backup")
	flags.BoolVar(&opts.Rehearse, "rehearse", false,
		"for schedules: only run the preflight check of the repositories and logins")
	return cmd
}
