package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// commandsThatNeedOwnBackups write to the cluster's repository, or serve its backup blocks. A copy refuses them.
var commandsThatNeedOwnBackups = []string{
	"backup run", "backup wal", "backup verify", "backup drill", "backup prune", "backup copy", "backup import",
	"backup pin", "backup unpin", "backup remove", "notify test",
}

// nameIfRefusedByCopies returns the name of a command that a copy refuses, and "" for any other.
func nameIfRefusedByCopies(cmd *cobra.Command) string {
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	if slices.Contains(commandsThatNeedOwnBackups, name) {
		return name
	}
	return ""
}
