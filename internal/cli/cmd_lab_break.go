package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabBreakCommand() *cobra.Command {
	var name, how string
	var o lab.BreakOptions
	cmd := &cobra.Command{
		Use:   "break NODE",
		Short: "Break a node of a lab",
		Long: `Breaks a node until lab heal:

  stop       its engine is stopped in an orderly way
  crash      it loses its power; its disks stay
  power-cut  the same, and its disk loses all that was not synced. It needs
             lab up -own-disks
  cut        its cable is out; with -from only the ways to some nodes are
  wipe       its swarm directory is gone, as after a new disk
  full-disk  no byte is free where the swarm's state and requeen's copies are
  clock      date says another time there, by -by. The engine's own clock is the
             machine's and stays right: the lie is for who asks the host
  destroy    it loses its power and all of its disks. After lab heal it is an empty
             host with the same name and address`,
		Example: "  requeen lab break m2 -how crash\n  requeen lab break m1 -how cut -from m2,m3\n  requeen lab break m3 -how clock -by -3h",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: completeLabNode,
		RunE: onLab(&name, func(l *lab.Lab, cmd *cobra.Command, args []string) error {
			if err := l.Break(cmd.Context(), args[0], lab.How(how), o); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Node %s is broken: %s. To undo it: requeen lab heal%s %s\n", args[0], how, labFlag(l.Name()), args[0])
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().StringVar(&how, "how", string(lab.Stop), "`WAY` to break it: stop, crash, power-cut, cut, wipe, full-disk, clock or destroy")
	cmd.Flags().StringSliceVar(&o.From, "from", nil, "`NODES` that a cut is towards, or operator for this machine; default all")
	mayBe(cmd, "how", "stop", "crash", "power-cut", "cut", "wipe", "full-disk", "clock", "destroy")
	cmd.Flags().DurationVar(&o.By, "by", 2*time.Hour, "`DURATION` by which a clock is ahead, or with a minus behind")
	return cmd
}
