package scaling

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// holdsByNode lists what is to be held on each node.
type holdsByNode = map[string][]ports.PruneProtectionRequest

// HoldWorkloadsOfStepThen calls act once the workloads are held that a step ends without scaling them to 0: by stopping
// Docker, by changing a node, or by updating a service.
func (r *ServiceScaler) HoldWorkloadsOfStepThen(ctx context.Context, base *step.Task, act func(context.Context) error) error {
	t, s := r.ForStep(base), base.Step
	switch {
	case r.IsAbandoning:
		return act(ctx)
	case s.OfRecovery():
		return t.holdForRecoveryThen(ctx, act)
	case s.Kind.Effect() == document.EngineStops:
		return t.holdNodeThen(ctx, ports.PruneProtectionRequest{EachService: true, EachContainer: true}, act)
	case evictsTasks(s):
		return t.holdNodeThen(ctx, ports.PruneProtectionRequest{EachService: true}, act)
	case s.Kind == document.Rebalance:
		return t.HoldUpdatedServicesThen(ctx, []string{s.Service}, act)
	case s.Kind == document.UpdateService && s.Objects != nil:
		names := lists.Map(s.Objects.Objects, func(o document.ObjectBack) string { return o.Name })
		return t.HoldUpdatedServicesThen(ctx, names, act)
	}
	return act(ctx)
}

// evictsTasks reports whether a step takes its node out of the swarm, drains it, or removes a label that tasks need.
func evictsTasks(s document.Step) bool {
	if s.Kind != document.UpdateNode || s.Change == nil {
		return s.Kind == document.Leave
	}
	return s.Change.Availability == state.AvailabilityDrain || s.Risk == document.Interrupts
}

// holdThen calls act once the holders run. The nodes in mustAnswer are known to run something that act ends.
func (t *Task) holdThen(ctx context.Context, holds holdsByNode, mustAnswer []string, act func(context.Context) error) error {
	return t.holdAsRequestedThen(ctx, ports.Stop{RunsOn: mustAnswer, Holds: holds}, act)
}

// holdAsRequestedThen completes a request that has only holds, and calls act once their holders run.
func (t *Task) holdAsRequestedThen(ctx context.Context, s ports.Stop, act func(context.Context) error) error {
	s.Halt = func(ctx context.Context, _ ports.Workloads) error { return act(ctx) }
	for _, h := range t.LatestObservation.Hosts {
		if len(s.Holds[h.Name]) > 0 {
			s.Nodes = append(s.Nodes, h.Name)
		}
		if slices.ContainsFunc(s.Holds[h.Name], func(r ports.PruneProtectionRequest) bool { return r.EachContainer }) {
			t.services.rememberEarlierHolders(ctx, h.Name)
		}
	}
	return t.stop(ctx, s)
}

// holdNodeThen holds the workloads of the step's node. requeen can't reach a node that is not declared.
func (t *Task) holdNodeThen(ctx context.Context, h ports.PruneProtectionRequest, act func(context.Context) error) error {
	host, swarm := t.LatestObservation.Host(t.Step.Node), t.LatestObservation.Swarm
	if host == nil {
		return act(ctx)
	}
	isInUse := host.Engine.Answered == state.Present
	if n := t.SwarmNode(cmp.Or(t.TargetNodeID(), host.NodeID())); n != nil && n.Ready() {
		isInUse = isInUse || len(swarm.ServicesWithVolumesOn(n.ID)) > 0
		for _, a := range swarm.Applications {
			if slices.ContainsFunc(a.Tasks, func(task state.PlannedTask) bool { return task.Running && task.NodeID == n.ID }) {
				t.services.MarkPlaceholdersForRemoval(a.Name)
			}
		}
	}
	if !isInUse {
		return act(ctx)
	}
	var mustAnswer []string
	if !t.Journal.Intended(t.Step.ID) { // An earlier attempt has started the holders, and may have stopped Docker.
		mustAnswer = []string{host.Name}
	}
	return t.holdThen(ctx, holdsByNode{host.Name: {h}}, mustAnswer, act)
}

// HoldUpdatedServicesThen calls act once the services with volumes are held whose tasks it replaces.
func (t *Task) HoldUpdatedServicesThen(ctx context.Context, names []string, act func(context.Context) error) error {
	swarm := t.LatestObservation.Swarm
	names = lists.Filter(names, func(name string) bool {
		return swarm != nil && swarm.Application(name) != nil && swarm.Application(name).HasVolume()
	})
	runsOn, err := t.nodesRunning(names)
	if err != nil {
		return err
	}
	holds := holdsByNode{}
	for _, node := range runsOn {
		holds[node] = lists.Map(names, func(name string) ports.PruneProtectionRequest {
			return ports.PruneProtectionRequest{Service: name}
		})
	}
	if len(runsOn) > 0 {
		t.services.MarkPlaceholdersForRemoval(names...)
	}
	s := ports.Stop{RunsOn: runsOn, Holds: holds}
	if t.Plan.Recovery != nil { // The applications of all nodes wait for the update, and the missing holder has been noted.
		s.BestEffortOn = runsOn
	}
	return t.holdAsRequestedThen(ctx, s, act)
}

