package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan/document"
)

// recordUnreadableSourcesAsGaps sets Plan.BackupGaps to the sources that the plan's backups should hold, but that no
// step can read.
func (p *planner) recordUnreadableSourcesAsGaps() {
	stores := lists.Filter(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Verify && !s.IsForUndo() })
	if len(stores) == 0 || p.Plan.Recovery != nil || !p.Cluster.Quorum.IsSwarmUsable() {
		return
	}
	// This shortcut saves most plans the cost of the full verdict.
	if len(p.Cluster.Sources.UnprotectedDatabases())+len(p.Cluster.Sources.Inventory().UnobservedNodes) == 0 {
		return
	}
	report := verdict.Judge(verdict.Input{Cluster: p.Cluster, Needs: p.BackupNeeds, Now: p.In.Now})
	for _, flaw := range lists.Filter(report.Flaws, verdict.Flaw.ConcernsUnreachableData) {
		if slices.ContainsFunc(stores, func(s document.Step) bool { return flaw.IsRelevantToBackup(s.Backup, p.In.Quick) }) {
			p.Plan.BackupGaps = lists.AppendIfAbsent(p.Plan.BackupGaps, flaw.Sources...)
		}
	}
}
