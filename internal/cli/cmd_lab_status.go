package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabStatusCommand() *cobra.Command {
	var name string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the nodes of a lab",
		Long: `Shows what runs on every node of a lab, the swarm state that its Docker engine reports, and
which nodes it is disconnected from.`,
		Example: "  requeen lab status -json",
		Args:    cobra.NoArgs,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, _ []string) error {
			st, err := l.Status(cmd.Context())
			if err != nil {
				return err
			}
			if asJSON {
				e := json.NewEncoder(cmd.OutOrStdout())
				e.SetIndent("", "  ")
				return e.Encode(st)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Lab %s in %s: %s, network %s, engine of %s\n\n", st.Name, st.Dir, st.Phase,
				st.Network, st.Suite)
			w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 8, 2, ' ', 0)
			fmt.Fprintln(w, "NODE\tROLE\tADDRESS\tRUNS\tENGINE\tSWARM\tBROKEN\tCUT OFF FROM\tERROR")
			for _, n := range st.Nodes {
				fmt.Fprintf(w, "%s\t%s\t%s\t%t\t%s\t%s\t%s\t%s\t%s\n", n.Name, n.Role, n.Address, n.Running, n.Engine,
					n.Swarm, n.Broken, strings.Join(n.Cut, ","), n.Error)
			}
			if err := w.Flush(); err != nil || len(st.Snapshots) == 0 {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "\nSnapshots: %s\n", strings.Join(st.Snapshots, ", "))
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}
