package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// ServiceDefinitionLookup looks up the definition of the named service in a backup. It returns nil if the definition is
// not known.
type ServiceDefinitionLookup func(backup, name string) *state.Application

// ForecastsAfterHealthCheck returns the plan's forecasts, extended by the problems that the health check at the end of
// a recovery or restore will find. It builds the swarm that the steps lead to, and runs that check on it. This reveals
// problems that Results can't, such as a restored service that fits no node, or two conflicting copies of its data.
func (w *World) ForecastsAfterHealthCheck(p *document.Plan, definitionIn ServiceDefinitionLookup) []document.Forecast {
	list, homes := slices.Clone(p.Applications), w.recordedHomes(p)
	for i, f := range list {
		isHome := func(node string) bool { return hasHomeOn(homes, f.Name, node) }
		if f.Outcome == document.WithoutData && w.isRecovery() && slices.ContainsFunc(f.After, isHome) {
			// The forecast of a recovery is based on the backup, but the state record may be newer.
			list[i].MayKeepData = true
		}
	}
	for _, s := range p.Services { // The forecasts of a recovery omit the services that it leaves untouched.
		isListed := slices.ContainsFunc(list, func(f document.Forecast) bool { return f.Name == s.Name })
		if s.Ran && !isListed && w.serviceByName(s.Name) != nil {
			list = append(list, document.Forecast{
				Name:        s.Name,
				Application: w.serviceByName(s.Name).applicationName(),
				Text:        "is in the recovered swarm.",
			})
		}
	}
	ends := map[string]*serviceStateAfterPlan{}
	for _, f := range list {
		if e := w.stateAfterPlanToCheck(f, p, definitionIn); e != nil {
			ends[f.Name] = e
		}
	}
	if len(ends) > 0 {
		best, worst := w.missingDataAfterPlan(p, ends, homes, true), w.missingDataAfterPlan(p, ends, homes, false)
		for i, f := range list {
			if e := ends[f.Name]; e != nil && !f.Container {
				list[i] = w.withProblemAfterPlan(f, e, best[f.Name], worst[f.Name])
			}
		}
	}
	return SortWorstOutcomeFirst(slices.DeleteFunc(list, func(f document.Forecast) bool { return f.Outcome == "" }))
}

// withProblemAfterPlan returns the forecast, extended by the problem that its service has after the plan, if it has one.
// sure is the data that the service lacks in the best case, and possible is the data that it lacks in the worst case.
func (w *World) withProblemAfterPlan(
	f document.Forecast, e *serviceStateAfterPlan, sure, possible missingData,
) document.Forecast {
	nodes := words.Some(nodeNames(e.candidateNodes))
	switch areUnseen, areLost := w.dependsOnUnavailableNodes(e); {
	case len(e.candidateNodes) == 0:
		f.Outcome, f.After = document.NoNode, nil
		f.Text += " It is down afterwards, because " + e.explainNoNode() + "."
	case areLost:
		f.Outcome, f.After = document.NoNode, nil
		f.Text = "is down afterwards, because it can only run on " + nodes + ", which the swarm has lost."
	case areUnseen:
		f.Outcome, f.Text = document.MayNotRun, "may not run: it needs "+nodes+", which requeen can't reach or recover."
	case len(sure.sourceIDs) > 0:
		f.Outcome, f.Data, f.Text = document.WithoutData, sure.sourceIDs, f.Text+" Afterwards it "+sure.description
	case len(possible.sourceIDs) > 0:
		f.Outcome, f.Data, f.MayKeepData = document.WithoutData, possible.sourceIDs, true
		f.Text += " The health check after the start may find that it " + possible.description
	}
	return f
}

// serviceStateAfterPlan is the predicted state of a service after all steps of a plan.
type serviceStateAfterPlan struct {
	service state.Application
	// candidateNodes lists the nodes that may run the service's tasks.
	candidateNodes []*Node
}

