package cli

import "github.com/spf13/cobra"

func newHostCleanupCommand(a *app) *cobra.Command {
	var withoutCopy bool
	cmd := &cobra.Command{
		Use:   "cleanup [NODE]…",
		Short: "Delete what recoveries left on hosts, if it is no longer needed",
		Long: `Deletes what recoveries and data restores have left on the hosts, if it is no longer
needed. It lists everything first, says why something must stay, and asks you.

Old swarm directories: each contains the whole cluster, unencrypted. One can be deleted
once the recovery has finished, the swarm has a leader, and a newer backup has been
test-decrypted. If it may have changes that were never backed up, requeen deletes it
only with -without-copy.

Old application data, replaced by a restore or set aside by a move: it may exist
nowhere else, so requeen deletes it only with -without-copy. A directory with files that
your configuration excludes from backups always stays.

Containers that protect anonymous volumes (requeen-RECOVERY-CONTAINER): requeen deletes
only the containers, the volumes stay. Note that docker volume prune deletes all
volumes without a container.

Exit status: 0, even if something stays; 1 after an error.`,
		Example: `  requeen host cleanup
  requeen host cleanup m1 -auto-approve -json`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.cleanup.CleanHosts(cmd.Context(), args, withoutCopy)
		},
	}
	a.varFlags(cmd)
	a.lockTimeoutFlag(cmd)
	a.journalFlag(cmd)
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&withoutCopy, "without-copy", false, "also delete what may exist nowhere else")
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON lines; deletes only with -auto-approve")
	return cmd
}
