package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabAddCommand() *cobra.Command {
	var name string
	var o lab.AddOptions
	cmd := &cobra.Command{
		Use:   "add",
		Short: "Boot one more node",
		Long: `Boots one more node with its own name and address. The new host is in no swarm unless -join
is given. It is added to the lab's SSH configuration, but not to its requeen configuration.`,
		Example: "  requeen lab add -role manager\n  requeen lab add -role worker -suite trixie -join",
		Args:    cobra.NoArgs,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, _ []string) error {
			n, err := l.Add(cmd.Context(), o)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Node %s is up at %s. To log in: requeen lab ssh%s %s\n", n.Name, n.Address,
				labNameFlagUnlessDefault(l.Name()), n.Name)
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().StringVar(&o.Role, "role", "worker", "`ROLE` of the node: manager or worker")
	cmd.Flags().StringVar(&o.Suite, "suite", "",
		"Debian `SUITE` that provides the node's Docker engine: "+strings.Join(lab.Suites,
			", ")+" (default the lab's suite)")
	mayBe(cmd, "role", "manager", "worker")
	mayBe(cmd, "suite", lab.Suites...)
	cmd.Flags().BoolVar(&o.Join, "join", false, "join the node to the swarm")
	return cmd
}
