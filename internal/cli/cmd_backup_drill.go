package cli

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/spf13/cobra"
)

func newBackupDrillCommand(a *app) *cobra.Command {
	opts := drill.Options{Report: a.notifier.ReportDrill}
	cmd := &cobra.Command{
		Use:   "drill [ID|latest]",
		Short: "Test a backup by restoring it in isolation",
		Long: `Tests a backup by restoring it, and throws the result away. Without an ID it tests the
latest backup.

With -only it starts an application, and those that it depends on, in a sandbox on a
node. The sandbox has its own Docker, no route out, and no access to the host's data.
The application must run steadily, pass its health checks, and listen on its ports. It is
proved if its content is found too. It is not judged if it needs
privileges, the internet, or more room.

Without -only it starts no application. A second Docker without a network creates a
cluster from the backup, in memory (about 300 MB plus the size of the swarm state).
requeen checks that every service, secret, config, network and node is there.

Data of volumes and directories is unpacked below /var/tmp on that host, unencrypted,
and deleted afterwards. If there is too little space, requeen only reads it. If a source
has a drill block, its command then checks the data.

Each database server is started from the backup, in a container without a network. That
runs in the Docker of this host if it has the image, else in that of the database's node.
SQLite files are checked in the same way, if their application's image has a program for it.

requeen status and requeen backup show tell when the last test was and how long it took.

Exit status: 0 if everything started or was there; 1 if not, or if the test could not run.`,
		Example:           "  requeen backup drill -only=application.shop\n  requeen backup drill 3d -only=application.wiki -keep\n  requeen backup drill -on w1",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.drill.DrillBackup(cmd.Context(), append(args, "latest")[0], opts)
		},
	}
	a.repositoryFlags(cmd)
	a.jsonFlag(cmd)
	a.journalFlag(cmd)
	cmd.Flags().StringVar(&opts.On, "on", "", "run the test on `NODE` (default this machine; with -only, the node with the application's data)")
	cmd.Flags().StringSliceVar(&opts.Only, "only", nil, "start these `APPLICATIONS` from the backup, as application.NAME (* is a wildcard)")
	cmd.Flags().BoolVar(&opts.Keep, "keep", false, "with -only: leave a test copy running, with its ports on 127.0.0.1, until Ctrl-C")
	return cmd
}
