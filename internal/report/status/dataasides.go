package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const withoutCopyRemedy = "If you need none of it: requeen host cleanup -without-copy"

// judgeData judges what a restore of data left beside their place. What was set aside
// may hold writes that came after the backup, and no later backup has them: whether
// they are missed, only who knows the application can tell.
func judgeData(a *Aside, cfg *schema.Config, st *state.State) {
	a.Recovery = ""
	keep := func(why, remedy string) { a.Why, a.Remedy = why, remedy }
	switch {
	case a.Cluster != "" && a.Cluster != cfg.Cluster.Name:
		keep(fmt.Sprintf("it belongs to the cluster %q", a.Cluster),
			"With that cluster's configuration, run: requeen -chdir=DIR host cleanup")
	case a.IsLeftBehind:
		judgeLeftBehind(a, st)
	case isAbandonedStage(a, st):
		a.Superfluous, a.Why = true, "a restore downloaded it, but ended before replacing anything. The next restore of "+a.DataOf+" would use it"
	case a.Unfinished:
		keep("the data restore that put it there has not finished on this host", "To continue: requeen plan. If no service is waiting for the data, plan again with the same -restore and -only.")
	case st.Swarm != nil && awaited(st.Swarm, a.Restore):
		keep("services are still waiting for the data restore that put it there", "To continue: requeen plan")
	default:
		a.Superseded = true
		of := a.DataOf
		if _, name, isDump := strings.Cut(a.Restore, "."+state.DataDatabase+"."); isDump {
			of = "the database " + name
		}
		keep("it holds the data that the restore replaced or removed in "+of+", and may not be a full copy. Anything written after the last backup exists only here. Removing a volume also removes the data set aside for it",
			withoutCopyRemedy)
	}
}

// judgeLeftBehind judges a copy that was set aside because its service has its data on another host.
func judgeLeftBehind(a *Aside, st *state.State) {
	switch {
	case isAbandonedStage(a, st):
		a.Superfluous, a.Why = true, "it is empty: requeen was interrupted before it set aside the copy in "+a.DataOf
	case a.Unfinished:
		a.Why = "requeen was interrupted while it set aside the copy that a service has left behind in " + a.DataOf +
			", so the files may be split between the two directories"
		if st.Swarm != nil && st.Swarm.Move.IsOpen() {
			a.Remedy = "To finish that: requeen apply -cut-over"
		}
	default:
		a.Superseded, a.Remedy = true, withoutCopyRemedy
		a.Why = "it is the copy that a service has left behind in " + a.DataOf + ", and may hold writes that no backup has. Removing a volume also removes the data set aside for it"
	}
}

// isAbandonedStage reports whether a directory holds only files of a backup for which no service waits.
func isAbandonedStage(a *Aside, st *state.State) bool {
	isStaged := slices.ContainsFunc(st.Host(a.Node).DataRestores, func(r state.HostRestore) bool {
		hasMovedNothing := r.Phase == state.RestoreBegun || r.Phase == state.RestoreUnpacked
		return r.ID == a.Restore && hasMovedNothing && !r.WasEmpty
	})
	isFetched := strings.HasSuffix(a.Path, a.Restore+".new") || strings.Contains(a.Path, a.Restore+".part.")
	isAwaited := st.Swarm == nil || awaited(st.Swarm, a.Restore)
	return isStaged && isFetched && !isAwaited
}

// awaited tells whether the restore to which a part of it on a host belongs is not at its
// end, by the swarm's own record or by the label of a service.
func awaited(sw *state.Swarm, part string) bool {
	of := func(id string) bool { return strings.HasPrefix(part, id+".") }
	return slices.ContainsFunc(sw.Restores, func(r state.RestoreRecord) bool { return of(r.ID) }) ||
		slices.ContainsFunc(sw.Services, func(s state.ServiceScale) bool {
			r, ok := state.ParsePendingRestore(s.Waits)
			return ok && of(r.ID)
		})
}

// restores tells of restores of data that were cut, with which a plan goes on: their
// services have no tasks. Those with which none can go on are goals of the plan.
func (j *judge) restores() {
	pending := lists.Map(cluster.PendingRestores(j.cluster.Observed), func(r *cluster.PendingRestore) string { return r.ID })
	isPending := func(id string) bool { return slices.Contains(pending, id) }
	for _, s := range j.plan.Steps {
		r := s.DataRestore
		// The plan for an empty host resumes services, too.
		endsPending := r != nil && s.Kind == document.Resume && (isPending(r.ID) || slices.ContainsFunc(r.InPlaceOf, isPending))
		if endsPending && !s.OfRecovery() && j.plan.Recovery == nil {
			who := "Services are waiting for it"
			if len(r.Services) > 0 {
				who = "These services are waiting for it: " + strings.Join(r.Services, ", ")
			}
			j.find(NeedsHand, "", "", fmt.Sprintf("A data restore from backup %s was interrupted. %s.", r.Backup, who), "To finish it: requeen apply")
		}
	}
}
