package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// addPlanRequestFlags adds the flags that select what to plan, such as -backup and -restore. helpPrefix is a prefix for
// their help texts, such as "without FILE: ".
func addPlanRequestFlags(cmd *cobra.Command, request *planning.Request, helpPrefix string) {
	cmd.Flags().BoolVar(&request.Backup, "backup", false, helpPrefix+"make all backups now, even if they are not due")
	cmd.Flags().BoolVar(&request.CreateSwarm, "create", false,
		helpPrefix+"create the declared swarm from empty hosts, if the cluster has no backups")
	cmd.Flags().StringVar(&request.Restore, "restore", "",
		helpPrefix+"restore the backup `ID`, or latest, or the newest before a time such as yesterday or 3d; "+
			"a database with point_in_time is restored to that time itself, and with ID+wal or latest+wal to its last "+
			"stored commit; to restore the swarm, recovery.allow must permit restore")
	cmd.Flags().BoolVar(&request.CutOver, "cut-over", false,
		helpPrefix+"stop the applications, and start them on the nodes that they move to (replaces, takes)")
	cmd.Flags().BoolVar(&request.ReplaceCredentials, "replace-credentials", false,
		helpPrefix+"give the schedules the storage credentials of this shell, in place of the installed ones")
	addRebootFlag(cmd, &request.Reboot, helpPrefix)
	cmd.Flags().StringVar(&request.Onto, "onto", "",
		"with -restore: restore on the manager `NODE` (default recovery.restore_onto, or the backup's own manager)")
	cmd.Flags().StringSliceVar(&request.Only, "only", nil,
		"with -restore: restore only these `PARTS`: application.NAME (rolls back its specs, images and data), "+
			"swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME or container.NAME. "+
			"Use NAME@NODE if several nodes have the name, and volume.OLD=NEW or directory./OLD=/NEW to "+
			"restore to another location. To restore objects into a running swarm: secret.NAME, "+
			"config.NAME, network.NAME, service.NAME, stack.NAME or missing. * is a wildcard")
	cmd.Flags().StringSliceVar(&request.Exclude, "exclude", nil, helpPrefix+"don't restore these `PARTS` (names as in -only)")
	cmd.Flags().BoolVar(&request.SkipBackupBeforeRestore, "skip-backup", false,
		"with -restore: skip the backup of what is replaced, so that the restore can't be undone")
	cmd.Flags().StringArrayVar(&request.Files, "files", nil,
		"with -restore and one volume or directory in -only: restore only this file or folder, "+
			"without stopping anything; `PATH` is relative to that volume or directory; may be repeated")
	cmd.Flags().StringArrayVar(&request.Targets, "target", nil,
		helpPrefix+"plan only for `TARGET`: a node's name or backup.NAME; may be repeated")
	mayBe(cmd, "restore", cobra.CompletionWithDesc("latest", "the newest verified backup"),
		cobra.CompletionWithDesc("latest+wal", "that backup, with all stored WAL"))
	kinds := map[string]completionKind{
		"only":    completionOfRestoreParts,
		"exclude": completionOfRestoreParts,
		"target":  completionOfTargets,
		"onto":    completionOfManagers,
	}
	for flag, kind := range kinds {
		annotateFlag(cmd, flag, valueKindAnnotation, string(kind))
	}
}

// completionKind identifies which values shell completion offers for a flag.
type completionKind string

const (
	completionOfRestoreParts completionKind = "parts"
	completionOfTargets      completionKind = "targets"
	completionOfManagers     completionKind = "managers"
)

// completeRestoreParts completes the last item of the comma-separated list in -only or -exclude.
func completeRestoreParts(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	before := typed[:strings.LastIndex(typed, ",")+1]
	if strings.Contains(typed[len(before):], "=") {
		return cobra.AppendActiveHelp(nil, "Type the new name or path, without its kind"),
			cobra.ShellCompDirectiveNoFileComp
	}
	list := []string{before + plan.PartSwarm, before + plan.PartMissing}
	otherKinds := []string{"application", "stack", "service", "secret", "config", "network"}
	for _, kind := range slices.Concat(planning.DataKinds, otherKinds) {
		list = append(list, before+kind+".")
	}
	return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completionFunc returns the shell completion function for a kind of flag value. The function offers no nodes or backups
// if the configuration does not load.
func (a *app) completionFunc(kind completionKind) cobra.CompletionFunc {
	if kind == completionOfRestoreParts {
		return completeRestoreParts
	}
	return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		if a.applyChdirFlag() != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		switch cfg, _ := schema.Load(".", schema.Options{Inputs: a.VariableInputs, Environ: a.Environ()}); {
		case cfg == nil:
			return nil, cobra.ShellCompDirectiveNoFileComp
		case kind == completionOfManagers:
			return planning.ManagerNames(cfg), cobra.ShellCompDirectiveNoFileComp
		default:
			return planning.ValidTargetValues(cfg), cobra.ShellCompDirectiveNoFileComp
		}
	}
}
