package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// recordDataDependencies records in the plan which restored applications depend on the restored data of other
// applications, either in the backup or now. held maps each application to those that it uses in the backup.
func (b objectWriter) recordDataDependencies(r data.Restore, held map[string][]string, restored []string) {
	var owners []string
	// A source that only fills an empty location has no state to protect.
	for _, d := range lists.Filter(r.Sources, func(d data.RestoredSource) bool { return !d.OnlyIfMissing }) {
		owners = slices.Concat(owners, d.Destination.Applications, []string{d.BackupRecord.Application})
		if d.IsDump() {
			owners = append(owners, b.Cluster.Workloads.ApplicationOf(d.Destination.Dump.Service))
		}
	}
	dependencies := map[string][]string{}
	for _, name := range lists.AppendIfAbsent(slices.Clone(restored), owners...) {
		usedInBackup := applications.TransitiveDependencies(held, name)
		usedNow := applications.TransitiveDependencies(b.parts.LiveUses, name)
		used := lists.SortedUnique(slices.Concat(usedInBackup, usedNow))
		if used = lists.Filter(used, func(other string) bool { return slices.Contains(owners, other) }); len(used) > 0 {
			dependencies[name] = used
			b.Plan.Dependencies = dependencies
		}
	}
}

// warnOfUnrestoredDependencies warns about each application that a restored application uses, if that dependency no longer exists
// or its data is not rolled back.
func (b objectWriter) warnOfUnrestoredDependencies(r data.Restore) {
	live := b.liveWorkloads()
	restored := lists.SortedUnique(lists.Map(b.restoredWorkloads(r), func(w panels.Workload) string { return w.Application }))
	uses := map[string][]string{}
	maps.Copy(uses, b.parts.HeldUses)
	for name, used := range b.parts.LiveUses { // A partial backup lacks the containers of other applications.
		if len(b.from.Backup.Only) > 0 {
			uses[name] = slices.Concat(uses[name], used)
		}
	}
	b.recordDataDependencies(r, uses, restored)
	for _, name := range applications.TransitiveDependencies(uses, restored...) {
		users := lists.Filter(restored, func(user string) bool {
			return slices.Contains(applications.TransitiveDependencies(uses, user), name)
		})
		text := fmt.Sprintf("%s %s %s, ", words.Some(users), words.Plural(len(users), "uses", "use"), name)
		kept := b.unrestoredDataIDs(r, func(application string) bool { return application == name })
		kind, isGone := document.TaskOptional, !hasApplication(live, name)
		switch {
		case isGone:
			text += "which no longer exists and is not restored."
			isUsedDirectly := slices.ContainsFunc(users, func(user string) bool {
				return slices.Contains(uses[user], name)
			})
			if isUsedDirectly && !state.AnyPatternMatchesID(b.In.Exclude, selection.ApplicationPrefix+name) {
				kind = document.TaskMissing
			}
		case len(kept) > 0 && slices.ContainsFunc(users, b.FlagsSelectApplication) && !b.from.Backup.IsUndo():
			text += "whose data is not rolled back: " + words.Some(kept) + "."
		default:
			continue
		}
		others := lists.Filter(slices.Sorted(maps.Keys(b.parts.LiveUses)), func(user string) bool {
			return !slices.Contains(restored, user) && slices.Contains(b.parts.LiveUses[user], name)
		})
		if len(others) > 0 {
			text += fmt.Sprintf(" %s also %s %s.", words.Some(others), words.Plural(len(others), "uses", "use"), name)
		}
		backup := b.parts.Backup
		if !state.IncludesApplication(b.from.Backup.Only, name) {
			text, backup = text+" This backup does not hold it.", "latest"
		}
		hazard := document.Hazard{Code: diag.DependencyStays, Text: text, Remedy: "To restore " + name + " too"}
		if backup != b.parts.Backup && !isGone {
			hazard.Remedy = "To find a backup that has both"
			hazard = hazard.AsTask(kind, "requeen backup list")
		} else {
			hazard = hazard.AsRestoreTask(kind, b.In.Advisor, cmdline.ApplyRestore(backup, selection.ApplicationPrefix+name))
		}
		b.Plan.Hazards = append(b.Plan.Hazards, hazard)
	}
}

func serviceWorkload(s state.Spec) panels.Workload {
	return panels.Workload{
		Name:              s.Name,
		Application:       selection.ApplicationNameOf(s),
		Image:             s.Fields["image"].Value,
		ReferencedObjects: s.Needs,
	}
}

// liveWorkloads returns the services and standalone containers that currently exist.
func (b objectWriter) liveWorkloads() []panels.Workload {
	list := lists.Map(lists.Filter(b.parts.Live, selection.IsService), serviceWorkload)
	for _, c := range selection.LiveStandaloneContainers(b.Cluster.Membership) {
		list = append(list, panels.Workload{
			Name:             c.Name,
			Application:      c.Application(),
			Image:            c.Image,
			ProjectDirectory: c.ProjectDirectory,
		})
	}
	return list
}

