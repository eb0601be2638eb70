package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabResetCommand() *cobra.Command {
	return newSnapshotCommand("reset", "Put a lab back to a snapshot",
		`Puts everything back to what SNAPSHOT (default `+lab.DefaultSnapshot+`) kept, whatever happened since, and
waits until the swarm has a leader and all of its nodes. Nodes that were added
since are removed. Most of the time that it takes is the election.`, "back", (*lab.Lab).Reset)
}
