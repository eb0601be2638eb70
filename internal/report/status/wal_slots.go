package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkReplicationSlots reports the slots of requeen's that can fill a disk, and those that have gone.
func (j *judge) checkReplicationSlots() {
	for _, h := range j.in.State.Hosts {
		if h.Storage == nil {
			continue
		}
		for _, server := range h.Storage.Databases {
			if name := h.Storage.DatabaseName(server); server.Kind == state.PostgreSQL && name != "" {
				j.checkReplicationSlot(h.Name, name, server)
			}
		}
	}
}

func (j *judge) checkReplicationSlot(node, name string, server state.LocalDatabase) {
	isDeclared := j.in.Config.WALBackup(name) != nil
	isRefused := server.WAL != nil && server.WAL.Problem != nil && server.WAL.Problem.Code != ""
	// A plan does not look at the servers while another run is active, or if it can't use the backup's repository.
	isReportedByPlan := slices.ContainsFunc(j.plan.Unmet, func(u cluster.Unmet) bool { return u.About == cluster.WALGoal(name) })
	switch {
	case !isDeclared && server.HasWALSlot:
		j.find(NeedsHand, diag.SlotUnused, node, fmt.Sprintf("%s has a replication slot of requeen's, but no point_in_time "+
			"block names it. The slot keeps its WAL, which can fill the disk of %s.", name, node), "")
	case isRefused && !isReportedByPlan:
		problem := server.WAL.Problem
		j.find(NeedsHand, problem.Code, node,
			fmt.Sprintf("The WAL of %s can't be stored, because %s.", name, words.Clause(problem.Text)), problem.Remedy)
	case isDeclared && cluster.WALArchive(j.in.Config, j.in.State, name).WasSlotDropped(server):
		j.find(Note, diag.SlotDropped, node, fmt.Sprintf("The replication slot of %s was dropped while the server kept "+
			"running, so its stored WAL may get a gap.", name), diag.Remedy(diag.SlotDropped))
	}
}
