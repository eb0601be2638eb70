package data

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/newhost"
)

// RecordRecoveryForecast records in the plan what a recovery does to each service and container. It returns the
// services to wait for, and a fault for each service that stays down or lacks data because a manager is lost. r.From
// may be nil.
func (p *Planner) RecordRecoveryForecast(r Restore) (awaited []string, faults []state.Fault) {
	world := p.swarmAfterRecovery(r)
	if p.Plan.Recovery.Rung == document.RungForce {
		p.Plan.Recovery.Ties = constraintsAfterForcedCluster(r, world.ServiceResults())
	} else if r.From != nil {
		p.Plan.Recovery.Ties = p.constraintsForSurvivingData(r, world.ServiceResults())
	}
	if len(p.Plan.Recovery.Ties) > 0 {
		world = p.swarmAfterRecovery(r)
	}
	p.SwarmAfterSteps = world
	results := world.ServiceResults()
	list := world.ContainerForecasts()
	problems := map[string][]string{}
	for i := range r.Target.Services {
		a := &r.Target.Services[i]
		result := lists.Find(results, func(o forecast.Result) bool { return o.Name == a.Name })
		f := p.serviceForecast(r, a, result)
		p.Plan.Services = append(p.Plan.Services, f)
		if p.Cluster.Durability.HasOnlyDisposableVolumes(a) {
			p.Plan.Recovery.Untied = lists.AppendIfAbsent(p.Plan.Recovery.Untied, a.Name)
		}
		// A service that was crashing may have run on any node, so only services that ran give up data.
		if result.Outcome == document.WithoutData && result.IsDataUnrecoverable() && f.Ran {
			isHeld := func(d *state.BackupData) bool { return !d.IsLeftBehind }
			p.Plan.GivenUp = append(p.Plan.GivenUp, lists.Filter(result.Data, func(id string) bool {
				return p.Cluster.History.NewestCopy(id, isHeld) == nil
			})...)
		}
		isOfLostManager := p.Plan.Recovery.Rung == document.RungForce && slices.ContainsFunc(result.HomeNodes, r.isLostManager)
		switch {
		case isOfLostManager && result.Outcome.IsTrouble():
			result.Remedy = p.lostManagerDataRemedy(world, result)
			text := strings.TrimSpace(a.Name + " " + result.Text + " " + result.Remedy)
			faults = append(faults, state.Fault{Kind: state.FaultLostNode, Text: text})
		case f.Ran:
			for _, text := range f.Problems {
				problems[text] = append(problems[text], a.Name)
			}
		}
		isHeld := result.Outcome == document.Waits && (isOfLostManager || !result.HomeNodes[0].WasLostBeforeChanges())
		if f.Ran && !isHeld && !r.waitsForInactiveNode(a, result) {
			awaited = append(awaited, a.Name)
		}
		if !result.Outcome.IsTrouble() && len(f.Problems) > 0 && f.Ran {
			result.Name, result.Application = a.Name, cmp.Or(a.Stack, a.Name)
			result.Outcome, result.Text = document.MayNotRun, "may not run: "+strings.Join(f.Problems, "; ")+"."
		}
		if result.Outcome != "" && (f.Ran || result.Outcome.IsTrouble()) {
			list = append(list, result.Forecast)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(problems)) {
		names := problems[text]
		p.AddHazard(diag.ServiceWontRun, 0, "", "%s %s may not run: %s", words.Plural(len(names), "Service", "Services"),
			words.Few(names, 8), text)
	}
	p.Plan.Applications = forecast.SortWorstOutcomeFirst(list)
	return awaited, faults
}

// servicesWithLongRestartDelay returns the services whose running task is replaced only after a long restart delay, for
// document.ServiceWait.SlowToRestart. The plan must already have its forecast.
func (p *Planner) servicesWithLongRestartDelay(r Restore) (names []string) {
	for _, f := range p.Plan.Applications {
		a := state.FindApplication(r.Target.Services, f.Name)
		if !f.Container && a != nil && slices.ContainsFunc(a.Tasks, state.PlannedTask.IsSlowToReplace) {
			names = append(names, f.Name)
		}
	}
	return names
}

// waitsForInactiveNode reports whether service a can't start until a drained or paused node becomes active, because that
// node has its data or no active node fits its constraints.
func (r Restore) waitsForInactiveNode(a *state.Application, result forecast.Result) bool {
	return slices.ContainsFunc(r.Target.eligibleInactiveNodes(a), func(n TargetNode) bool {
		dataNode := result.NodeWithAllData
		hasData := result.Outcome == document.Waits && dataNode != nil && dataNode.Declared == n.Declared
		return hasData || len(r.Target.EligibleNodes(a)) == 0
	})
}

// swarmAfterRecovery returns a model of the swarm as it will be at the end of the recovery.
func (p *Planner) swarmAfterRecovery(r Restore) *forecast.World {
	swarm := forecast.Recovery{
		Services:            r.Target.Services,
		AdaptedConstraints:  r.Target.adaptedConstraints,
		Steps:               p.Plan.Steps,
		DataNodeConstraints: p.Plan.Recovery.Ties,
		FormerNodes:         lists.Map(r.Target.FormerNodes, func(f cluster.FormerNode) state.BackupNode { return f.BackupNode }),
		NeedsNoRestore:      func(m state.DataMount) bool { return p.mountNeedsNoRestore(r, m) },
	}
	for _, n := range slices.Concat(r.Target.ActiveNodes, r.Target.InactiveNodes) {
		if n.Declared != nil || !r.raftLogListsAsManager(n.ID) {
			swarm.Nodes = append(swarm.Nodes, forecast.Node{
				SwarmNode:        n.SwarmNode,
				Declared:         n.Declared,
				HasUnknownLabels: !n.LabelsKnown,
			})
		} else {
			swarm.FormerNodes = append(swarm.FormerNodes, state.BackupNode{NodeID: n.ID, Hostname: n.Hostname})
		}
	}
	return forecast.NewRecoveredWorld(p.Cluster, swarm)
}

// raftLogListsAsManager reports whether the Raft log of the manager that creates the new cluster lists the node as a manager.
func (r Restore) raftLogListsAsManager(nodeID string) bool {
	log := r.Manager.Host.SwarmDir.Raft
	return log != nil && slices.Contains(log.ManagerNodes, nodeID)
}

func (r Restore) isLostManager(n *forecast.Node) bool {
	return n.WasLostBeforeChanges() && r.raftLogListsAsManager(n.ID)
}

// constraintsAfterForcedCluster returns placement constraints for the services that could start without their data once
// a surviving manager forces a new cluster. Each constraint names the node with the data. Restored services are left
// out, because the restore constrains them itself.
func constraintsAfterForcedCluster(r Restore, results []forecast.Result) (list []document.Tie) {
	for _, o := range results {
		isParted := o.Outcome == document.WithoutData && o.Service.Mode == state.ModeReplicated && !o.Service.NoPlacement
		switch {
		case !isParted || o.IsAnyDataRestored() || slices.Contains(r.serviceNamesToStop(), o.Name):
		case o.NodeWithAllData != nil:
			list = append(list, document.Tie{Service: o.Name, Home: o.NodeWithAllData.ConstraintValue()})
		case len(o.HomeNodes) == 1 && !o.IsDataUnrecoverable():
			list = append(list, document.Tie{Service: o.Name, Home: o.HomeNodes[0].ConstraintValue()})
		}
	}
	return list
}

// lostManagerDataRemedy returns the remedy that gives a service the data of a lost manager back, or "" if there is none.
func (p *Planner) lostManagerDataRemedy(world *forecast.World, r forecast.Result) string {
	switch home := r.HomeNodes[0]; {
	case world.Successor(home) == nil && home.Declared != nil:
		return state.ReplaceLostHostAdvice(home.Declared.Declared.Name)
	case world.Successor(home) == nil:
		return fmt.Sprintf("If %s is gone for good, "+
			"add replaces = [%[1]q] to the block of its replacement, and then: requeen apply", home.Name)
	case r.NewestBackupID != "":
		return "To restore the data: " + p.OfferLostData(cmdline.PlanRestore(r.NewestBackupID, r.SourceIDsInBackup...))
	}
	return ""
}

// serviceForecast converts result to the document.ServiceForecast that recovery plans contain, and adds where the
// service's image comes from.
func (p *Planner) serviceForecast(r Restore, a *state.Application, result forecast.Result) document.ServiceForecast {
	f := document.ServiceForecast{Name: a.Name, Ran: r.wasRunningOrWaitingAtBackup(a), Finished: a.StaysFinished()}
	takers := lists.Filter(r.Target.EligibleNodes(a), func(n TargetNode) bool {
		return result.Service == nil || n.Declared == nil || slices.Contains(result.After, n.Declared.Declared.Name)
	})
	for _, n := range takers {
		if n.Declared != nil {
			f.Nodes = append(f.Nodes, n.Declared.Declared.Name)
		}
	}
	for _, d := range r.Sources {
		isFed := d.IsDump() && d.Destination.Dump.Service == a.Name
		isNodeUnknown := len(a.Tasks) == 0 || d.BackupRecord.NodeID == ""
		if isFed || ServiceUsedCopyAtBackup(a, &d.Destination, d.BackupRecord) ||
			ServiceMountsSource(a, &d.Destination) && isNodeUnknown {
			f.Data = append(f.Data, d.BackupRecord.ID())
		}
	}
	if result.Outcome.IsTrouble() {
		f.Problems = append(f.Problems, "it "+words.Clause(result.Text))
	}
	for _, m := range a.Mounts {
		isRestored := slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
			return d.Destination.Path != "" && state.IsPathWithin(m.Source, d.Destination.Path)
		})
		isNeeded := m.Type == state.MountBind && m.ReadOnly && applications.MayHoldApplicationData(m.Source, "")
		if isNeeded && areAllHostsWithoutSwarmState(takers) && !isRestored && !p.mountNeedsNoRestore(r, m) {
			f.Problems = append(f.Problems, m.Source+" is not restored, and must exist on the service's host")
		}
	}
	for _, n := range lists.Filter(takers, func(n TargetNode) bool { return n.Declared != nil }) {
		for _, lacking := range newhost.LackingSystemPaths(&n.Declared.Host, a.Mounts) {
			f.Problems = append(f.Problems, "it mounts "+lacking+", which "+n.Declared.Declared.Name+" lacks")
		}
	}
	if r.From != nil {
		p.setImageOriginInForecast(&f, a, r, takers)
	}
	if f.Finished {
		f.Problems = nil
	}
	return f
}

