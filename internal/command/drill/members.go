package drill

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/drill"
)

// Like any other restore, the restore in the sandbox checks the members of replicated stores.

// storeMemberProblem returns the problem for members of a replicated store that run, but do not serve requests. Members
// that know their peers by address can't find each other in a sandbox, as their logs will show, so the failure is not
// certain.
func (d *drillRun) storeMemberProblem(members []string) *drillProblem {
	isMember := func(w drill.Workload) bool { return slices.Contains(members, w.Name) }
	culprits := lists.Filter(d.selection.WorkloadsToStart, isMember)
	for i := range culprits {
		culprits[i].IsDatabase = false
	}
	members = lists.SortedUnique(members)
	return workloadFailure(words.Some(members)+words.Plural(len(members),
		" is not a working member of its replicated store",
		" are not working members of their replicated store"), culprits...)
}

// dataWithoutPartialMemberships returns the sources to restore. It clears the membership of each source whose
// replicated store the drill starts only in part, so that the restore does not check that store. A drill starts one
// task of each service, and only the application's own services.
func (d *drillRun) dataWithoutPartialMemberships() []state.BackupData {
	data := slices.Clone(d.selection.Backup.Data)
	for _, store := range d.Backup.ReplicatedStores() {
		started := lists.Filter(d.selection.WorkloadsToStart, func(w drill.Workload) bool {
			return slices.ContainsFunc(store,
				func(held *state.BackupData) bool { return held.AsMember().Service == w.Name })
		})
		if len(started) == 0 || len(started) == store.Size() {
			continue
		}
		d.printProgress("  the members of %s are not checked, because a drill starts only %d of %d", store.Words(),
			len(started), store.Size())
		for i := range data {
			if store.Has(data[i].ID()) {
				data[i].Member = &state.Membership{Label: state.NoReplicatedStore}
			}
		}
	}
	return data
}
