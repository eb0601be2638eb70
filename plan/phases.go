package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/copyof"
	"github.com/requeen/requeen/plan/internal/simulation"
)

// refuseAndStopIfUnmet adds the unmet goal u and skips the remaining planning phases. It does nothing if u is nil.
func (p *planner) refuseAndStopIfUnmet(u *cluster.Unmet) {
	if u != nil {
		p.AddUnmetGoal(*u)
		p.skipRemainingPhases = true
	}
}

// refuseWrongClusterOrBackupTime refuses the plan if the observed cluster or swarm is not the configured one, or if no backup
// exists for the requested time.
func (p *planner) refuseWrongClusterOrBackupTime() {
	var otherCluster *cluster.Unmet
	if observed, declared := p.In.State.Cluster, p.In.Config.Cluster.Name; observed != "" && observed != declared {
		otherCluster = &cluster.Unmet{
			Code:   diag.WrongCluster,
			About:  cluster.GoalCluster(p.In.Config),
			Remedy: diag.Remedy(diag.WrongCluster),
			Reason: fmt.Sprintf("The observed cluster is %q, but the configuration is for %q. Nothing is planned.",
				observed, declared),
		}
	}
	p.refuseAndStopIfUnmet(cmp.Or(otherCluster, p.Cluster.Membership.Identity.Problem, p.finder.TimeRefusal()))
}

func (p *planner) refuseDuringMove() {
	p.refuseAndStopIfUnmet(cluster.UnmetForBlockingMove(p.Cluster.Observed))
}

func (p *planner) reportUnidentifiedNodes() {
	for _, doubt := range p.Cluster.Membership.UnidentifiedNodeReasons() {
		p.AddUnmetGoal(*doubt)
	}
}

func (p *planner) reportStateRecordProblem() {
	if problem := p.Cluster.Homes.StateRecordProblem(); problem != nil {
		p.AddUnmetGoal(*problem)
	}
}

// reportRecreatedSwarm leaves out a copy, whose swarm is always newer than the backup that it began with.
func (p *planner) reportRecreatedSwarm() {
	if p.In.Config.Capabilities().OwnsHistory {
		p.recovery.ReportRecreatedSwarm()
	}
}

func (p *planner) planSeals() { copyof.PlanSeals(p.Draft) }

// planSealsOfNewSwarm follows the creation of a swarm, which has no services yet.
func (p *planner) planSealsOfNewSwarm() {
	if p.Plan.Creates() {
		p.planSeals()
	}
}

func (p *planner) stopIfGoalsUnmet() { p.skipRemainingPhases = len(p.Plan.Unmet) > 0 }

func (p *planner) findDueBackups() { p.backups.ComputeBackupNeeds(p.moves.SelectMoveToCopyAhead()) }

func (p *planner) refusePartialRecovery() { p.skipRemainingPhases = p.refuseIfTargetsSplitRecovery() }

func (p *planner) planFilesRestore() {
	p.planRestoreOrDiscardSteps(p.restores.PlanIndividualFilesRestore)
}

func (p *planner) planPartsRestore() {
	p.planRestoreOrDiscardSteps(p.restores.PlanSelectedPartsRestore)
}

// planSwarmRestore plans the requested restore of the whole swarm. If that is impossible, it reports the other unmet
// goals and skips the remaining phases.
func (p *planner) planSwarmRestore() {
	if !p.planRestoreOrDiscardSteps(p.recovery.PlanRequestedSwarmRestore) {
		p.recovery.ReportNoLeaderIfUnexplained()
		p.backups.ReportBackupsWaitingForSwarm()
		p.schedules.ReportMissingPrerequisites()
		p.skipRemainingPhases = true
	}
}