// mountNeedsNoRestore reports whether mount m needs no restore: a new host already has its source, the recovery
// recreates it empty, or it was deliberately left out of the backup.
func (p *Planner) mountNeedsNoRestore(r Restore, m state.DataMount) bool {
	isRestored := slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
		return ServiceMountsSource(&state.Application{Mounts: []state.DataMount{m}}, &d.Destination)
	})
	if r.From == nil || isRestored {
		return false
	}
	isThere := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return n.Fresh() && hostHasMountSource(n.Host.Storage, m)
	})
	isDismissed := m.Directory() == "" && p.wasVolumeExcluded(r.From.Backup, m.Source)
	if p.isRecreatedEmpty(r, m.Directory()) {
		return true
	}
	return p.Plan.Recovery.Rung == document.RungRestore && (isThere || isDismissed)
}

// wasRunningOrWaitingAtBackup reports whether service a was running at the time of the backup, or was only waiting for something
// that the restore provides.
func (r Restore) wasRunningOrWaitingAtBackup(a *state.Application) bool {
	if a.Finished {
		return false
	}
	return a.Ran() || a.StoppedServer || hasDataHomeConstraint(a) || r.wasWaitingForUnavailableNode(a)
}

// hasDataHomeConstraint reports whether service a carries requeen's temporary constraint to the node with its data.
// Such a service is meant to run, even if the backup caught it without a task, as happens right after a quiesce.
func hasDataHomeConstraint(a *state.Application) bool {
	return !a.IsJob() && state.HomeIn(a.Constraints) != ""
}