// restoredWorkloads returns the services and containers that the plan creates, updates or rolls back. A rollback
// includes unchanged ones too, because a tag may have moved, or an interrupted run may already have restored the spec.
func (b objectWriter) restoredWorkloads(r data.Restore) (list []panels.Workload) {
	changed, live := slices.Concat(b.made, b.updated), b.liveWorkloads()
	for _, s := range lists.Filter(b.asked, selection.IsService) {
		w, o := serviceWorkload(s), lists.Find(changed, func(o objectMade) bool { return o.Part() == s.Part() })
		for _, f := range o.changes {
			isOwnMount := f.Path == "mounts" && !slices.Contains(specdiff.DifferencesAfterRestore(s, o.now), f.Path)
			isLabel := strings.Contains(f.Path, "labels.") // Deployments write labels of their own.
			if !isOwnMount && !strings.HasSuffix(f.Path, "image") && !isLabel {
				w.ChangedSettingNames = append(w.ChangedSettingNames, f.Path)
			}
		}
		w.RestoreChangesImage = o.Name != "" && o.now.Fields["image"] != s.Fields["image"] || b.Plan.ImageOf(s.Name).Pin != "" ||
			slices.ContainsFunc(r.Images, func(l data.ImageLoad) bool {
				return l.Source.Image.Reference == w.Image && !l.OnlyIfMissing
			})
		if o.Name != "" || b.FlagsSelectApplication(w.Application) {
			list = append(list, w)
		}
	}
	for _, c := range b.from.Backup.Containers {
		if b.FlagsSelectApplication(c.Application) ||
			slices.ContainsFunc(r.Containers, func(o data.Container) bool { return o.BackupRecord.ID() == c.ID() }) {
			now := lists.Find(live, func(w panels.Workload) bool { return w.Application == c.Application })
			changes := b.parts.ContainerChanges[c.ID()]
			list = append(list, panels.Workload{
				Name:                c.Name,
				Application:         c.Application,
				Image:               c.Image,
				ProjectDirectory:    now.ProjectDirectory,
				RestoreChangesImage: slices.Contains(changes, "image"),
				ChangedSettingNames: lists.Filter(changes, func(path string) bool { return path != "image" }),
			})
		}
	}
	tag := func(w panels.Workload) string { name, _, _ := strings.Cut(w.Image, "@"); return name }
	for i, w := range list {
		list[i].RestoreKeepsImageTag = slices.ContainsFunc(live, func(now panels.Workload) bool {
			return now.Name == w.Name && tag(now) == tag(w)
		})
	}
	return list
}

func hasApplication(list []panels.Workload, name string) bool {
	return slices.ContainsFunc(list, func(w panels.Workload) bool { return w.Application == name })
}

// addDeploymentPanelUserTasks adds the follow-up tasks for each deployment panel, such as Dokploy or Portainer, that runs in the
// swarm. A panel keeps its own record of the applications, which may no longer match after the restore.
func (b objectWriter) addDeploymentPanelUserTasks(r data.Restore) {
	live, restored := b.liveWorkloads(), b.restoredWorkloads(r)
	for _, panel := range panels.KnownPanels {
		own := lists.Find(live, panel.IsPanelWorkload).Application
		recordOwner := cmp.Or(panel.ApplicationRecordService, own)
		restoresRecord := slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
			return directoryContainsFile(d.BackupRecord, panel.ApplicationRecordPath) ||
				panel.ApplicationRecordPath == "" && d.BackupRecord.Application == recordOwner
		})
		if own == "" {
			continue
		}
		managed := lists.Filter(restored, func(w panels.Workload) bool {
			return w.Application != own && panel.MayHaveDeployed(w)
		})
		exists := func(w panels.Workload) bool { return hasApplication(live, w.Application) }
		kept := lists.Filter(managed, exists)
		deleted := slices.DeleteFunc(managed, exists)
		if restoresRecord {
			b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
				Code:   diag.PanelDiffers,
				Text:   panelRecordSideEffectsMessage(panel),
				Remedy: "Those applications keep running. Write down their settings first.",
			})
		}
		if len(kept) > 0 && !restoresRecord && b.from.Backup.IsUndo() {
			b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
				Code:   diag.PanelDiffers,
				Text:   panel.Name + "'s record stays as it is.",
				Remedy: "If you changed the record for the rollback, change it back.",
			}.AsTask(document.TaskOptional))
		} else if len(kept) > 0 && !restoresRecord {
			instruction := panel.KeepRollbackInstruction
			releases := lists.Map(kept, func(w panels.Workload) string {
				return panel.DescribeRestoredVersion(w, b.from.Backup.TakenAt)
			})
			if releases = lists.Filter(releases, func(text string) bool { return text != "" }); len(releases) > 0 {
				instruction += ": " + strings.Join(releases, "; ")
			}
			b.addRequiredPanelTask(panelRecordNotRestoredMessage(panel, kept)+
				panel.ActionThatUndoesRollback+" undoes the rollback.",
				instruction+".")
		}
		if len(deleted) > 0 && !restoresRecord {
			message := panelRecordNotRestoredMessage(panel, deleted) + panel.DeletedApplicationNote
			b.addPanelRecordTask(message, panel, recordOwner)
		}
	}
}

