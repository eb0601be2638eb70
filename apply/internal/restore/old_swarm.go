package restore

import (
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A restore of the whole swarm stops workloads in the old swarm for its undo. That stop has a record of its own, which
// disappears with the old swarm.

// ForgetOldSwarm drops what the stop has remembered of the old swarm, if next begins to replace it.
func (r *Runner) ForgetOldSwarm(next document.Step) {
	if next.Kind.HoldsEngine() && r.Plan.Undo != nil {
		clear(r.Services.SlotNodesByService)
		r.ReuseObservation(nil)
	}
}

// RestartedInOldSwarm reports that the old swarm has started its stopped workloads again, so that the undo would lack
// their writes.
func (r *Runner) RestartedInOldSwarm() []stale.Change {
	stop, swarm := lists.Find(r.Plan.Steps, r.Plan.StopsOldSwarm), r.LatestObservation.Swarm
	_, hasReplaced := r.Progress.Replacing()
	hasStopped := stop.ID != 0 && r.Journal.Done(stop.ID)
	if !hasStopped || hasReplaced {
		return nil
	}
	if isOldSwarm := swarm != nil && swarm.Epoch != r.Plan.Recovery.ID; !isOldSwarm {
		return nil
	}
	id := stop.DataRestore.ID
	isRecorded := slices.ContainsFunc(swarm.Restores, func(record state.RestoreRecord) bool { return record.ID == id })
	if isRecorded && len(restartedServices(r.LatestObservation, id)) == 0 {
		return nil
	}
	return []stale.Change{runerr.Change(stale.ServicesBack, "", "Somebody has started the services that the restore had stopped")}
}
