package drill

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/drill"
)

// The restore in the sandbox asks the members of stores, as any other does.

// unserved returns the objection for members that run, and do not serve. Those that know their peers by address don't meet
// in a sandbox. Their logs show that, so the failure is not certain.
func (d *drillRun) unserved(members []string) *objection {
	culprits := lists.Filter(d.subject.Workloads, func(w drill.DrillWorkload) bool { return slices.Contains(members, w.Name) })
	for i := range culprits {
		culprits[i].IsDatabase = false
	}
	members = lists.Set(members)
	return failureOf(words.Some(members)+words.Plural(len(members), " is not a working member of its replicated store",
		" are not working members of their replicated store"), culprits...)
}

// withoutPartialStores returns the drill's data, in which no source is a member of a store that the drill starts only in
// part. It starts one task of each service, and only the application's own.
func (d *drillRun) withoutPartialStores() []state.BackupData {
	data := slices.Clone(d.subject.Backup.Data)
	for _, store := range d.Backup.ReplicatedStores() {
		started := lists.Filter(d.subject.Workloads, func(w drill.DrillWorkload) bool {
			return slices.ContainsFunc(store, func(held *state.BackupData) bool { return held.AsMember().Service == w.Name })
		})
		if len(started) == 0 || len(started) == store.Size() {
			continue
		}
		d.progress("  the members of %s are not checked, because a drill starts only %d of %d", store.Words(),
			len(started), store.Size())
		for i := range data {
			if store.Has(data[i].ID()) {
				data[i].Member = &state.Membership{Label: state.NoStore}
			}
		}
	}
	return data
}