// addPanelAddressUpdateTasks adds a follow-up task for each deployment panel that a recovery moves to another host, if the
// panel stores its host's address.
func (p *Planner) addPanelAddressUpdateTasks(r data.Restore) {
	hasMoved := slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
		return d.Node == r.Manager && d.BackupRecord.Machine != state.MachineMark(d.Node.Host.MachineID)
	})
	for _, panel := range panels.KnownPanels {
		runs := slices.ContainsFunc(r.Target.Services, func(a state.Application) bool {
			return panel.IsPanelWorkload(panels.Workload{Name: a.Name, Image: a.Image})
		})
		if hasMoved && runs && panel.NewAddressInstruction != "" {
			p.addRequiredPanelTask(panel.Name+" still has the address of its old host.", panel.NewAddressInstruction)
		}
	}
}

// addRequiredPanelTask adds a required follow-up task that concerns a deployment panel.
func (p *sharedPlannerState) addRequiredPanelTask(cause, instruction string, commands ...string) {
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.PanelDiffers, Text: cause,
		Remedy: instruction}.AsTask(document.TaskRequired, commands...))
}

// panelRecordNotRestoredMessage returns a sentence, with a trailing space, that says that a panel's own record of some
// workloads is not restored.
func panelRecordNotRestoredMessage(panel panels.DeploymentPanel, list []panels.Workload) string {
	verb := "keeps"
	if slices.ContainsFunc(list, panels.Workload.IsInStackOrProject) { // A stack does not show who deployed it.
		verb = "may keep"
	}
	return fmt.Sprintf("%s %s its own record of %s, which is not restored. ", panel.Name, verb,
		words.Some(lists.SortedUnique(lists.Map(list, panel.ApplicationName))))
}

// panelRecordSideEffectsMessage returns a sentence on the side effects of restoring a panel's record of its
// applications.
func panelRecordSideEffectsMessage(panel panels.DeploymentPanel) string {
	return "Restoring the record reverts the settings of all applications in " + panel.Name +
		", and the panel forgets the applications created since this backup."
}

// addPanelRecordTask adds the task of restoring a panel's record of its applications. owner is the application that
// stores the record.
func (b objectWriter) addPanelRecordTask(cause string, panel panels.DeploymentPanel, owner string) {
	restore := b.restoreOfFile(panel.ApplicationRecordPath)
	if panel.ApplicationRecordPath == "" && slices.Contains(latest.ApplicationsInBackup(b.parts, b.from.Backup), owner) {
		restore = new(cmdline.ApplyRestore(b.parts.Backup, selection.ApplicationPrefix+owner))
	}
	if restore == nil {
		record := cmp.Or(panel.ApplicationRecordPath, selection.ApplicationPrefix+owner)
		b.addRequiredPanelTask(cause, "This backup does not have the panel's record, "+record+
			". Restore it from another backup", "requeen backup list")
		return
	}
	cost := panelRecordSideEffectsMessage(panel)
	others := lists.Filter(b.liveWorkloads(), func(w panels.Workload) bool {
		return w.Application == owner && w.IsInStackOrProject() && !panel.IsPanelWorkload(w)
	})
	if len(others) > 0 && panel.ApplicationRecordPath == "" {
		cost += " It also rolls back " +
			words.Some(lists.Map(others, func(w panels.Workload) string { return w.Name })) + ", data included."
	}
	task := document.Hazard{Code: diag.PanelDiffers, Text: cause, Remedy: cost +
		" If the application was deployed through the panel and is missing from it, run this" + panel.ReloadInstruction}
	b.Plan.Hazards = append(b.Plan.Hazards, task.AsRestoreTask(document.TaskRequired, b.In.Advisor, *restore))
}

// directoryContainsFile reports whether a source is a directory that was backed up, and file is a path inside that
// directory.
func directoryContainsFile(d state.BackupData, file string) bool {
	return d.Kind == state.DataDirectory && !d.Missing && strings.HasPrefix(file, d.Subject()+"/")
}

// restoreOfFile returns the request to restore a single file of a host, or nil if the backup lacks the file's
// directory.
func (b objectWriter) restoreOfFile(file string) *cmdline.Restore {
	d := lists.FindPointer(b.from.Backup.Data, func(d *state.BackupData) bool { return directoryContainsFile(*d, file) })
	if d == nil {
		return nil
	}
	restore := cmdline.ApplyRestore(b.parts.Backup, d.ID()).WithFiles(strings.TrimPrefix(file, d.Subject()+"/"))
	return &restore
}
