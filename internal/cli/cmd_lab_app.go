package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabAppCommand() *cobra.Command {
	var name string
	var shop lab.Shop
	var blog bool
	cmd := &cobra.Command{
		Use:   "app",
		Short: "Deploy a sample application with data",
		Long: `Replaces the lab's services with the stack shop, and waits until its web page reports its
data:

  shop_db       PostgreSQL with a secret, tied to its node by node.hostname
  shop_app      the web page, with uploads in a volume
  shop_traefik  a web server that bind-mounts /etc/traefik
  shop_media    an image from a private registry, and a volume bound to /srv/media

The other images are in no registry, and only on the nodes that run them. The registry runs
on a new node, r1, outside the swarm. The database's node also gets a container outside the
swarm, with the volume notes.

The images are built once, from Debian's packages. Nothing is installed on this machine.`,
		Example: "  requeen lab app\n  requeen lab app -blog -rows 2000000",
		Args:    cobra.NoArgs,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, _ []string) error {
			start := time.Now()
			err := l.DeployShop(cmd.Context(), shop, func(line string) {
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "%5.1f s  %s\n", time.Since(start).Seconds(), line)
			})
			if err == nil && blog {
				err = l.DeployBlog(cmd.Context())
			}
			if err != nil {
				return err
			}
			front, err := l.Node("m1")
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "The shop answers at http://%s:%d/ after %.1f s.\n", front.Address,
				lab.ShopPort, time.Since(start).Seconds())
			return err
		}),
	}
	opts := cmd.Flags()
	opts.StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	opts.IntVar(&shop.Rows, "rows", 20_000, "`NUMBER` of rows in a new database")
	opts.IntVar(&shop.Uploads, "uploads", 200, "`NUMBER` of uploaded files")
	opts.BoolVar(&blog, "blog", false, "also deploy the stack blog, which has a volume and a page on port 8082")
	return cmd
}
