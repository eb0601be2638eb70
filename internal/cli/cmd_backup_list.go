package cli

import "github.com/spf13/cobra"

func newBackupListCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the backups, newest first",
		Long: `Lists the backups of this cluster in all repositories, newest first. DATA counts the
volumes and directories in a backup, and its images. If a repository can't be read, the
others are still listed, and the exit status is 1.`,
		Example: "  requeen backup list\n  requeen backup list -repository offsite -json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.ListBackups(cmd.Context()) },
	}
	a.repositoryFlags(cmd)
	a.jsonFlag(cmd)
	return cmd
}
