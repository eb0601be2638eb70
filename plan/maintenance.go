package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/maintenance"
	"github.com/requeen/requeen/plan/internal/shape"
	"github.com/requeen/requeen/schema"
)

// MaintenanceRequest permits reboots and Docker upgrades in a plan, and selects the nodes to reboot.
type MaintenanceRequest = draft.MaintenanceRequest

// withMaintenance returns a planner whose plan reboots or upgrades nodes, in place of the ordinary plan of p. It returns
// p if there is no such work, or if the ordinary plan has to be applied first.
func (p *planner) withMaintenance() (*planner, error) {
	if !maintenance.NewPlanner(p.Draft, p.hosts).CanBegin() {
		return p, nil
	}
	next := newPlanner(p.In, shape.NodeChangePrecautions{})
	nodes := maintenance.NewPlanner(next.Draft, next.hosts)
	phases := []phase{next.reportUnidentifiedNodes}
	if nodes.NeedsBackup() {
		phases = next.firstBackupPhases(nodes)
	}
	if nodes.HasNodeDown() {
		phases = append(phases, nodes.AddSteps, next.planSchedules)
	} else { // A schedule with an older release would wait for the lock, while the reboot waits for that schedule.
		phases = append(phases, next.planSchedules, nodes.AddSteps)
	}
	if !p.IsLimitedByTargetFlag() && nodes.NeedsBackup() {
		phases = append(phases, next.backups.CopyAndPrune.PlanCopies, next.backups.CopyAndPrune.PlanPrune)
	}
	err := next.runPhases(append(phases, next.reportStateRecordProblem))
	next.Plan.Unmet = append(next.Plan.Unmet, p.shape.UnresolvedConfigDifferences...)
	return next, err
}

// firstBackupPhases plans a backup of every block, even if -target names only nodes. The planning ends there if one of
// them can't be made in full.
func (p *planner) firstBackupPhases(nodes *maintenance.Planner) []phase {
	p.In.Backup = true
	if p.IsLimitedByTargetFlag() {
		blocks := lists.Map(p.In.Config.Backups, func(b schema.Backup) string { return TargetBackup + b.Name })
		p.In.Targets = slices.Concat(p.In.Targets, blocks)
	}
	requireBackups := func() {
		if p.stopIfGoalsUnmet(); p.skipRemainingPhases {
			nodes.ReportMissingBackup()
		}
	}
	return append(p.opening(), p.backups.PlanDueBackupsUnlessRecovering, p.backups.ReportStaleSources, requireBackups)
}