// planRestoreOrDiscardSteps runs the phase of a requested restore, and reports whether it added steps. If it added
// none, all earlier steps are discarded too. Otherwise a backup of the state that the operator wants to undo would
// become the newest backup.
func (p *planner) planRestoreOrDiscardSteps(restore phase) bool {
	before := len(p.Plan.Steps)
	restore()
	if len(p.Plan.Steps) > before {
		p.skipRemainingPhases = p.skipRemainingPhases || p.stopsAtRestoreSteps
		return true
	}
	p.Plan.Steps = p.Plan.Steps[:0]
	p.Sim = simulation.Begin(p.Cluster)
	for _, n := range p.BackupNeeds {
		n.Met = false // It may have been met by the copy that an interrupted run left.
	}
	p.Plan.Hazards = slices.DeleteFunc(p.Plan.Hazards, func(h document.Hazard) bool { return h.Step > 0 })
	return false
}

// stopIfRecoveryRefused skips the remaining phases if the recovery was refused, because further steps would make the
// plan look like a recovery.
func (p *planner) stopIfRecoveryRefused() {
	if p.recovery.IsNeededRecoveryRefused() {
		p.schedules.ReportMissingPrerequisites()
		p.skipRemainingPhases = true
	}
}

// planSchedules plans the schedules, unless the changes to the nodes were refused. An updated schedule would then stop
// backing up a node whose block was removed.
func (p *planner) planSchedules() {
	if !p.shape.RefusesNodeChanges() {
		p.schedules.PlanSchedules()
	}
}

// normalizeTargets returns in with its targets sorted and without duplicates. It returns an error for a target that is
// not declared, because the resulting empty plan would look as if there were nothing to do.
func normalizeTargets(in Input) (Input, error) {
	in.Targets = slices.Compact(slices.Sorted(slices.Values(in.Targets)))
	for _, t := range in.Targets {
		name, backup := strings.CutPrefix(t, TargetBackup)
		isUndeclared := backup && in.Config.Backup(name) == nil || !backup && in.Config.Node(name) == nil
		if isUndeclared {
			return in, fmt.Errorf("plan: the target %q is neither a declared node nor a declared backup", t)
		}
	}
	return in, nil
}

// refuseIfTargetsSplitRecovery reports whether -target would run only a part of a recovery, and adds the refusal if so.
// If the swarm is running and other managers have yet to rejoin, only targets that name one of those nodes are refused.
func (p *planner) refuseIfTargetsSplitRecovery() bool {
	if !p.IsLimitedByTargetFlag() {
		return false
	}
	whole := p.In
	whole.Targets = nil
	all, err := Build(whole)
	if err != nil || all.Recovery == nil {
		return false // The partial plan is checked against the invariants separately.
	}
	back := words.List(p.In.Targets)
	if all.Recovery.Rung == document.RungGrow {
		i := slices.IndexFunc(all.Steps, func(s document.Step) bool {
			return s.OfRecovery() && slices.Contains(p.In.Targets, s.Node)
		})
		if i < 0 {
			return false
		}
		back = all.Steps[i].Node
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:  diag.RecoveryTargeted,
		About: cluster.Goal{Value: "plan a recovery for " + back + " alone"},
		Reason: fmt.Sprintf("The cluster needs a recovery: %s. "+
			"Its steps depend on each other, so -target can't run only some of them. "+
			"That could leave the cluster without a quorum, or with two swarms.",
			all.Summary),
		Remedy: diag.Remedy(diag.RecoveryTargeted),
	})
	return true
}

// prefixSummaryIfTargeted returns summary with a prefix that names the targets if the plan is partial, and otherwise
// unchanged.
func (p *planner) prefixSummaryIfTargeted(summary string) string {
	if !p.IsLimitedByTargetFlag() {
		return summary
	}
	switch {
	case len(p.Plan.Away) > 0:
		summary = "no steps, but " + words.List(p.Plan.Away) + " " +
			words.Plural(len(p.Plan.Away), "is unavailable", "are unavailable")
	case len(p.Plan.Steps) == 0 && len(p.Plan.Unmet) == 0:
		summary = "nothing to do"
	}
	return fmt.Sprintf("partial, for %s alone: %s", words.List(p.Plan.Targets), summary)
}
