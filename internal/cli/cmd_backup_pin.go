package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
)

// longestReason bounds what is stored with a pin.
const longestReason = 500

func newBackupPinCommand(a *app) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "pin ID|latest",
		Short: "Keep a backup regardless of the keep rules",
		Long: `Pins a backup: neither apply nor backup prune removes it until you unpin it. Do this before
an upgrade, for example. ID may be shortened.

The pin is stored in each configured repository that holds the backup. Copies that are made
later are pinned too. Pinning a backup again changes the reason.

Exit status: 0 if every copy of the backup is pinned; 1 after an error, or if a repository
can't be reached.`,
		Example:           "  requeen backup pin latest -reason=upgrade\n  requeen backup pin 20250310T030001Z-5f0c9a",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(reason) > longestReason || strings.ContainsAny(reason, "\n\r") {
				return diag.Diagnostic{Severity: diag.Error, Summary: "The reason is too long",
					Detail: fmt.Sprintf("It must be one line of at most %d bytes.", longestReason),
					Remedy: "shorten -reason"}
			}
			return a.backups.Pin(cmd.Context(), args[0], reason)
		},
	}
	a.addRepositoryFlags(cmd)
	cmd.Flags().StringVar(&reason, "reason", "", "record `TEXT` as the reason; backup list and plans show it")
	return cmd
}
