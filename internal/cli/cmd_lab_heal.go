package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabHealCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "heal NODE",
		Short: "Undo what lab break did to a node",
		Long: `Repairs the node, and waits until its sshd and its Docker engine respond. Wiped data is not
restored: the node runs again, but is in no swarm. lab reset restores the whole lab.`,
		Example: "  requeen lab heal m2",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: completeLabNode,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, args []string) error {
			if err := l.Heal(cmd.Context(), args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Node %s is repaired.\n", args[0])
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	return cmd
}
