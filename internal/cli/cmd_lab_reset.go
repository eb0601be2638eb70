package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabResetCommand() *cobra.Command {
	return newSnapshotCommand("reset", "Reset a lab to a snapshot",
		`Resets everything to SNAPSHOT (default `+lab.DefaultSnapshot+`), whatever has happened since, and
waits until the swarm has a leader and all of its nodes. Nodes that were added
since are removed. The leader election takes most of the time.`, "reset", (*lab.Lab).Reset)
}
