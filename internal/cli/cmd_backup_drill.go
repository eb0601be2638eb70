package cli

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/spf13/cobra"
)

func newBackupDrillCommand(a *app) *cobra.Command {
	opts := drill.Options{OnWholeBackupResult: a.notifier.NotifyIfManualDrillFailed}
	cmd := &cobra.Command{
		Use:   "drill [ID|latest]",
		Short: "Test a backup by restoring it in isolation",
		Long: `Tests a backup by restoring it, and discards the result. Without an ID, it tests the latest
backup.

With -only, it starts an application and its dependencies in a sandbox on a node. The
sandbox has its own Docker daemon, no outside network, and no access to the host's data. The
application must stay up, pass its health checks, and listen on its ports. The result is
"proved" if the application's content is found too. It is "not judged" if the application
needs privileges, the internet, or more resources than are free.

Without -only, it starts no application. A second Docker daemon without a network creates a
cluster from the backup, in memory (about 300 MB plus the size of the swarm state). requeen
checks that every service, secret, config, network and node exists.

Volumes and directories are unpacked below /var/tmp on that host, unencrypted, and deleted
afterwards. If there is too little space, requeen only reads them. If a source has a drill
block, its command then checks the data.

Each database server is started from the backup, in a container without a network. The
container runs on this host if it has the image, and otherwise on the database's node.
SQLite files are checked in the same way, if their application's image has a program that
can check them.

requeen status and requeen backup show report when the last test ran and how long it took.

Exit status: 0 if everything started or was found; 1 if not, or if the test could not run.`,
		Example: `  requeen backup drill -only=application.shop
  requeen backup drill 3d -only=application.wiki -keep
  requeen backup drill -on w1`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.drill.DrillBackup(cmd.Context(), append(args, "latest")[0], opts)
		},
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().StringVar(&opts.NodeName, "on", "",
		"run the test on `NODE` (default this machine; with -only, the node with the application's data)")
	cmd.Flags().StringSliceVar(&opts.ApplicationPatterns, "only", nil,
		"start these `APPLICATIONS` from the backup, as application.NAME (* is a wildcard)")
	cmd.Flags().BoolVar(&opts.KeepTestCopyRunning, "keep", false,
		"with -only: leave a test copy running, with its ports on 127.0.0.1, until Ctrl-C")
	return cmd
}