// stateAfterPlanToCheck returns the predicted state of the forecast's service after the plan. It returns nil if the forecast
// already reports a problem, or if there is nothing to check, as for a container or a global service.
func (w *World) stateAfterPlanToCheck(
	f document.Forecast, p *document.Plan, definitionIn ServiceDefinitionLookup,
) *serviceStateAfterPlan {
	s := w.serviceByName(f.Name)
	if s == nil || f.Container || f.Outcome.IsTrouble() || f.Outcome == document.Stops {
		return nil
	}
	e := &serviceStateAfterPlan{service: *s.Application, candidateNodes: s.possibleCurrentNodes()}
	e.service.Constraints = s.userConstraints
	if s.definitionBackupID != "" {
		return w.stateAfterDefinitionRestore(s, p, definitionIn)
	}
	if s.Mode != state.ModeReplicated || len(e.candidateNodes) == 0 {
		return nil
	}
	e.service.Replicas = uint64(len(s.tasks))
	return e
}

// stateAfterDefinitionRestore returns the predicted state of a service whose definition the plan restores from a backup. It
// returns nil if that definition is not known, or is not that of a replicated service which should run.
func (w *World) stateAfterDefinitionRestore(
	s *service, p *document.Plan, definitionIn ServiceDefinitionLookup,
) *serviceStateAfterPlan {
	var e *serviceStateAfterPlan
	var home state.Home
	for _, step := range p.Steps {
		if step.Objects != nil && step.Kind != document.AwaitServices && step.Objects.Kind == "service" {
			o := lists.Find(step.Objects.Objects, func(o document.ObjectBack) bool { return cmp.Or(o.As, o.Name) == s.Name })
			if a := definitionIn(step.Objects.Backup, o.Name); a != nil {
				e = &serviceStateAfterPlan{service: *a}
				home = state.Home(o.Home)
				e.service.Constraints = state.OwnConstraints(a.Constraints)
				if o.Constraints != nil {
					e.service.Constraints = state.OwnConstraints(o.Constraints)
				}
			}
		}
		if step.Adapt != nil && e != nil {
			dropped := lists.Find(step.Adapt.Dropped, func(d document.DroppedConstraints) bool { return d.Service == s.Name })
			e.service.Constraints = lists.Filter(placement.RewriteConstraintsToSuccessors(e.service.Constraints,
				w.nodeReplacements(step.Adapt)),
				func(c string) bool { return !slices.Contains(dropped.Constraints, c) })
		}
	}
	if e == nil || e.service.Mode != state.ModeReplicated || !e.service.IsToRun() {
		return nil
	}
	e.service.Name, e.service.CreatedAt = s.Name, s.CreatedAt
	if s.CreatedAt.IsZero() { // The plan creates the service.
		e.service.CreatedAt = p.PlannedAt
	}
	restored := &service{Application: &e.service, world: w, userConstraints: e.service.Constraints, constrainedToNode: home}
	mayRunOn := func(n *Node) bool { // A paused node keeps a task that the update does not replace.
		return restored.isEligibleNode(n) || slices.Contains(s.possibleCurrentNodes(), n) && restored.satisfiesConstraints(n)
	}
	e.candidateNodes = lists.Filter(w.nodes, mayRunOn)
	return e
}

// dependsOnUnavailableNodes checks whether the service depends on nodes that are unavailable. areUnseen is true if it
// can run only on nodes that are neither declared nor up. areLost is true if, in addition, the swarm is usable, which
// proves that those nodes are lost.
func (w *World) dependsOnUnavailableNodes(e *serviceStateAfterPlan) (areUnseen, areLost bool) {
	isKnown := func(n *Node) bool {
		entry := w.cluster.Membership.SwarmEntryByID(n.ID)
		return n.Declared != nil || entry != nil && !entry.Down()
	}
	s := &service{Application: &e.service, world: w, userConstraints: e.service.Constraints}
	areUnseen = !slices.ContainsFunc(lists.Filter(w.nodes, s.isEligibleNode), isKnown) &&
		!slices.ContainsFunc(e.candidateNodes, isKnown)
	return areUnseen, areUnseen && w.cluster.Quorum.IsSwarmUsable()
}

