package cli

import "github.com/spf13/cobra"

func newBackupCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Make, list, check, compare, copy and delete backups",
		Long: `Manages the backups in the configured repositories. The subcommands run, prune, drill, dump,
verify -level=plan and diff with live also contact the hosts. If a repository can't hold a
lock, copy, import and remove use the swarm's lock.

Name a backup by its ID, by the ID's last six digits, as latest, or by a time. 12h, 3d and
"2026-03-10 14:00" mean the newest good backup before that time. yesterday and 2026-03-10
mean the newest good backup up to the end of that day. Times are in this machine's time
zone.

To make a backup: requeen backup run NAME, or requeen apply. To restore one: requeen plan
-restore=ID, then requeen apply -restore=ID. If you have lost the configuration itself:
requeen backup get -config`,
	}
	cmd.AddCommand(
		newBackupRunCommand(a),
		newBackupWALCommand(a),
		newBackupListCommand(a),
		newBackupShowCommand(a),
		newBackupVerifyCommand(a),
		newBackupDrillCommand(a),
		newBackupGetCommand(a),
		newBackupPruneCommand(a),
		newBackupDiffCommand(a),
		newBackupKeygenCommand(a),
		newBackupCopyCommand(a),
		newBackupImportCommand(a),
		newBackupPinCommand(a),
		newBackupUnpinCommand(a),
		newBackupRemoveCommand(a),
		newBackupFindCommand(a),
		newBackupRowsCommand(a),
		newBackupHistoryCommand(a),
		newBackupFilesCommand(a),
		newBackupDumpCommand(a),
		newBackupPolicyCommand(a),
	)
	return cmd
}