// areAllHostsWithoutSwarmState reports whether nodes is not empty, and all its nodes are declared hosts without any swarm state.
func areAllHostsWithoutSwarmState(nodes []TargetNode) bool {
	return len(nodes) > 0 &&
		!slices.ContainsFunc(nodes, func(n TargetNode) bool { return n.Declared == nil || !n.Declared.Fresh() })
}

// wasVolumeExcluded reports whether backup b covers all applications but does not list the volume, which means that
// somebody excluded it.
func (p *Planner) wasVolumeExcluded(b *state.Backup, volume string) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Found }) &&
		!slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
			return state.MountSourceMatches(volume, state.UnescapeSourceNameWithoutNode(d.Name))
		})
}

// hostHasMountSource reports whether a host was observed to have the volume or path that mount m refers to. storage may be
// nil.
func hostHasMountSource(storage *state.Storage, m state.DataMount) bool {
	if storage == nil {
		return false
	}
	if m.Type == state.MountVolume {
		return slices.ContainsFunc(storage.Volumes, func(v state.LocalVolume) bool {
			return state.MountSourceMatches(m.Source, v.Name)
		})
	}
	at := storage.Path(m.Source)
	return at != nil && at.Kind != state.PathMissing
}

// setImageOriginInForecast sets f.Image to where the image of service a comes from, and adds a problem to f if the image may be
// unavailable.
func (p *Planner) setImageOriginInForecast(f *document.ServiceForecast, a *state.Application, r Restore, takers []TargetNode) {
	isItsImage := func(d state.BackupData) bool { return d.Image != nil && d.Image.Reference == a.Image }
	if at := slices.IndexFunc(r.Images, func(l ImageLoad) bool { return isItsImage(l.Source) }); at >= 0 {
		f.Image = document.ImageFromBackup
		fits := func(n TargetNode) bool {
			return n.Declared == nil ||
				slices.ContainsFunc(r.Images, func(l ImageLoad) bool {
					return isItsImage(l.Source) && mayMatchNodePlatform(l.Source.Image, n.Declared)
				})
		}
		if len(takers) > 0 && !slices.ContainsFunc(takers, fits) {
			f.Problems = append(f.Problems, "its image is built for "+r.Images[at].Source.Image.Platform)
		}
		return
	}
	image := p.Plan.ImageOf(a.Name)
	hasServiceImage := func(n TargetNode) bool {
		return n.Declared != nil &&
			hasImageUnderAllReferences(n.Declared, &state.BackupImage{Reference: cmp.Or(image.Pin, a.Image)}, nil, false)
	}
	if slices.ContainsFunc(takers, hasServiceImage) {
		f.Image = document.ImageOnNodes
		return
	}
	f.Image = document.ImageFromRegistry
	tag, _ := state.SplitImage(a.Image)
	wasLocal := slices.ContainsFunc(r.From.Backup.Data, isItsImage) || strings.HasPrefix(tag, "localhost/")
	needsRegistry := len(image.Questions) > 0 &&
		!p.Images.allTasksOnUnchangedMatchingHosts(a, func(*cluster.Node) bool { return true })
	mayBeOnNodes := !areAllHostsWithoutSwarmState(takers) && image.Pull == "" && !needsRegistry
	switch {
	case image.Gone && !wasLocal:
		f.Problems = append(f.Problems, describeUnavailableImage(image))
	case mayBeOnNodes, p.Cluster.Observed.Registries[cmp.Or(image.Pin, a.Image)].Has == state.Present:
	case wasLocal:
		f.Problems = append(f.Problems, "its image "+tag+" is not restored, and no registry is known to have it")
	default:
		f.Problems = append(f.Problems,
			"its image is not in the backup, and no registry has confirmed that it has the image")
	}
}
