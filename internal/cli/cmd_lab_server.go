package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabServerCommand() *cobra.Command {
	var name string
	var server lab.Server
	var megabytes int64
	var day int
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Deploy an ordinary server with 20 applications",
		Long: `Replaces the lab's services with the stacks app01 to app20 on m1, and waits until their web
pages report their data. The first five have a database: three PostgreSQL, a MariaDB and a
Redis. Each stack has volumes, a directory in /srv, and its own image, built on one of two
base images.

The pages are on the ports 8101 to 8120. At /cgi-bin/index.cgi?checksums they also compute
checksums of all their files and rows.

The base images are built once, from Debian's packages. Nothing is installed on this
machine.`,
		Example: "  requeen lab up -managers 1 -workers 0\n  requeen lab server\n  requeen lab server -change 1",
		Args:    cobra.NoArgs,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, _ []string) error {
			server.Bytes = megabytes * 1e6
			if day > 0 {
				return l.ChangeServer(cmd.Context(), server, day)
			}
			start := time.Now()
			err := l.DeployServer(cmd.Context(), server, func(line string) {
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "%5.1f s  %s\n", time.Since(start).Seconds(), line)
			})
			if err != nil {
				return err
			}
			node, err := l.Node(lab.ServerNode)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "All applications answer after %.1f s, the first at http://%s:%d/.\n",
				time.Since(start).Seconds(), node.Address, server.Applications()[0].Port)
			return err
		}),
	}
	opts := cmd.Flags()
	opts.StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	opts.IntVar(&server.Sources, "sources", 60, "`NUMBER` of volumes and directories, besides those of the databases")
	opts.Int64Var(&megabytes, "megabytes", 400, "`SIZE` of the files in all of them, in MB")
	opts.IntVar(&server.Rows, "rows", 50_000, "`NUMBER` of rows in each new database")
	opts.IntVar(&day, "change", 0,
		"instead of deploying, rewrite 1 % of the files and rows to simulate `DAY` 1, 2, …; give the same sizes as before")
	return cmd
}
