package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// This file decides what a plan can say about the check after its steps. A workload is certain to fail that check only
// if it fails it now, and the plan does nothing about that. A forecast is never a certain failure: it makes the result
// depend on the workload.

// outlook is what a plan knows about the future of a workload's current problem.
type outlook int

const (
	problemFailsNothing outlook = iota // The steps solve the problem, or it does not fail an apply.
	problemUndecided                   // Only the check after the steps can tell.
	problemRemains                     // The problem fails the apply.
)

// outlookOf returns the outlook of the current problem f.
func (p *planner) outlookOf(f health.Finding, hasCrashed bool) outlook {
	isUnsteady := hasCrashed || f.State == health.Starting || f.State == health.Crashes
	switch {
	case !f.Fails() && isUnsteady && (p.awaits(f.Name) || p.mayChangeNodesByCrashing(f)):
		return problemUndecided
	case !f.Fails():
		return problemFailsNothing
	case f.State == health.WithoutData:
		return p.outlookOfMissingData(f, isUnsteady)
	case f.State == health.Differs && f.Debt != nil && p.restoresSourceOfEachFault(f.Debt.Faults):
		return problemFailsNothing
	case isUnsteady:
		return problemUndecided
	}
	forecast := p.forecastOf(f.Name)
	isExpectedToRun := p.startsOrRestores(f.Name) || forecast.Outcome != "" && !forecast.Outcome.IsTrouble()
	switch {
	case isExpectedToRun && f.State == health.Differs:
		return problemUndecided
	case isExpectedToRun, f.State == health.Stopped && p.Plan.Move.IsCutOver():
		return problemFailsNothing
	case forecast.Outcome == "" && slices.ContainsFunc(p.Plan.Steps, document.Step.ChangesPlacement):
		return problemUndecided
	}
	return problemRemains
}

// outlookOfMissingData returns the outlook of a service that runs without its data.
func (p *planner) outlookOfMissingData(f health.Finding, isUnsteady bool) outlook {
	forecast := p.forecastOf(f.Name)
	isAffected := p.startsOrRestores(f.Name) || forecast.Outcome != "" && forecast.Outcome != document.WithoutData
	switch {
	case p.givesUpAll(f.Data) && isUnsteady:
		return problemUndecided
	case p.givesUpAll(f.Data), p.replacesAllOnOnlyNode(f.Data, forecast.After) && !isUnsteady:
		return problemFailsNothing
	case len(p.In.Files) > 0 && f.DirectoryFault == "": // Single files do not change which copy is current.
		return problemRemains
	case isAffected, p.mayChangeNodesByCrashing(f):
		return problemUndecided
	}
	return problemRemains
}

// workloadsMadeUncertainBySteps returns the names of the workloads that may fail the check because of the plan's steps.
func (p *planner) workloadsMadeUncertainBySteps() (names []string) {
	restores := p.Plan.Recovery.MakesCluster() ||
		slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.RestoresData() || s.BringsObjects() })
	for _, f := range lists.Filter(p.Plan.Applications, func(f document.Forecast) bool { return !f.Refused }) {
		// A service may stay down if the configuration drains its node, unless something expects it back.
		isDown := (f.Outcome == document.Waits || f.Outcome == document.NoNode) && len(f.After) == 0
		mayLackData := f.Outcome == document.WithoutData && !p.givesUpAll(f.Data)
		if mayLackData || f.Outcome == document.MayNotRun || isDown && (restores || p.awaits(f.Name)) {
			names = append(names, f.Name)
		}
	}
	for _, s := range p.Plan.Steps {
		if s.Await != nil {
			isLeftToItsDelay := func(name string) bool { return !p.Plan.MayForce(name) }
			names = append(names, lists.Filter(s.Await.SlowToRestart, isLeftToItsDelay)...)
		}
		if p.mayFindOtherDataOnNewHost(s) {
			names = append(names, p.usersOf(restoredSourceID(s))...)
		}
	}
	for _, s := range p.Plan.Stores {
		names = append(names, s.UncertainServices()...)
	}
	for _, c := range p.Plan.Comparisons {
		for _, m := range lists.Filter(c.Mounts, p.mayDifferFromBackup) {
			users := p.usersOf(m.Source)
			if len(users) == 0 { // The plan creates them, and any of the compared workloads may be one.
				users = slices.Concat(c.Services, lists.Map(c.Containers, func(o document.ComparedContainer) string { return o.Source }))
			}
			names = append(names, users...)
		}
	}
	return names
}

