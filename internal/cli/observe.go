package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/plan"
)

type observeFlags struct {
	configFlags
	out string
}

func newObserveCommand(a *app) *cobra.Command {
	var f observeFlags
	cmd := &cobra.Command{
		Use:   "observe",
		Short: "Save the current state, to plan on another machine",
		Long: `Checks the hosts, the swarm and the repositories like requeen plan, and saves the result
in a file. With requeen plan -state FILE you can then plan on a machine that can't reach
the hosts, for instance in CI. Nothing is changed.

The file lists addresses, host keys, machine IDs, and names of nodes, services,
containers and volumes, so keep it private (mode 0600). It contains no secret, key or
token. If a label of a node looks like one, the file has a digest of its value: plans still
notice when you change it.

If no leader can be seen, observe waits like requeen plan until it is sure that the
quorum is lost. Ctrl-C ends that, and what is known so far is saved.

Exit status: 0, even if some hosts could not be checked (they are listed); 1 if nothing
was saved.`,
		Example: `  requeen observe -out prod.state.json
  requeen plan -state prod.state.json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.out == "" {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-out is missing",
					Detail: "The state is saved in a file that only you can read.", Remedy: "add -out FILE"}
			}
			return a.observe(cmd, f)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.out, "out", "", "save the state in `FILE`, for plan -state (required)")
	return cmd
}

func (a *app) observe(cmd *cobra.Command, f observeFlags) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	if err := s.checkOut(f.out, "", f.inputs); err != nil {
		return err
	}
	// The containers are looked at in any case: a plan of the file may be asked
	// for a restore.
	_, st, planErr := s.settled(ctx, wish{}, observe.Options{Containers: true, Storage: true, SizeTime: planSizeTime}, false)
	if st == nil {
		return planErr
	}
	if err := statefile.Write(f.out, observe.Recorded(st), version); err != nil {
		return err
	}
	d := plan.FindDrift(s.cfg, st, st.ObservedAt)
	fmt.Fprintf(a.out, "Cluster %s is %s. %s\n", d.Cluster, d.Condition.Name, d.Condition.Reason)
	screenOf(a.out).Unseen(d.Unseen)
	fmt.Fprintf(a.out, "Saved in %s. To plan from it: requeen plan -state %s\n", f.out, f.out)
	return planErr
}
