package cli

import "github.com/spf13/cobra"

func newBackupListCommand(a *app) *cobra.Command {
	var verbose bool
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the backups, newest first",
		Long: `Lists the backups of this cluster in all repositories, newest first. DATA counts the
volumes, directories and images in a backup. If a repository can't be read, the others are
still listed, and the exit status is 1.`,
		Example: "  requeen backup list\n  requeen backup list -repository offsite -json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.backups.ListBackups(cmd.Context(), verbose) },
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	cmd.Flags().BoolVar(&verbose, "verbose", false,
		"also show the node, the raft position, the swarm's objects and the verification levels")
	return cmd
}