// holdForRecoveryThen holds the volumes and images of all tasks on the nodes that answer, because an engine removes its
// task containers when it leaves its swarm, or finds itself in a new one. Where the recovery stops Docker, it also holds
// the standalone containers. A node that has to stop before the new swarm is made needs its holders from the first step on.
// Any other node fails only the step that ends its workloads, and is tried again before the new swarm is made.
func (t *Task) holdForRecoveryThen(ctx context.Context, act func(context.Context) error) error {
	if t.Step.Kind == document.AwaitServices || t.Plan.Recovery == nil || t.Plan.Recovery.Rung == document.RungStart {
		return act(ctx)
	}
	protection, effect := &t.services.protection, t.Step.Kind.Effect()
	makeID := t.nextStepID(func(s document.Step) bool { return s.Kind.Effect() == document.SwarmMade })
	var nodes, unheld []string
	s := ports.Stop{Holds: holdsByNode{}, Unheld: func(node string, cause error) {
		unheld = append(unheld, node)
		if !slices.Contains(protection.unprotectedNodes, node) {
			protection.unprotectedNodes = append(protection.unprotectedNodes, node)
			t.Note(t.Step, "Do not prune %s until this run ends, because its volumes and images are not protected from a prune: %s",
				node, runerr.OneText(cause))
		}
	}}
	for _, node := range t.NodesWithRunningEngine() {
		endsWorkloads := t.Step.Node == node &&
			(effect == document.EngineHeld || effect == document.SwarmMade || effect == document.NodeJoins)
		isDue := !slices.Contains(protection.unprotectedNodes, node) || endsWorkloads || effect == document.SwarmMade
		if !isDue || slices.Contains(protection.protectedNodes, node) {
			continue
		}
		nodes = append(nodes, node)
		s.Holds[node] = []ports.PruneProtectionRequest{
			{RestoreID: t.Step.Recovery, IncludesAllTaskVolumes: true, IncludesContainerImages: true},
		}
		stopID := t.nextStepID(func(s document.Step) bool { return s.Node == node && s.Kind.Effect() == document.EngineHeld })
		if stopID != 0 {
			s.Holds[node] = append(s.Holds[node], ports.PruneProtectionRequest{EachContainer: true})
		}
		if isStoppedForNewSwarm := stopID != 0 && stopID < makeID; !endsWorkloads && !isStoppedForNewSwarm {
			s.BestEffortOn = append(s.BestEffortOn, node)
		}
	}
	return t.holdAsRequestedThen(ctx, s, func(ctx context.Context) error {
		held := lists.Filter(nodes, func(node string) bool { return !slices.Contains(unheld, node) })
		protection.protectedNodes = append(protection.protectedNodes, held...)
		return act(ctx)
	})
}

// nextStepID returns the ID of the first matching step that is not done, or 0.
func (t *Task) nextStepID(matches func(document.Step) bool) int {
	return lists.Find(t.Plan.Steps, func(s document.Step) bool { return matches(s) && !t.Journal.Done(s.ID) }).ID
}

// HoldContainersThen calls act once the volumes of standalone containers on the step's node are held.
func (t *Task) HoldContainersThen(ctx context.Context, h ports.PruneProtectionRequest, act func(context.Context) error) error {
	return t.holdThen(ctx, holdsByNode{t.Step.Node: {h}}, []string{t.Step.Node}, act)
}

// HoldPermanentlyStoppedThen calls act once the volumes are held whose services the step stops permanently.
func (t *Task) HoldPermanentlyStoppedThen(ctx context.Context, act func(context.Context) error) error {
	runsOn, err := t.nodesRunning(t.Step.Adapt.Stopped)
	if err != nil {
		return err
	}
	return t.holdThen(ctx, t.permanentHolds(), runsOn, act)
}

// permanentHolds returns the holds for the services or containers that the step stops permanently.
func (t *Task) permanentHolds() holdsByNode {
	holds := holdsByNode{}
	for _, c := range t.Step.Containers {
		if t.Step.Kind == document.StopContainers && !c.Start {
			holds[t.Step.Node] = append(holds[t.Step.Node],
				ports.PruneProtectionRequest{StoppedContainer: c.Name, ContainerNames: []string{c.Name}})
		}
	}
	if t.Step.Adapt == nil || t.LatestObservation.Swarm == nil {
		return holds
	}
	for _, name := range t.Step.Adapt.Stopped {
		if a := t.LatestObservation.Swarm.Application(name); a != nil {
			mounts := lists.Filter(a.Mounts, func(m state.DataMount) bool { return m.Type == state.MountVolume })
			volumes := lists.Map(mounts, func(m state.DataMount) string { return m.Source })
			for _, node := range t.NodesWithRunningEngine() {
				holds[node] = append(holds[node], ports.PruneProtectionRequest{StoppedService: name, Volumes: volumes})
			}
		}
	}
	return holds
}
