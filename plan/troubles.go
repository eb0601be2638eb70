package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recordWorkloadProblems sets Plan.Troubles to the current problems of services and containers, and marks those that will
// fail the apply. It also sorts Plan.GivenUp.
func (p *planner) recordWorkloadProblems() {
	p.Plan.GivenUp = lists.SortedUnique(p.Plan.GivenUp)
	isOwnCommand := !p.In.Prune && len(p.In.Schedules) == 0 && p.In.Move.Stage == ""
	if !isOwnCommand {
		return
	}
	for _, f := range health.SortBySeverity(lists.Filter(p.InitialHealthFindings(), document.IsTrouble)) {
		t := document.TroubleOf(f)
		t.HasCrashed = f.Node == "" && p.hasCrashOrUnfinishedUpdate(f)
		if t.Fails && p.mayResolveProblem(f) {
			t.Fails, t.Remedy, t.GiveUp, t.IfDisposable = false, "", "", ""
		}
		p.Plan.Troubles = append(p.Plan.Troubles, t)
	}
	if p.SwarmAfterSteps != nil {
		p.addExpectedFinalCheckProblems()
	}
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

// mayResolveProblem reports whether the plan may resolve the problem f, because it restores or restarts the service or
// container, or gives up its data.
func (p *planner) mayResolveProblem(f health.Finding) bool {
	if f.State == health.Differs && f.Debt != nil && p.restoresSourceOfEachFault(f.Debt.Faults) {
		return true
	}
	if f.State == health.WithoutData {
		isStopped := func(o document.Forecast) bool {
			return o.Name == f.Name && o.Outcome == document.Waits && len(o.After) == 0
		}
		if f.DirectoryFault == "" && slices.ContainsFunc(p.Plan.Applications, isStopped) {
			return true
		}
		isRestarted := func(o document.Forecast) bool { return o.Name == f.Name && o.Outcome == document.Restarts }
		if f.DirectoryFault == state.DirectoryMountedLate && slices.ContainsFunc(p.Plan.Applications, isRestarted) {
			return true
		}
		restoresDirectory := func(s document.Step) bool {
			return s.RestoresData() && slices.Contains(f.Data, s.DataRestore.Kind+"."+s.DataRestore.Name)
		}
		if f.DirectoryFault != "" && slices.ContainsFunc(p.Plan.Steps, restoresDirectory) {
			return true
		}
		movesHome := len(p.In.Files) == 0 // A restore of individual files does not change where the current data is.
		isRestored := func(o document.Forecast) bool { return movesHome && o.Name == f.Name && o.Outcome == document.Restored }
		if slices.ContainsFunc(p.Plan.Applications, isRestored) {
			return true
		}
		return !slices.ContainsFunc(f.Data, func(id string) bool { return !state.AnyPatternMatchesID(p.Plan.GivenUp, id) })
	}
	isStarted := func(s document.Step) bool {
		if s.GivesScaleBack() && slices.Contains(s.Data.Services, f.Name) {
			return true
		}
		if s.RestoresData() && slices.Contains(s.DataRestore.Services, f.Name) {
			return true
		}
		return s.Await != nil && (s.Await.All || slices.Contains(s.Await.Services, f.Name))
	}
	isChanged := func(o document.Forecast) bool { return o.Name == f.Name && !o.Outcome.IsTrouble() }
	if p.Plan.Move.IsCutOver() && f.State == health.Stopped {
		return true
	}
	return slices.ContainsFunc(p.Plan.Steps, isStarted) || slices.ContainsFunc(p.Plan.Applications, isChanged)
}

// restoresSourceOfEachFault reports whether the plan restores at least one source of each fault, which resolves that fault.
func (p *planner) restoresSourceOfEachFault(faults []state.Fault) bool {
	restoresSource := func(fault state.Fault) bool {
		return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
			isRestore := s.Kind.Effect() == document.DataArrive && s.Kind != document.RestoreFiles
			return isRestore && slices.Contains(fault.Sources, s.DataRestore.Kind+"."+s.DataRestore.Name)
		})
	}
	return lists.Count(faults, restoresSource) == len(faults)
}
