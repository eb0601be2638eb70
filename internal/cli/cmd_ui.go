package cli

import (
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/spf13/cobra"
)

func newUICommand(a *app) *cobra.Command {
	var opts backup.UIOptions
	cmd := &cobra.Command{
		Use:   "ui",
		Short: "Browse the applications, their backups and their files in a web page",
		Long: `Serves a web page on this machine, and opens the browser. It shows the applications, the
backup runs with their contents, and the nodes. You can browse, search and download files,
and copy the command that restores them. For a database with stored WAL, it also shows the
times that can be restored, and the transactions that may have destroyed data. Run it on a
machine that has the identity.

Nothing is changed in the repository or in the swarm. Only the dump of a database server
starts a temporary container, as requeen backup dump does.

The page is served on loopback only, under a random URL. From another machine, use an SSH
tunnel.

Exit status: 0 after Ctrl-C; 1 if the page can't be served.`,
		Example: `  requeen ui
  requeen ui -listen 127.0.0.1:8642 -browser=false`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.backups.ServeUI(cmd.Context(), opts) },
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addTimeoutFlag(cmd)
	cmd.Flags().StringVar(&opts.ListenAddress, "listen", "127.0.0.1:0",
		"serve on `ADDRESS`, which must be a loopback address; port 0 picks a free port")
	addNegatedBoolFlag(cmd, &opts.NoBrowser, "browser", "open the page in the browser")
	return cmd
}
