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

// RecordProblem returns why the swarm that a recovery makes can't use its state record, or nil.
func (w *World) RecordProblem(p *document.Plan) *cluster.Unmet {
	if _, info := w.recoveredRecord(p); info.IsUnusable() {
		return cluster.UnusableRecord(info)
	}
	return nil
}

// recordedHomes returns the homes with which the swarm starts.
func (w *World) recordedHomes(p *document.Plan) []state.DataHome {
	if !w.cluster.Quorum.IsSwarmUsable() {
		homes, _ := w.recoveredRecord(p)
		return homes
	}
	return w.cluster.Homes.All().Record()
}

// DataAtHome returns the IDs of the data that a home may still have when a recovery begins. w may be nil.
func (w *World) DataAtHome(p *document.Plan) []string {
	if w == nil {
		return nil
	}
	homes := w.recordedHomes(p)
	recorded := lists.Map(homes, func(h state.DataHome) string { return h.ID })
	for _, s := range w.services {
		for _, d := range lists.Map(s.tasks, s.dataOf) {
			for _, id := range lists.Map(d.places, place.id) {
				if !d.home.isLost && !slices.Contains(recorded, id) {
					homes = append(homes, state.DataHome{ID: id, Hosts: []state.HomeHost{{Name: d.home.Name, NodeID: d.home.ID}}})
				}
			}
		}
	}
	return lists.Map(lists.Filter(homes, w.cluster.Homes.MayHaveCurrentCopy), func(h state.DataHome) string { return h.ID })
}

func (w *World) recoveredRecord(p *document.Plan) ([]state.DataHome, state.RecordInfo) {
	st := w.cluster.Observed
	return statemgr.AfterRecovery(st.Hosts, cmp.Or(p.SwarmID, w.cluster.Membership.Identity.ID), restoredLabels(st, p.Recovery))
}

// restoredLabels returns the record's labels in the backup that a recovery restores, or nil if none was decrypted.
func restoredLabels(st *state.State, r *document.Recovery) map[string]string {
	if r == nil || r.Rung != document.RungRestore || st.Repository(r.Repository) == nil {
		return nil
	}
	b := lists.Find(st.Repository(r.Repository).Backups, func(b state.Backup) bool { return b.ID == r.Backup })
	return cmp.Or(b.Opening.Content(), &state.Store{}).RecordLabels
}

// unmeasuredCopies returns the hosts whose copies of some data decide the check after a recovery, and can't be measured
// before it. A copy that a step replaces is none.
func (w *World) unmeasuredCopies(s *service, id string, homes []state.DataHome) (hosts []string) {
	if w.cluster.Quorum.IsSwarmUsable() {
		return nil
	}
	restores := s.restoresOf(id)
	home := lists.Find(homes, func(h state.DataHome) bool { return h.Service == s.Name && h.ID == id })
	if home.ID == "" { // the first backup is older than the first record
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
		replacesCopy := func(r restored) bool { return r.node == n.Declared.Name && !r.mayKeepPlace() }
		if !slices.ContainsFunc(restores, replacesCopy) {
			hosts = append(hosts, n.Declared.Name)
		}
	}
	return hosts
}

// restoresOf returns the restored sources that hold some data of the service.
func (s *service) restoresOf(id string) []restored {
	return lists.Filter(s.restores(), func(r restored) bool {
		d := r.step.DataRestore
		return placeNamed(id).liesIn(d.Kind, cmp.Or(d.Volume, d.Path))
	})
}
