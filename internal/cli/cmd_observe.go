package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
)

func newObserveCommand(a *app) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "observe",
		Short: "Save the current state, to plan on another machine",
		Long: `Checks the hosts, the swarm and the repositories like requeen plan, and saves the result in
a file. With requeen plan -state FILE you can then plan on a machine that can't reach the
hosts, for instance in CI. Nothing is changed.

The file lists addresses, host keys, machine IDs, and names of nodes, services, containers
and volumes, so keep it private (mode 0600). It contains no secret, key or token. If a label
of a node looks like a secret, the file has a digest of its value: plans still notice when
you change it.

If no leader can be seen, observe waits like requeen plan until it is sure that the quorum
is lost. Ctrl-C stops waiting, and saves what is known so far.

Exit status: 0, even if some hosts could not be checked (they are listed); 1 if nothing was
saved.`,
		Example: `  requeen observe -out prod.state.json
  requeen plan -state prod.state.json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if out == "" {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-out is missing",
					Detail: "The state is saved in a file that only you can read.", Remedy: "add -out FILE"}
			}
			return a.operations.SaveObservation(cmd.Context(), out)
		},
	}
	a.varFlags(cmd)
	cmd.Flags().StringVar(&out, "out", "", "save the state in `FILE`, for plan -state (required)")
	return cmd
}
