package health

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// MergePendingChecks returns the pending checks in record combined with the new ones in more. record may be nil. A
// later run never relaxes a check that an earlier run left pending, except that a restore redefines the number of
// replicas and the location of the data.
func MergePendingChecks(record *state.Owed, more state.Owed) state.Owed {
	var all state.Owed
	if record != nil {
		all = state.Owed{Debts: slices.Clone(record.Debts), GivenUp: record.GivenUp, Reverted: slices.Clone(record.Reverted)}
	}
	all.GivenUp = lists.SortedUnique(slices.Concat(all.GivenUp, more.GivenUp))
	for _, next := range more.Reverted {
		isEarlier := func(old state.RevertedPart) bool { return old.ID == next.ID }
		if old := lists.Find(all.Reverted, isEarlier); old.From == next.From && old.OutdatedAt.Equal(next.OutdatedAt) {
			next.IsComplete = next.IsComplete || old.IsComplete
		}
		all.Reverted = append(slices.DeleteFunc(all.Reverted, isEarlier), next)
	}
	for i, d := range all.Debts {
		all.Debts[i] = withoutFaultsOfRestoredSources(d, more.Restored)
	}
	for _, next := range more.Debts {
		old := lists.FindPointer(all.Debts, func(d *state.Debt) bool { return d.Name == next.Name && d.Node == next.Node })
		switch {
		case old == nil:
			all.Debts = append(all.Debts, next)
		case next.Action == state.ActionRestored && next.Run != "" && next.Run != old.Run:
			// faults of the data last until the restore is done
			*old = stricterPendingCheck(state.Debt{}.WithFaults(faultsConcerningData(*old)...), next)
		default:
			*old = stricterPendingCheck(*old, next)
		}
	}
	slices.SortFunc(all.Debts, func(a, b state.Debt) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// stricterPendingCheck combines two pending checks of the same service or container into one, with the stricter
// requirements of both.
func stricterPendingCheck(old, next state.Debt) state.Debt {
	next.Run, next.Since = cmp.Or(next.Run, old.Run), cmp.Or(next.Since, old.Since)
	next.Replicas = max(next.Replicas, old.Replicas)
	next.AllPlaced = next.AllPlaced || old.AllPlaced
	next.MayWait = next.MayWait || old.MayWait
	next.MustStay = next.MustStay || old.MustStay
	next.HasUncheckedData = next.HasUncheckedData || old.HasUncheckedData
	if len(next.Volumes) == 0 {
		next.Volumes = old.Volumes
	}
	return withEarlierFaults(old, next)
}

// RemovePassedChecks returns the record without the pending checks that have passed according to the findings. judged must be the
// Expected value that produced the findings. Checks that another run has added since then are kept, and so are the
// checks of a run in progress.
func RemovePassedChecks(record state.Owed, judged Expected, findings []Finding) state.Owed {
	isOpen := map[string]bool{}
	for _, f := range findings {
		isOpen[f.ID()] = f.Debt != nil
	}
	left := state.Owed{Reverted: record.Reverted, Debts: lists.Filter(record.Debts, func(d state.Debt) bool {
		wasJudged := slices.ContainsFunc(judged.Debts, func(o state.Debt) bool {
			return o.Name == d.Name && reflect.DeepEqual(o, d)
		})
		isOfActiveRun := d.Run != "" && d.Run == judged.ActiveRunDigest
		return !wasJudged || isOpen[d.ID()] || isOfActiveRun
	})}
	for i, d := range left.Debts {
		if hasFaultFixedByNewTasks(d) && len(d.FaultRuns) == 0 {
			left.Debts[i].FaultRuns = lists.Find(findings, func(f Finding) bool { return f.ID() == d.ID() }).runningTaskOrStartIDs
		}
	}
	// Data stays in GivenUp only until its service has started, which gives the service a new data home.
	left.GivenUp = lists.Filter(record.GivenUp, func(given string) bool {
		return !slices.Contains(judged.GivenUp, given) || judged.ActiveRunDigest != ""
	})
	isGivenUp := func(id string) bool { return state.AnyPatternMatchesID(record.GivenUp, id) }
	for _, f := range lists.Filter(findings, isAwaitingFirstStart) {
		left.GivenUp = append(left.GivenUp, lists.Filter(judged.SourceIDsByService[f.Name], isGivenUp)...)
	}
	left.GivenUp = lists.SortedUnique(left.GivenUp)
	return left
}

func isAwaitingFirstStart(f Finding) bool { return f.Debt != nil && f.Running == 0 && f.State != Waits }
