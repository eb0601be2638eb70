package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

const activateVolumeNodesRemedy = "Make the nodes with its volumes active, and then: requeen status"

// excludeOtherNodesRemedy returns the remedy for misplaced replicas that mount a volume of the same name on several
// nodes. The remedy excludes all other nodes. The swarm then replaces only the tasks on those, and prefers the data
// nodes that have no task.
func (j *judge) excludeOtherNodesRemedy(a *state.Application, homes []*state.SwarmNode, volumes []state.NodeVolume) string {
	obstacles, candidates := j.constraintsExcludingHomes(a, homes)
	var exclusions []string
	for _, n := range candidates {
		if !j.hasVolume(n, volumes) {
			exclusions = append(exclusions, strings.Replace(j.st.Tie(n), "==", "!=", 1))
		}
	}
	return "To keep its replicas on the nodes with its data, which leaves the newer writes where they are, on a manager: " +
		"docker service update" + sentBackLabelFlagIfNeeded(j.st, a) + constraintUpdateArguments(a, obstacles, exclusions...)
}

// moveOneReplicaRemedy returns the remedy that moves one misplaced replica to the node with its own volume. The swarm
// has no constraint for a single task, so the replica is restarted while the other nodes are paused. A paused node
// keeps its running tasks.
func (j *judge) moveOneReplicaRemedy(a *state.Application, homes []*state.SwarmNode, volumes []state.NodeVolume) string {
	task, home := j.firstMisplacedTask(a, homes, volumes)
	if home == nil {
		return activateVolumeNodesRemedy
	}
	obstacles, candidates := j.constraintsExcludingHomes(a, homes)
	var before, after string
	if len(obstacles) > 0 {
		before = "$ docker service update --detach" + constraintUpdateArguments(a, obstacles) + "\n"
	}
	for _, n := range candidates {
		if n.ID != home.ID && n.TakesTasks() {
			before += "$ docker node update --availability pause " + j.st.NodeArgument(n) + "\n"
			after += "$ docker node update --availability active " + j.st.NodeArgument(n) + "\n"
		}
	}
	text := fmt.Sprintf("Restart only replica %d on %s, which leaves its newer writes where they are. ", task.Slot, home.Hostname)
	if before != "" {
		text += "First make that node the swarm's only choice, on a manager:\n" + before
	}
	text += fmt.Sprintf("On %s:\n$ docker stop %s.%d.%s\n", j.nodes[task.NodeID].Hostname, a.Name, task.Slot, task.ID)
	if after != "" {
		text += "Once the replica has started again, on a manager:\n" + after
	}
	return text + "To see what is left to do: requeen status"
}

// firstMisplacedTask returns the first task that is not on the node with its volume, and that node. homes must be in
// slot order. The returned node is nil if there is no such task.
func (j *judge) firstMisplacedTask(
	a *state.Application, homes []*state.SwarmNode, volumes []state.NodeVolume,
) (state.PlannedTask, *state.SwarmNode) {
	hasVolumePerSlot := slices.ContainsFunc(a.Mounts, state.DataMount.IsPerSlot)
	isVacant := func(home *state.SwarmNode) bool {
		return !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.NodeID == home.ID })
	}
	for _, task := range a.Tasks {
		slotHasHome := hasVolumePerSlot && task.Slot >= 1 && task.Slot <= len(homes)
		switch n := j.nodes[task.NodeID]; {
		case n == nil:
		case slotHasHome && homes[task.Slot-1].ID != n.ID:
			return task, homes[task.Slot-1]
		case !hasVolumePerSlot && !j.hasVolume(n, volumes):
			return task, lists.Find(homes, isVacant)
		}
	}
	return state.PlannedTask{}, nil
}

// constraintsExcludingHomes returns the constraints that keep a service off the nodes in homes, and all nodes that would fit
// the service without those constraints.
func (j *judge) constraintsExcludingHomes(
	a *state.Application, homes []*state.SwarmNode,
) (obstacles []string, candidates []*state.SwarmNode) {
	for _, home := range homes {
		obstacles = lists.AppendIfAbsent(obstacles,
			placement.UnsatisfiedConstraints(home, state.OwnConstraints(a.Constraints))...)
	}
	freed := *a
	freed.Constraints = lists.Filter(a.Constraints, func(c string) bool { return !slices.Contains(obstacles, c) })
	return obstacles, j.nodesMatchingConstraints(&freed)
}

func (j *judge) hasVolume(n *state.SwarmNode, volumes []state.NodeVolume) bool {
	return slices.ContainsFunc(volumes, func(v state.NodeVolume) bool { return v.Node == j.nodeName(n) })
}
