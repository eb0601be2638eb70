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
	for _, name := range applications.Required(uses, restored...) {
		users := lists.Filter(restored, func(user string) bool { return slices.Contains(applications.Required(uses, user), name) })
		text := fmt.Sprintf("%s %s %s, ", words.Some(users), words.Plural(len(users), "uses", "use"), name)
		kept := b.keptData(r, func(application string) bool { return application == name })
		switch {
		case !hasApplication(live, name):
			text += "which is gone and does not come back."
		case len(kept) > 0 && slices.ContainsFunc(users, b.wantsApplication):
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
		remedy := "To take it along, add -only="
		if !state.Includes(b.from.Backup.Only, name) {
			remedy = "This backup does not hold it. To take it along, name another backup, and add -only="
		}
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.DependencyStays, Text: text, Remedy: remedy + ApplicationPrefix + name})
	}
}
