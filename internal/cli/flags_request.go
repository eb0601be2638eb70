package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// requestFlags adds the flags that select what to plan, such as -backup and -restore. when is a prefix for their help
// texts, such as "without FILE: ".
func requestFlags(cmd *cobra.Command, w *planning.Request, when string) {
	cmd.Flags().BoolVar(&w.Backup, "backup", false, when+"make all backups now, even if they are not due")
	cmd.Flags().BoolVar(&w.Create, "create", false,
		when+"create the declared swarm from empty hosts, if the cluster has no backups")
	cmd.Flags().StringVar(&w.Restore, "restore", "",
		when+"restore the backup `ID`, or latest, or the newest before a time such as yesterday or 3d; "+
			"recovery.allow must permit restore")
	cmd.Flags().BoolVar(&w.CutOver, "cut-over", false,
		when+"stop the applications, and start them on the nodes that they move to (replaces, takes)")
	cmd.Flags().StringVar(&w.Onto, "onto", "",
		"with -restore: restore on the manager `NODE` (default recovery.restore_onto, or the backup's own manager)")
	cmd.Flags().StringSliceVar(&w.Only, "only", nil,
		"with -restore: restore only these `PARTS`: application.NAME (rolls back its specs, images and data), "+
			"swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME or container.NAME. "+
			"Use NAME@NODE if several nodes have the name, and volume.OLD=NEW or directory./OLD=/NEW to "+
			"restore to another location. To restore objects into a running swarm: secret.NAME, "+
			"config.NAME, network.NAME, service.NAME, stack.NAME or missing. * is a wildcard")
	cmd.Flags().StringSliceVar(&w.Exclude, "exclude", nil, when+"don't restore these `PARTS` (names as in -only)")
	cmd.Flags().BoolVar(&w.SkipBackup, "skip-backup", false,
		"with -only=application.NAME: skip the backup before the rollback, which then can't be undone")
	cmd.Flags().StringArrayVar(&w.Files, "files", nil,
		"with -restore and one volume or directory in -only: restore only this file or folder, "+
			"without stopping anything; `PATH` is relative to that volume or directory; may be repeated")
	cmd.Flags().StringArrayVar(&w.Targets, "target", nil,
		when+"plan only for `TARGET`: a node's name or backup.NAME; may be repeated")
	mayBe(cmd, "restore", cobra.CompletionWithDesc("latest", "the newest verified backup"))
	kinds := map[string]valueKind{"only": partValues, "exclude": partValues, "target": targetValues, "onto": managerValues}
	for flag, kind := range kinds {
		annotateFlag(cmd, flag, valueKindAnnotation, string(kind))
	}
}

// valueKind identifies which values shell completion offers for a flag.
type valueKind string

const (
	partValues    valueKind = "parts"
	targetValues  valueKind = "targets"
	managerValues valueKind = "managers"
)

// completeParts completes the last item of the comma-separated list in -only or -exclude.
func completeParts(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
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

// completionOf returns the shell completion function for a kind of flag value. The function offers no nodes or backups
// if the configuration does not load.
func (a *app) completionOf(kind valueKind) cobra.CompletionFunc {
	if kind == partValues {
		return completeParts
	}
	return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		if a.enter() != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		switch cfg, _ := schema.Load(".", schema.Options{Inputs: a.Inputs, Environ: a.Environ()}); {
		case cfg == nil:
			return nil, cobra.ShellCompDirectiveNoFileComp
		case kind == managerValues:
			return planning.Managers(cfg), cobra.ShellCompDirectiveNoFileComp
		default:
			return planning.Targets(cfg), cobra.ShellCompDirectiveNoFileComp
		}
	}
}