// explainNoNode returns a clause that explains why no node can run the service.
func (e *serviceStateAfterPlan) explainNoNode() string {
	if len(e.service.Constraints) == 0 {
		return "the node with its data is not active"
	}
	return "no active node has its data and satisfies " + words.List(e.service.Constraints)
}

// missingData describes the data, or the writes to it, that a service lacks on the node where it runs.
type missingData struct {
	// description describes the problem in a sentence that omits the service as its subject.
	description string
	// sourceIDs lists the IDs of the affected sources.
	sourceIDs []string
}

// missingDataAfterPlan returns, by service name, the data that services lack after the plan. If assumeBestCase is true,
// Swarm places each task with its data if it can, and copies that were not measured do not differ. Otherwise it assumes
// the worst case.
func (w *World) missingDataAfterPlan(
	p *document.Plan, ends map[string]*serviceStateAfterPlan, homes []state.DataHome, assumeBestCase bool,
) map[string]missingData {
	swarm := state.Swarm{ID: cmp.Or(p.SwarmID, w.cluster.Membership.Identity.ID, "expected")}
	if observed := w.cluster.Observed.Swarm; observed != nil {
		swarm = *observed
	}
	swarm.Homes, swarm.Nodes, swarm.Owed = homes, nil, &state.Owed{GivenUp: p.GivenUp}
	newIDs := map[string]string{}
	for _, n := range lists.Filter(w.nodes, func(n *Node) bool { return !n.isOutOfSwarm }) {
		swarm.Nodes = append(swarm.Nodes, n.SwarmNode)
		if n.joinsDuringSimulation {
			newIDs[n.Name] = n.ID
		}
	}
	swarm.Applications = lists.Filter(swarm.Applications, func(a state.Application) bool { return ends[a.Name] == nil })
	for _, e := range ends {
		swarm.Applications = append(swarm.Applications, w.withTasksPlaced(e, homes, assumeBestCase))
	}
	slices.SortFunc(swarm.Applications, func(a, b state.Application) int { return cmp.Compare(a.Name, b.Name) })
	var recoveredAt time.Time
	if p.Recovery.MakesCluster() {
		recoveredAt = p.PlannedAt
	}
	after := w.cluster.WithForecastSwarm(&swarm, newIDs, recoveredAt)
	found, strays := HealthExpectations(after).MisplacedByService, map[string]missingData{}
	for name, e := range ends {
		// The observation does not include the data that the plan restores.
		s := &service{Application: &e.service, world: w}
		f, isStray := found[name]
		// A directory is compared with its backup only while a swarm answers.
		isPossible := f.DirectoryFault == "" || w.isRecovery() && !assumeBestCase
		if isStray && isPossible && len(s.ownRestoreSteps()) == 0 {
			strays[name] = missingData{f.Text, f.MissingSourceIDs}
			continue
		}
		if assumeBestCase {
			continue
		}
		if ids := w.serviceByName(name).volumesGoneFromHome(p); len(ids) > 0 {
			strays[name] = missingData{"starts without " + words.Some(ids) + ", which its node no longer has.", ids}
			continue
		}
		if ids := w.serviceByName(name).recreatedVolumes(p); len(ids) > 0 {
			strays[name] = missingData{"lacks the files of " + words.Some(ids) + ", recreated after the backup.", ids}
			continue
		}
		for _, h := range after.Homes.All().OfService(name) {
			if hosts := w.hostsWithUnmeasuredCopies(s, h.ID, homes); len(hosts) > 0 && !h.IsShare() {
				text := fmt.Sprintf("is missing part of %s, because the copy on %s may differ from the backup.", h.ID,
					words.Some(hosts))
				strays[name] = missingData{text, append(strays[name].sourceIDs, h.ID)}
			}
		}
	}
	return strays
}

