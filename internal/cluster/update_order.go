package cluster

import (
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// StartFirstWarnings returns a warning for each database whose service has the update order start-first, and so starts
// a second server on the same files. SQLite is exempt, because it is designed for several processes.
func (ss *Sources) StartFirstWarnings() (list []state.Problem) {
	if ss.Observed.Swarm == nil {
		return nil
	}
	for _, s := range ss.Inventory().Sources {
		for _, db := range s.Databases {
			sharesFiles := db.Kind != state.SQLite && s.AnonymousVolumeOwner == "" // a new task gets a new anonymous volume
			if a := ss.workloads.ServiceByName(db.Name); a != nil && a.StartsFirst && sharesFiles {
				list = lists.AppendIfAbsent(list, state.Problem{Code: diag.DatabaseStartsFirst,
					Text: "A deployment can corrupt " + db.Words() +
						". Its update order is start-first, so two servers write to the same files.",
					Remedy: "Set stop-first in the panel or stack file. To change the running service now: " +
						"docker service update --update-order stop-first " + a.Name})
			}
		}
	}
	return list
}
