package cli

import "github.com/spf13/cobra"

func newBackupDiffCommand(a *app) *cobra.Command {
	var source string
	cmd := &cobra.Command{
		Use:   "diff ID|latest|live ID|latest|live",
		Short: "Compare two backups, or a backup with the running swarm",
		Long: `Shows how the second backup differs from the first: services, secrets, configs, networks and
nodes. It lists the volumes, directories and images that only one of them contains, and the
tags that refer to different image IDs. When it compares two backups, it also lists the
tables whose row counts differ. requeen decrypts both backups in memory.

With -in, it compares the files of one volume or directory in two backups instead, by their
sizes and modification times.

Use live for the running swarm. requeen backup diff ID live shows what has changed since the
backup; requeen backup diff live ID shows what a restore would change.

Secret values, environment variables, command lines, driver options, and labels that look
like a password or a key are never shown. The output only says that they differ.

A backup of an auto-locked swarm needs its unlock key: the one stored with it, or
cluster.unlock_key.`,
		Example: `  requeen backup diff 20260301T031000Z-0a1b2c latest
  requeen backup diff latest live
  requeen backup diff yesterday latest -in shop_uploads`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeDiffArguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			if source != "" {
				return a.backups.DiffFiles(cmd.Context(), args, source)
			}
			return a.backups.DiffBackups(cmd.Context(), args)
		},
	}
	cmd.Flags().StringVar(&source, "in", "", "compare the files of the volume or directory `SOURCE`")
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	return cmd
}

// completeDiffArguments completes the arguments of backup diff with "latest" and "live".
var completeDiffArguments = cobra.FixedCompletions([]string{cobra.CompletionWithDesc("latest", "the newest backup"),
	cobra.CompletionWithDesc("live", "the running swarm")}, cobra.ShellCompDirectiveNoFileComp)
