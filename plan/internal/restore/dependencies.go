package restore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/panels"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// noteDependencies records which restored applications depend on the restored data of others, in the backup or now.
func (b *objectsBack) noteDependencies(r data.Restore, held map[string][]string, restored []string) {
	var owners []string
	for _, d := range lists.Filter(r.List, func(d data.Restored) bool { return !d.Fills }) { // an empty place has no state to protect
		if owners = slices.Concat(owners, d.Place.Applications, []string{d.Held.Application}); d.IsDump() {
			owners = append(owners, b.cluster.ApplicationOf(d.Place.Dump.Service))
		}
	}
	dependencies := map[string][]string{}
	for _, name := range lists.AppendNew(slices.Clone(restored), owners...) {
		used := lists.Set(slices.Concat(applications.Required(held, name), applications.Required(b.parts.LiveUses, name)))
		if used = lists.Filter(used, func(other string) bool { return slices.Contains(owners, other) }); len(used) > 0 {
			dependencies[name], b.plan.Dependencies = used, dependencies
		}
	}
}

// warnOfDependencies names the applications that the restored releases use and that are gone, or whose data a
// rollback leaves as they are.
func (b *objectsBack) warnOfDependencies(r data.Restore) {
	live := b.liveWorkloads()
	restored := lists.Set(lists.Map(b.restoredWorkloads(r), func(w panels.Workload) string { return w.Application }))
	uses := map[string][]string{}
	maps.Copy(uses, b.parts.HeldUses)
	for name, used := range b.parts.LiveUses { // a partial backup lacks the containers of other applications
		if len(b.from.Backup.Only) > 0 {
			uses[name] = slices.Concat(uses[name], used)
		}
	}
	b.noteDependencies(r, uses, restored)
	for _, name := range applications.Required(uses, restored...) {
		users := lists.Filter(restored, func(user string) bool { return slices.Contains(applications.Required(uses, user), name) })
		text := fmt.Sprintf("%s %s %s, ", words.Some(users), words.Plural(len(users), "uses", "use"), name)
		kept := b.keptData(r, func(application string) bool { return application == name })
		kind, isGone := document.TaskOptional, !hasApplication(live, name)
		switch {
		case isGone:
			text += "which is gone and does not come back."
			isUsedDirectly := slices.ContainsFunc(users, func(user string) bool { return slices.Contains(uses[user], name) })
			if isUsedDirectly && !state.NamedBy(b.in.Exclude, ApplicationPrefix+name) {
				kind = document.TaskMissing
			}
		case len(kept) > 0 && slices.ContainsFunc(users, b.wantsApplication) && !b.from.Backup.IsUndo():
			text += "whose data are not rolled back: " + words.Some(kept) + "."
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
		if !state.Includes(b.from.Backup.Only, name) {
			text, backup = text+" This backup does not hold it.", "latest"
		}
		hazard := document.Hazard{Code: diag.DependencyStays, Text: text, Remedy: "To restore " + name + " too"}
		command := "requeen apply -restore=" + backup + " " + words.Argument("-only="+ApplicationPrefix+name)
		if backup != b.parts.Backup && !isGone {
			hazard.Remedy, command = "To find a backup that has both", "requeen backup list"
		}
		b.plan.Hazards = append(b.plan.Hazards, hazard.AsTask(kind, command))
	}
}
