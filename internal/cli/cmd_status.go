package cli

import (
	"time"

	"github.com/spf13/cobra"

	statuscommand "github.com/requeen/requeen/internal/command/status"
	"github.com/requeen/requeen/internal/report/status"
)

func newStatusCommand(a *app) *cobra.Command {
	opts := statuscommand.StatusOptions{Thresholds: status.Defaults()}
	var diskFree int64 // in MiB
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster and its backups",
		Long: `Checks the hosts, the swarm and the repositories. For each problem it prints the command to
run. It also lists the volumes, files and images that no backup holds, and the services that
can't run. Nothing is changed.

Exit status, for monitoring: 0 no problems, 1 no problems found, but something could not be
checked, 2 problems.`,
		Example: `  requeen status
  requeen status -watch
  requeen status -if-lost
  requeen status -json -certificate 240h -disk-free 4096`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.Thresholds.DiskFree = diskFree << 20
			return a.monitor.Status(cmd.Context(), opts)
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addTimeoutFlag(cmd)
	t := &opts.Thresholds
	flags := cmd.Flags()
	flags.BoolVar(&a.JSON, "json", false, "print JSON (with -watch one line per check)")
	flags.BoolVar(&opts.ShowHostLossForecast, "if-lost", false,
		"instead, show what would be lost with each node, each zone and all hosts; exits 0")
	flags.BoolVar(&opts.Watch, "watch", false, "check repeatedly, until you press Ctrl-C")
	flags.BoolVar(&opts.ListAllNodesAndSources, "all", false,
		"show every application, node, backup and source, even those without a problem")
	flags.StringVar(&opts.MetricsFilePath, "textfile", "",
		"also write metrics to `FILE` (*.prom), for node_exporter's textfile collector")
	flags.StringVar(&opts.HTMLOverviewPath, "html", "",
		"also write the overview to `FILE`, as one page without file names or secrets")
	durationVar(flags, &opts.Interval, "interval", 5*time.Second, "time between two checks of -watch")
	durationVar(flags, &t.OpenedAge, "opened-age", t.OpenedAge,
		"report a problem if no backup was test-decrypted for this long")
	durationVar(flags, &t.Certificate, "certificate", t.Certificate,
		"report certificates that expire within this time, or within a sixth of cert_expiry")
	durationVar(flags, &t.ClockSkew, "clock-skew", t.ClockSkew, "report clocks that differ by more than this")
	durationVar(flags, &t.LockAge, "lock-age", t.LockAge, "report repository locks that are older than this")
	flags.Int64Var(&diskFree, "disk-free", t.DiskFree>>20, "report nodes with less free disk space, in MiB")
	return cmd
}
