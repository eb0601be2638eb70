package cli

import (
	"github.com/requeen/requeen/internal/command/schedule"
	"github.com/spf13/cobra"
)

func newNotifyCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "notify",
		Short: "Test the notifications of backups",
		Long: `A notify block in a backup says where messages go when the backup fails. Use notify test to
check that they arrive.`,
	}
	cmd.AddCommand(newNotifyTestCommand(a))
	return cmd
}

func newNotifyTestCommand(a *app) *cobra.Command {
	var opts schedule.BackupRunOptions
	cmd := &cobra.Command{
		Use:   "test [BACKUP]",
		Short: "Send a test message to each URL of a notify block",
		Long: `Sends one message to each URL in the notify block of BACKUP, or of all backups. If the
backup's schedule is installed, its host also sends one, as a scheduled run would, with the
values that apply has installed. In that case the URLs need not be set on this machine.

It makes no backup, but it requests the heartbeat URL and reads the response. The monitoring
service counts that as a successful backup, and restarts its timer.

requeen uses -on, -given, -export and -journal when it runs this command on the schedule's
host.

Exit status: 0 if every service accepted its message; 1 otherwise.`,
		Example: "  requeen notify test\n  requeen notify test state",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				opts.Name = args[0]
			}
			return a.schedule.TestNotify(cmd.Context(), opts)
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&opts.On, "on", "", "for schedules: this machine is `NODE`")
	flags.StringVar(&opts.Given, "given", "", "for schedules: read values of env() and -var from `DIR`")
	flags.StringSliceVar(&opts.Export, "export", nil, "for schedules: put these `NAMES` from -given into the environment")
	return cmd
}
