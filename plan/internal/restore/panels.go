package restore

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/panels"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

func serviceWorkload(s state.Spec) panels.Workload {
	return panels.Workload{Name: s.Name, Application: ownerOf(s), Image: s.Fields["image"].Value, Needs: s.Needs}
}

func (b *objectsBack) liveWorkloads() []panels.Workload {
	list := lists.Map(lists.Filter(b.parts.Live, isService), serviceWorkload)
	for _, c := range b.liveContainers() {
		list = append(list, panels.Workload{Name: c.Name, Application: c.Application(), Image: c.Image, ProjectDirectory: c.ProjectDirectory})
	}
	return list
}

// restoredWorkloads returns the services and containers that are made, updated or rolled back. A rollback counts
// unchanged ones too: a tag may have moved, or an interrupted run may have restored the spec.
func (b *objectsBack) restoredWorkloads(r data.Restore) (list []panels.Workload) {
	changed, live := slices.Concat(b.made, b.updated), b.liveWorkloads()
	for _, s := range lists.Filter(b.asked, isService) {
		w, o := serviceWorkload(s), lists.Find(changed, func(o objectMade) bool { return o.Part() == s.Part() })
		for _, f := range o.changes {
			if !strings.HasSuffix(f.Path, "image") && !strings.Contains(f.Path, "labels.") { // deployments write labels of their own
				w.Changes = append(w.Changes, f.Path)
			}
		}
		if o.Name != "" || b.wantsApplication(w.Application) {
			list = append(list, w)
		}
	}
	for _, c := range b.from.Backup.Containers {
		if b.wantsApplication(c.Application) || slices.ContainsFunc(r.Containers, func(o data.Container) bool { return o.Held.ID() == c.ID() }) {
			now := lists.Find(live, func(w panels.Workload) bool { return w.Application == c.Application })
			list = append(list, panels.Workload{Name: c.Name, Application: c.Application, Image: c.Image, ProjectDirectory: now.ProjectDirectory})
		}
	}
	return list
}

func hasApplication(list []panels.Workload, name string) bool {
	return slices.ContainsFunc(list, func(w panels.Workload) bool { return w.Application == name })
}

// warnOfPanels says what is left to do in each panel that the swarm runs.
func (b *objectsBack) warnOfPanels(r data.Restore) {
	live, restored := b.liveWorkloads(), b.restoredWorkloads(r)
	for _, panel := range panels.Table {
		own := lists.Find(live, panel.Is).Application
		recordOwner := cmp.Or(panel.RecordService, own)
		restoresRecord := slices.ContainsFunc(r.List, func(d data.Restored) bool {
			return holdsFile(d.Held, panel.RecordFile) || panel.RecordFile == "" && d.Held.Application == recordOwner
		})
		if own == "" || restoresRecord {
			continue
		}
		managed := lists.Filter(restored, func(w panels.Workload) bool { return w.Application != own && panel.MayManage(w) })
		warn := func(list []panels.Workload, text, remedy string) {
			verb := "keeps"
			if slices.ContainsFunc(list, panels.Workload.IsGrouped) { // a stack does not show who deployed it
				verb = "may keep"
			}
			b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.PanelDiffers, Remedy: remedy,
				Text: fmt.Sprintf("%s %s its own record of %s, which is not restored. %s", panel.Name, verb, words.Some(lists.Set(lists.Map(list, panel.ApplicationName))), text)})
		}
		exists := func(w panels.Workload) bool { return hasApplication(live, w.Application) }
		if list := lists.Filter(managed, exists); len(list) > 0 {
			warn(list, panel.Redeploy+" undoes the rollback.", panel.Revert+": "+strings.Join(lists.Map(list, panel.Release), "; ")+".")
		}
		if list := slices.DeleteFunc(managed, exists); len(list) > 0 {
			warn(list, panel.Deleted, b.recordRemedy(panel, recordOwner))
			if single := slices.DeleteFunc(list, panels.Workload.IsGrouped); panel.RouteFile != "" && len(single) > 0 {
				files := lists.Map(single, func(w panels.Workload) string { return fmt.Sprintf(panel.RouteFile, w.Name) })
				b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.PanelDiffers, Text: panel.Name + " deletes an application's routes with it.",
					Remedy: "If it had a domain, put them back: " + b.filesCommand(files...)})
			}
		}
	}
}

func (b *objectsBack) recordRemedy(panel panels.Panel, owner string) string {
	command := "requeen apply -restore=" + b.parts.Backup + " -only=" + ApplicationPrefix + owner
	if panel.RecordFile != "" {
		command = b.filesCommand(panel.RecordFile)
	} else if !slices.Contains(b.heldApplications(), owner) {
		return "This backup lacks the record, " + ApplicationPrefix + owner + ". Restore that from another one: requeen backup list"
	}
	cost := "Restoring the record takes the settings of all applications in " + panel.Name + " back, and the panel forgets those created since this backup."
	others := lists.Filter(b.liveWorkloads(), func(w panels.Workload) bool { return w.Application == owner && w.IsGrouped() && !panel.Is(w) })
	if len(others) > 0 && panel.RecordFile == "" {
		cost += " It also rolls back " + words.Some(lists.Map(others, func(w panels.Workload) string { return w.Name })) + ", data included."
	}
	return cost + " If the application is missing there, run this" + panel.Reload + ": " + command
}

func holdsFile(d state.BackupData, file string) bool {
	return d.Kind == state.DataDirectory && !d.Missing && strings.HasPrefix(file, d.Subject()+"/")
}

// filesCommand returns the command that puts back files of one directory of the host, or else the one that finds them.
func (b *objectsBack) filesCommand(files ...string) string {
	d := lists.Pointer(b.from.Backup.Data, func(d *state.BackupData) bool { return holdsFile(*d, files[0]) })
	if d == nil {
		return "requeen backup find " + path.Base(files[0])
	}
	flags := lists.Map(files, func(file string) string { return words.Argument("-files=" + strings.TrimPrefix(file, d.Subject()+"/")) })
	return fmt.Sprintf("requeen apply -restore=%s -only=%s %s", b.parts.Backup, words.Argument(d.ID()), strings.Join(flags, " "))
}
