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
		Long: `Breaks a node until you run lab heal. The kinds of failure are:

  stop       its Docker engine is stopped cleanly
  crash      it loses power; its disks are kept
  power-cut  like crash, and its disk loses everything that was not synced;
             needs lab up -own-disks
  cut        its network is disconnected; with -from, only from some nodes
  wipe       its swarm directory is deleted, as after a disk replacement
  full-disk  the disk with the swarm's state and requeen's copies is full
  clock      the date command is off by the duration of -by; the Docker engine
             still uses the machine's correct clock
  destroy    it loses power and all of its disks; after lab heal it is an empty
             host with the same name and address`,
		Example: "  requeen lab break m2 -how crash\n  requeen lab break m1 -how cut -from m2,m3\n  requeen lab break m3 -how clock -by -3h",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: completeLabNode,
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, args []string) error {
			if err := l.Break(cmd.Context(), args[0], lab.How(how), o); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Node %s is broken: %s. To undo it: requeen lab heal%s %s\n", args[0], how, labNameFlagUnlessDefault(l.Name()), args[0])
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().StringVar(&how, "how", string(lab.Stop),
		"`KIND` of failure: stop, crash, power-cut, cut, wipe, full-disk, clock or destroy")
	cmd.Flags().StringSliceVar(&o.From, "from", nil,
		"with -how cut: disconnect only from these `NODES`, or operator for this machine (default all)")
	mayBe(cmd, "how", "stop", "crash", "power-cut", "cut", "wipe", "full-disk", "clock", "destroy")
	cmd.Flags().DurationVar(&o.By, "by", 2*time.Hour, "`DURATION` by which the clock is ahead, or behind if negative")
	return cmd
}
