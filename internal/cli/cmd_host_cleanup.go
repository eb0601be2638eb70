package cli

import "github.com/spf13/cobra"

func newHostCleanupCommand(a *app) *cobra.Command {
	var withoutCopy bool
	cmd := &cobra.Command{
		Use:   "cleanup [NODE]…",
		Short: "Delete what recoveries left on hosts, if it is no longer needed",
		Long: `Deletes what recoveries and data restores have left on the hosts, if it is no longer needed.
It lists everything first, explains what must be kept, and asks for confirmation.

Old swarm directories: each contains the whole cluster, unencrypted. Such a directory can be
deleted once the recovery has finished, the swarm has a leader, and a newer backup has been
test-decrypted. If it may have changes that were never backed up, requeen deletes it only
with -without-copy.

Old application data, replaced by a restore or set aside by a move: it may exist nowhere
else, so requeen deletes it only with -without-copy. A directory with files that your
configuration excludes from backups is always kept.

Containers that protect anonymous volumes (requeen-RECOVERY-CONTAINER): requeen deletes only
the containers, and keeps the volumes. Note that docker volume prune deletes all volumes
without a container.

Exit status: 0, even if something is kept; 1 after an error.`,
		Example: `  requeen host cleanup
  requeen host cleanup m1 -auto-approve -json`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.cleanup.CleanHosts(cmd.Context(), args, withoutCopy)
		},
	}
	a.varFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "skip the confirmation")
	cmd.Flags().BoolVar(&withoutCopy, "without-copy", false, "also delete data that may exist nowhere else")
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON lines; deletes only with -auto-approve")
	return cmd
}
