package cli

import "github.com/spf13/cobra"

func newNodeCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Declare nodes that have joined the swarm",
		Long: `requeen backs up the data of the nodes that the configuration declares. Use node add to
declare nodes that have joined the swarm since.`,
	}
	cmd.AddCommand(newNodeAddCommand(a))
	return cmd
}