// mayFindOtherDataOnNewHost reports whether a step restores only into an empty target, and its target may hold data
// although the backup is from another machine.
func (p *planner) mayFindOtherDataOnNewHost(s document.Step) bool {
	if s.Kind != document.RestoreVolume || s.DataRestore.Replace || s.DataRestore.Gone {
		return false
	}
	repository, h := p.Cluster.Observed.Repository(s.Repository), p.Cluster.Observed.Host(s.Node)
	if repository == nil || h == nil {
		return true
	}
	b := lists.Find(repository.Backups, func(b state.Backup) bool { return b.ID == s.DataRestore.Backup })
	held := b.Source(restoredSourceID(s))
	return held == nil || !held.Shared && held.Machine != state.MachineMark(h.MachineID)
}

// mayDifferFromBackup reports whether a volume that a restore keeps, and must find intact, looks empty or recreated.
func (p *planner) mayDifferFromBackup(m document.KeptMount) bool {
	n := p.Cluster.Membership.Node(m.Node)
	if m.Optional || m.Inner != "" || n == nil {
		return false
	}
	return n.HasVolumeCreatedAfter(m.Volume, m.ReadAt) || n.IsSeenWithoutFiles(m.Source)
}

// mayChangeNodesByCrashing reports whether a service that has crashed keeps data on a node, and fits several nodes.
func (p *planner) mayChangeNodesByCrashing(f health.Finding) bool {
	a := p.Cluster.Workloads.ServiceByName(f.Name)
	hasCrashed := f.HasCrashed || f.State == health.Crashes
	if a == nil || !hasCrashed || len(p.Cluster.Homes.All().OfService(f.Name)) == 0 {
		return false
	}
	fits := func(n state.SwarmNode) bool {
		return n.TakesTasks() && len(placement.UnsatisfiedConstraints(&n, a.Constraints)) == 0
	}
	return lists.Count(p.Cluster.Observed.Swarm.Nodes, fits) > 1
}

// usersOf returns the names of the workloads that are known to use a source.
func (p *planner) usersOf(id string) (names []string) {
	for _, f := range p.Plan.Applications {
		if slices.Contains(f.Data, id) {
			names = append(names, f.Name)
		}
	}
	for _, h := range p.Cluster.Homes.All() {
		if h.ID == id {
			names = append(names, h.Service)
		}
	}
	return names
}

// forecastOf returns the forecast for the named workload, or the zero value if the steps do not affect it.
func (p *planner) forecastOf(name string) document.Forecast {
	return lists.Find(p.Plan.Applications, func(f document.Forecast) bool { return f.Name == name && !f.Refused })
}

// awaits reports whether a step waits for the named service or container.
func (p *planner) awaits(name string) bool {
	isContainer := func(c document.ContainerAt) bool { return c.Name == name }
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		wait := s.Await
		return wait != nil && (wait.All || slices.Contains(wait.Services, name) || slices.ContainsFunc(wait.Containers, isContainer))
	})
}

// startsOrRestores reports whether a step starts the named workload, waits for it, or restores its data.
func (p *planner) startsOrRestores(name string) bool {
	return p.awaits(name) || slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		isScaledUp := s.GivesScaleBack() && slices.Contains(s.Data.Services, name)
		return isScaledUp || s.RestoresData() && slices.Contains(s.DataRestore.Services, name)
	})
}

// givesUpAll reports whether the plan accepts the loss of each of the sources.
func (p *planner) givesUpAll(ids []string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool { return !state.AnyPatternMatchesID(p.Plan.GivenUp, id) })
}

// replacesAllOnOnlyNode reports whether nodes has one node, and the plan replaces each of the sources there.
func (p *planner) replacesAllOnOnlyNode(ids, nodes []string) bool {
	isReplaced := func(id string) bool {
		return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
			isReplacement := s.Kind == document.RestoreVolume && (s.DataRestore.Replace || s.DataRestore.Gone)
			return isReplacement && s.Node == nodes[0] && restoredSourceID(s) == id
		})
	}
	return len(nodes) == 1 && lists.Count(ids, isReplaced) == len(ids)
}

// restoresSourceOfEachFault reports whether the plan restores at least one source of each fault, which resolves that fault.
func (p *planner) restoresSourceOfEachFault(faults []state.Fault) bool {
	restoresSource := func(fault state.Fault) bool {
		return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
			isRestore := s.Kind.Effect() == document.DataArrive && s.Kind != document.RestoreFiles
			return isRestore && slices.Contains(fault.Sources, restoredSourceID(s))
		})
	}
	return lists.Count(faults, restoresSource) == len(faults)
}

func restoredSourceID(s document.Step) string { return s.DataRestore.Kind + "." + s.DataRestore.Name }
