package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabDownCommand() *cobra.Command {
	var name string
	var purge bool
	cmd := &cobra.Command{
		Use:   "down",
		Short: "Remove a lab",
		Long: `Stops every process of the lab and removes its network, disks, keys and repository, whatever
state it is in. The base layers are kept, so that the next lab starts fast; -purge removes
those that no other lab uses.`,
		Example: "  requeen lab down\n  requeen lab down -name five -purge",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			say := func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) }
			left, err := lab.Down(cmd.Context(), name, say)
			if err != nil {
				return err
			}
			for _, path := range left {
				say("not removed, because the lab did not create it: " + path)
			}
			if purge {
				return lab.Purge(cmd.Context(), say)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().BoolVar(&purge, "purge", false, "remove cached base layers and images as well")
	return cmd
}
