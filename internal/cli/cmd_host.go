package cli

import "github.com/spf13/cobra"

func newHostCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "host",
		Short: "Clean up hosts after a recovery",
		Long: `Cleans up what recoveries have left on the hosts. For interrupted runs, use requeen
apply or requeen abandon instead.`,
	}
	cmd.AddCommand(newHostCleanupCommand(a))
	return cmd
}
