package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabSnapshotCommand() *cobra.Command {
	return newSnapshotCommand("snapshot", "Save the state of a lab, for lab reset",
		`Saves the nodes with their disks, the repository and the unlock key under SNAPSHOT
(default `+lab.DefaultSnapshot+`). The Docker engines are stopped meanwhile, and then restarted.`,
		"saved", (*lab.Lab).Snapshot)
}

func newSnapshotCommand(use, short, long, done string, do func(*lab.Lab, context.Context, string) error) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: use + " [SNAPSHOT]", Short: short, Long: long, Args: cobra.MaximumNArgs(1),
		Example: "  requeen lab " + use + "\n  requeen lab " + use + " before-upgrade",
		RunE: withOpenLab(&name, func(l *lab.Lab, cmd *cobra.Command, args []string) error {
			snapshot := lab.DefaultSnapshot
			if len(args) == 1 {
				snapshot = args[0]
			}
			start := time.Now()
			if err := do(l, cmd.Context(), snapshot); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Lab %s is %s (%s) after %.1f s.\n", l.Name(), done, snapshot, time.Since(start).Seconds())
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	return cmd
}
