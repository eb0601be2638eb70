package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabPanelCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "panel",
		Short: "Deploy a server with Dokploy's layout",
		Long: `Replaces the lab's services with a panel, and with containers outside the swarm: HAProxy, a
wiki with Compose's labels and PostgreSQL in an anonymous volume, and notes on the last
node.

The proxy serves them on port 80 of m1, at /panel/, /wiki/ and /notes/.`,
		Example: "  requeen lab up -managers 1 -workers 1\n  requeen lab panel",
		Args:    cobra.NoArgs,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, _ []string) error {
			printProgress := func(line string) { _, _ = fmt.Fprintln(cmd.ErrOrStderr(), line) }
			if err := l.DeployPanel(cmd.Context(), printProgress); err != nil {
				return err
			}
			node, err := l.Node(lab.ServerNode)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(),
				"All sites answer through the proxy, the wiki at http://%s/wiki/.\n", node.Address)
			return err
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	return cmd
}
