package cli

import "github.com/spf13/cobra"

func newBackupDrillCommand(a *app) *cobra.Command {
	var on string
	cmd := &cobra.Command{
		Use:   "drill [ID|latest]",
		Short: "Test a backup by restoring it in isolation",
		Long: `Tests a backup by restoring it, and throws the result away. requeen starts a second
Docker on a host, creates a cluster from the backup, and checks that every service,
secret, config, network and node is there. Without an ID it tests the latest backup.

The host's own Docker is not affected by that. The second one has no network, starts no
container, and writes only to memory (about 300 MB plus the size of the swarm state).

Data of volumes and directories is unpacked below /var/tmp on that host, unencrypted,
and deleted afterwards. If there is too little space, requeen only reads it. If a source
has a drill block, its command then checks the data.

Each database server is started from the backup, in a container without a network. That
runs in the Docker of this host if it has the image, else in that of the database's node.
SQLite files are checked in the same way, if their application's image has a program for it.

requeen status and requeen backup show tell when the last test was and how long it took.

Exit status: 0 if everything was there; 1 if not, or if the test could not run.`,
		Example:           "  requeen backup drill -on w1\n  requeen backup drill 20260301T031000Z-0a1b2c",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.DrillBackup(cmd.Context(), append(args, "latest")[0], on)
		},
	}
	a.repositoryFlags(cmd)
	a.jsonFlag(cmd)
	a.journalFlag(cmd)
	cmd.Flags().StringVar(&on, "on", "", "run the test on `NODE` (default this machine)")
	return cmd
}
