package forecast

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/plan/document"
)

// StateRecordProblem returns an unmet goal if the recovered swarm could not use requeen's state record, and nil otherwise.
func (w *World) StateRecordProblem(p *document.Plan) *cluster.Unmet {
	if _, info := w.stateRecordAfterRecovery(p); info.IsUnusable() {
		return cluster.UnmetForUnusableRecord(info)
	}
	return nil
}

// recordedHomes returns the records of which nodes hold each service's data: those of the observed swarm if it is
// usable, and otherwise those that the recovered swarm will have.
func (w *World) recordedHomes(p *document.Plan) []state.DataHome {
	if !w.cluster.Quorum.IsSwarmUsable() {
		homes, _ := w.stateRecordAfterRecovery(p)
		return homes
	}
	return w.cluster.Homes.All().ToRecord()
}

// stateRecordAfterRecovery returns the data homes and the status of the state record that the swarm will have after the plan's
// recovery.
func (w *World) stateRecordAfterRecovery(p *document.Plan) ([]state.DataHome, state.RecordInfo) {
	st := w.cluster.Observed
	return statemgr.PredictAfterRecovery(st.Hosts, cmp.Or(p.SwarmID, w.cluster.Membership.Identity.ID),
		stateRecordLabelsInBackup(st, p.Recovery))
}

// stateRecordLabelsInBackup returns the labels that hold the state record in the backup which a recovery restores. It
// returns nil if the recovery restores no backup, or if the backup has not been decrypted.
func stateRecordLabelsInBackup(st *state.State, r *document.Recovery) map[string]string {
	if r == nil || r.Rung != document.RungRestore || st.Repository(r.Repository) == nil {
		return nil
	}
	b := lists.Find(st.Repository(r.Repository).Backups, func(b state.Backup) bool { return b.ID == r.Backup })
	if store := b.Opening.Content(); store != nil {
		return store.RecordLabels
	}
	return nil
}

// hostsWithUnmeasuredCopies returns the names of the hosts whose copies of a source affect the health check after a
// recovery, but can't be measured beforehand. It omits copies that the plan overwrites.
func (w *World) hostsWithUnmeasuredCopies(s *service, id string, homes []state.DataHome) (hosts []string) {
	if w.cluster.Quorum.IsSwarmUsable() {
		return nil
	}
	restores := restoreStepsFor(s.ownRestoreSteps(), id)
	home := lists.Find(homes, func(h state.DataHome) bool { return h.Service == s.Name && h.ID == id })
	if home.ID == "" { // The backup predates the first record of this data's home.
		backup := ""
		if len(restores) > 0 {
			backup = restores[0].step.DataRestore.Backup
		}
		home = w.cluster.History.HomeInBackup(s.Name, id, backup)
	}
	if len(home.Hosts) == 0 {
		return nil
	}
	for _, n := range w.cluster.Homes.NodesWithUnrecordedCopies(home) {
		replacesCopy := func(r restoreStep) bool { return r.nodeName == n.Declared.Name && !r.mayKeepExistingData() }
		if !slices.ContainsFunc(restores, replacesCopy) {
			hosts = append(hosts, n.Declared.Name)
		}
	}
	return hosts
}

// restoreStepsFor returns those of some restore steps that include the volume or directory with the given source ID.
func restoreStepsFor(steps []restoreStep, id string) []restoreStep {
	return lists.Filter(steps, func(r restoreStep) bool {
		d := r.step.DataRestore
		return locationFromSourceID(id).isWithin(d.Kind, cmp.Or(d.Volume, d.Path))
	})
}