// volumesGoneFromHome returns the source IDs of the backed-up volumes that a recovered service's node no longer has, and
// that the plan neither restores nor gives up.
func (s *service) volumesGoneFromHome(p *document.Plan) (ids []string) {
	if !s.world.isRecovery() || s.getsDumpLoaded {
		return nil
	}
	for _, d := range lists.Map(s.tasks, s.dataOfTask) {
		for _, at := range d.locations {
			if at.kind != state.DataVolume || at.endsWithContainer || d.homeNode.observedStorage() == nil {
				continue
			}
			id, held := at.sourceID(), s.world.newestBackupOf(at, "")
			isGone := held != nil && !held.Data.Empty() && d.homeNode.Declared.ContentAt(at.source()).IsMissingOrEmpty()
			if isGone && len(restoreStepsFor(s.ownRestoreSteps(), id)) == 0 && !state.AnyPatternMatchesID(p.GivenUp, id) {
				ids = lists.AppendIfAbsent(ids, id)
			}
		}
	}
	return ids
}

// recreatedVolumes returns the source IDs of a recovered service's volumes that are newer than their backup, and that the
// plan neither restores nor gives up. Their files can be compared only once the swarm answers.
func (s *service) recreatedVolumes(p *document.Plan) (ids []string) {
	if !s.world.isRecovery() || s.getsDumpLoaded {
		return nil
	}
	for _, m := range lists.Filter(s.Mounts, func(m state.DataMount) bool { return m.Type == state.MountVolume }) {
		at := dataLocation{kind: state.DataVolume, nameOrPath: m.Source}
		id, held := at.sourceID(), s.world.newestBackupOf(at, "")
		isDispensable := held == nil || held.Data.Empty() || s.world.cluster.Durability.IsDisposable(id)
		if isDispensable || len(restoreStepsFor(s.ownRestoreSteps(), id)) > 0 || state.AnyPatternMatchesID(p.GivenUp, id) {
			continue
		}
		hasRecreatedIt := func(n *Node) bool {
			return n.Declared != nil && n.Declared.CanDetectRecreatedVolume(*held.Data) &&
				n.Declared.HasVolumeCreatedAfter(m.Source, held.Data.TakenAt)
		}
		if slices.ContainsFunc(s.possibleCurrentNodes(), hasRecreatedIt) {
			ids = lists.AppendIfAbsent(ids, id)
		}
	}
	return ids
}

// hasHomeOn reports whether the named node is recorded as holding any of the service's current data.
func hasHomeOn(homes []state.DataHome, service, node string) bool {
	return slices.ContainsFunc(homes, func(h state.DataHome) bool {
		return h.Service == service && slices.ContainsFunc(h.Hosts, func(o state.HomeHost) bool { return o.Name == node })
	})
}

// withTasksPlaced returns the service's definition with a running task for each replica. prefersHome selects whether
// the tasks go to the nodes that hold the service's data or to the other nodes, if there is a choice.
func (w *World) withTasksPlaced(e *serviceStateAfterPlan, homes []state.DataHome, prefersHome bool) state.Application {
	nodes := lists.Filter(e.candidateNodes, func(n *Node) bool { return hasHomeOn(homes, e.service.Name, n.Name) == prefersHome })
	if len(nodes) == 0 {
		nodes = e.candidateNodes
	}
	a := e.service
	a.Tasks, a.EndedTasks, a.Update = nil, nil, ""
	for i := 0; i < int(a.Replicas) && len(nodes) > 0; i++ {
		a.Tasks = append(a.Tasks, state.PlannedTask{Slot: i + 1, NodeID: nodes[i%len(nodes)].ID, Running: true})
	}
	return a
}
