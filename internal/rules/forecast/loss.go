package forecast

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// SimulateNodeFailure simulates that the nodes with the given IDs fail at the same time, and returns the results for the affected
// services and containers. If hasQuorum is false, the swarm starts no new tasks.
func (w *World) SimulateNodeFailure(ids []string, hasQuorum bool) (list []Result) {
	w.skipsForcedUpdates = true
	isLostNow := func(n *Node) bool { return slices.Contains(ids, n.ID) }
	for _, n := range w.nodes {
		if isLostNow(n) {
			n.Status = "down"
		} else if !hasQuorum && n.AcceptsNewTasks() {
			n.Availability = schema.AvailabilityPause
		}
	}
	for _, id := range ids {
		w.rescheduleAfterNodeChange(w.nodesByID[id])
		w.simulateEngineRestart(w.nodesByID[id])
	}
	for _, s := range lists.Filter(w.services, func(s *service) bool { return s.hasHadTaskEnded && !s.isAtZeroOrFinished }) {
		r := s.forecastResult()
		r.NodesWithoutData = lists.Filter(r.NodesWithoutData, s.mayHaveBindPathsAndImage)
		switch runs := slices.ContainsFunc(s.simulatedTasks(), func(t state.PlannedTask) bool { return t.Running }); {
		case r.Outcome == document.MayNotRun:
			r.Text = r.describeReplicaCount() + "."
		case !runs, s.IsJob() && r.Outcome == document.Stops, r.Replicas != nil && r.Replicas.Most == 0:
			r.Outcome, r.After, r.Text = document.NoNode, nil, "stops."
		case r.Outcome == document.WithoutData && len(r.NodesWithoutData) > 0:
			r.setStartWithoutDataText()
		case r.Outcome == document.NoNode && r.Replicas != nil:
			r.Outcome, r.Text = document.Stops, r.describeReplicaCount()+"."
		case r.Outcome.IsTrouble(), r.Outcome == document.Stops && len(r.Data) > 0:
			r.Outcome, r.Text = document.Stops, "loses tasks."
		default:
			continue
		}
		r.Remedy = ""
		list = append(list, r)
	}
	for _, s := range lists.Filter(w.services, func(s *service) bool {
		return !s.hasHadTaskEnded && len(s.possibleCurrentNodes()) == 0
	}) {
		r := s.forecastResult()
		isDown := r.Outcome == document.Waits || r.Outcome == document.NoNode
		if isDown && slices.ContainsFunc(r.HomeNodes, isLostNow) {
			r.Outcome, r.Text = document.Waits, "stays down."
			list = append(list, r)
		}
	}
	for _, f := range w.containerForecasts {
		f.Outcome, f.After, f.Text = document.NoNode, nil, "stops."
		list = append(list, Result{Forecast: f})
	}
	return list
}

// setStartWithoutDataText sets Text and OldCopies to show whether the service starts empty or with outdated files on
// the nodes that lack its current data.
func (r *Result) setStartWithoutDataText() {
	hasOldCopy := func(n *Node) bool { return slices.ContainsFunc(r.Data, n.hasFilesIn) }
	r.OldCopies = nodeNames(lists.Filter(r.NodesWithoutData, hasOldCopy))
	how := "empty"
	if len(r.OldCopies) == len(r.NodesWithoutData) {
		how = "on old data"
	} else if len(r.OldCopies) > 0 {
		how = "empty or on old data"
	}
	r.Text = "starts " + how + " on " + formatAlternativeNodes(nodeNames(r.NodesWithoutData)) + "."
}

// SimulatedSwarm returns one possible observation of the swarm after the changes that were simulated so far.
func (w *World) SimulatedSwarm() *state.Swarm {
	swarm := *w.cluster.Observed.Swarm
	swarm.Nodes, swarm.Lock = nil, nil
	for _, n := range lists.Filter(w.nodes, func(n *Node) bool { return !n.isOutOfSwarm }) {
		entry := n.SwarmNode
		entry.ID, entry.Leader = n.idInSimulatedSwarm(), false
		if n.joinsDuringSimulation {
			entry.Addr = n.Declared.Declared.Address
		}
		switch {
		case n.Role != state.RoleManager:
			entry.ManagerAddr, entry.Reachability = "", ""
		case n.Down():
			entry.Reachability = "unreachable"
		case !n.Votes():
			entry.ManagerAddr, entry.Reachability = entry.Addr, "reachable"
		}
		if entry.Reachable() && state.Leader(swarm.Nodes) == nil {
			entry.Leader, swarm.SeenFrom = true, n.Name
		}
		swarm.Nodes = append(swarm.Nodes, entry)
	}
	swarm.Applications = lists.Map(swarm.Applications, func(a state.Application) state.Application {
		s := w.serviceByName(a.Name)
		if s == nil || s.isAtZeroOrFinished || s.IsJob() {
			return a
		}
		if s.hasHadTaskEnded || s.lastChangeStepID > 0 {
			a.Tasks = s.simulatedTasks()
			a.Constraints = s.userConstraints
			if !a.Ran() { // requeen removes its constraint only when the service runs.
				a.Constraints = state.WithHome(s.userConstraints, s.constrainedToNode)
			}
		}
		return a
	})
	return &swarm
}

// idInSimulatedSwarm returns the ID that the node has in a simulated observation. A new node gets a placeholder, which
// differs from the placeholder that a later forecast gives to the node's successor.
func (n *Node) idInSimulatedSwarm() string {
	if n.joinsDuringSimulation {
		return "joined-" + n.Name
	}
	return n.ID
}

// simulatedTasks returns the service's tasks as an observation would list them. It assigns each task to one of the
// nodes that may run it, preferably to one with its data.
func (s *service) simulatedTasks() (list []state.PlannedTask) {
	for _, n := range candidateNodesOf(s.globalTasks) {
		list = append(list, state.PlannedTask{NodeID: n.idInSimulatedSwarm(), Running: true})
	}
	for i, t := range s.tasks {
		able := lists.Filter(sortedNodes(t.candidateNodes), func(n *Node) bool {
			return n == t.originalNode || s.mayHaveBindPathsAndImage(n)
		})
		withData := lists.Filter(able, func(n *Node) bool { return !slices.Contains(t.nodesWithoutData, n) })
		if len(withData) > 0 {
			able = withData
		}
		planned := state.PlannedTask{Slot: t.slot}
		if t.lastNode != nil {
			planned.FormerNodeID = t.lastNode.ID
		}
		if len(able) > 0 {
			planned = state.PlannedTask{Slot: t.slot, NodeID: able[i%len(able)].idInSimulatedSwarm(), Running: true,
				Restart: t.limit}
		}
		list = append(list, planned)
	}
	return list
}

// mayHaveBindPathsAndImage reports whether a node has the service's bind paths, and has or may pull its image.
func (s *service) mayHaveBindPathsAndImage(n *Node) bool {
	return s.missingBindPathOrImage(n) == "" || s.mayPullMissingImage(n)
}
