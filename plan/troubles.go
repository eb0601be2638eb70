package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recordWorkloadProblems sets Plan.Troubles to the current problems of services and containers, and marks those that
// fail the apply. It also sets Plan.UncertainWorkloads, and sorts Plan.GivenUp.
func (p *planner) recordWorkloadProblems() {
	p.Plan.GivenUp = lists.SortedUnique(p.Plan.GivenUp)
	isOwnCommand := !p.In.Prune && len(p.In.Schedules) == 0 && p.In.Move.Stage == ""
	if !isOwnCommand {
		return
	}
	if p.SwarmAfterSteps != nil {
		p.addExpectedFinalCheckProblems()
	}
	uncertain := slices.Concat(p.workloadsMadeUncertainBySteps(), p.applicationsStoppedForUndo())
	for _, f := range health.SortBySeverity(lists.Filter(p.InitialHealthFindings(), document.IsTrouble)) {
		t := document.TroubleOf(f)
		t.HasCrashed = f.Node == "" && p.hasCrashOrUnfinishedUpdate(f)
		outlook := p.outlookOf(f, t.HasCrashed)
		switch outlook {
		case problemUndecided:
			uncertain = append(uncertain, t.Name)
		case problemRemains:
			uncertain = slices.DeleteFunc(uncertain, func(name string) bool { return name == t.Name })
		}
		isBeingRepaired := outlook == problemUndecided && p.startsOrRestores(f.Name)
		if t.Fails && (outlook == problemFailsNothing || isBeingRepaired) {
			t.Fails, t.Remedy, t.GiveUp, t.IfDisposable = false, "", "", ""
		}
		p.Plan.Troubles = append(p.Plan.Troubles, t)
	}
	p.Plan.UncertainWorkloads = lists.SortedUnique(uncertain)
}

// applicationsStoppedForUndo returns the applications that an interrupted restore of the swarm may have stopped for its
// undo, if the plan brings the old swarm back. Only that swarm has the record of the stop, and it does not answer yet.
func (p *planner) applicationsStoppedForUndo() (names []string) {
	startsUnseenSwarm := p.Cluster.Observed.Swarm == nil && p.Plan.Recovery != nil && p.Plan.Recovery.Rung == document.RungStart
	if !startsUnseenSwarm {
		return nil
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if id := n.FencedBy(); id != "" {
			if undo := state.NewestUndo(p.Cluster.Observed.Repositories, id); undo != nil {
				for _, d := range lists.Filter(undo.Data, func(d state.BackupData) bool { return d.Application != "" }) {
					names = slices.Concat(names, []string{d.Application}, d.OtherApplications)
				}
			}
		}
	}
	return names
}

// addExpectedFinalCheckProblems adds to the plan the problems that the check after the last step is expected to find.
func (p *planner) addExpectedFinalCheckProblems() {
	p.Plan.Applications = p.SwarmAfterSteps.WithUnmountedShareProblems(p.Plan.Applications)
	if p.Plan.Recovery != nil || slices.ContainsFunc(p.Plan.Steps, document.Step.BringsObjects) {
		p.Plan.Applications = p.SwarmAfterSteps.ForecastsAfterHealthCheck(p.Plan, p.restores.ServiceInBackup)
	}
	if problem := p.SwarmAfterSteps.StateRecordProblem(p.Plan); problem != nil &&
		!slices.ContainsFunc(p.Plan.Unmet, cluster.Unmet.IsUnusableStateRecord) {
		p.AddUnmetGoal(*problem)
	}
}

// hasCrashOrUnfinishedUpdate reports whether the service of f has crashed recently, or has an update that has not
// completed.
func (p *planner) hasCrashOrUnfinishedUpdate(f health.Finding) bool {
	a := p.Cluster.Workloads.ServiceByName(f.Name)
	followsCrash := func(t state.PlannedTask) bool { return t.Crashes > 0 }
	if a == nil {
		return false
	}
	return f.HasCrashed || a.Update != "" || slices.ContainsFunc(a.Tasks, followsCrash)
}
