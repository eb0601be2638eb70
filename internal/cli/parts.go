package cli

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// dataKinds are the parts of a backup beside the swarm and its objects.
var dataKinds = []string{state.DataVolume, state.DataDirectory, state.DataImage, state.DatabasePart}

// completeParts offers how the last of a list of parts may begin.
func completeParts(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	before := typed[:strings.LastIndex(typed, ",")+1]
	list := []string{before + plan.PartSwarm, before + plan.PartMissing}
	for _, kind := range slices.Concat(dataKinds, []string{"stack", "service", "secret", "config", "network"}) {
		list = append(list, before+kind+".")
	}
	return list, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// checkParts refuses parts of a backup that can't be named so, or can't be chosen.
func (w wish) checkParts() error {
	for i, part := range slices.Concat(w.only, w.exclude) {
		pattern, as := plan.Renamed(part)
		kind, name, named := strings.Cut(pattern, ".")
		_, bad := path.Match(pattern, "")
		known := pattern == plan.PartSwarm || pattern == plan.PartMissing && i < len(w.only) ||
			named && name != "" && (slices.Contains(dataKinds, kind) || plan.IsObject(pattern))
		renames := strings.Contains(part, "=")
		mayRename := (kind == "secret" || kind == "config") && as != "" && !strings.ContainsAny(pattern, "*?[") && i < len(w.only)
		if known && bad == nil && (!renames || mayRename) {
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a part of a backup", part),
			Detail: "You can use the swarm, a volume, directory or image of the backup, or a single object of the swarm. requeen contacted nothing.",
			Remedy: "use swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME, database.NAME, secret.NAME, config.NAME, network.NAME, service.NAME, stack.NAME or missing (-only). * is a wildcard; NAME@NODE picks the copy of one node; secret.OLD=NEW renames a secret or config. To see what a backup contains: requeen backup show"}
	}
	return w.partsFit()
}

// partsFit refuses parts that can't be used together.
func (w wish) partsFit() error {
	swarm := (len(w.only) == 0 || slices.Contains(w.only, plan.PartSwarm)) && !slices.Contains(w.exclude, plan.PartSwarm)
	objects := slices.ContainsFunc(w.only, plan.IsObject)
	switch {
	case w.restore == "" && (len(w.only) > 0 || !swarm):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-only and -exclude=swarm need -restore",
			Detail: "They choose parts for a restore, but there is no -restore.", Remedy: "add -restore=latest, or the ID of a backup"}
	case objects && slices.Contains(w.only, plan.PartSwarm):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-only can't contain both swarm and single objects",
			Detail: "Restoring the swarm restores all objects, and removes newer ones.", Remedy: "to restore only the objects into the running swarm, remove swarm"}
	case !objects && slices.ContainsFunc(w.exclude, plan.IsObject):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-exclude with single objects needs -only",
			Detail: "Without -only, the swarm is restored as a whole.", Remedy: "add -only=missing, or -only with what you want to restore"}
	case w.onto != "" && !swarm:
		return diag.Diagnostic{Severity: diag.Error, Summary: "-onto only works when the swarm is restored",
			Detail: "Data is restored on the node in the configuration.", Remedy: "remove -onto. To restore data on another node, set that node in the volume or directory block, or name the old node in replaces of the new one"}
	}
	return nil
}
