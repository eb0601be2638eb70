package forecast

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// capacityUsingTask is a task that uses node capacity, such as reserved resources or host ports, which other tasks may need.
type capacityUsingTask struct {
	service *service
	task    *task
}

// schedulingRequirements returns the requirements that the scheduler's filters check for a new task of the service.
func (s *service) schedulingRequirements() *placement.Task {
	if s.cachedRequirements == nil {
		s.cachedRequirements = placement.NewTask(s.Application)
	}
	return s.cachedRequirements
}

// schedulerFilterProperties returns the properties of the node that the scheduler's filters check.
func (n *Node) schedulerFilterProperties() *placement.Node {
	if n.cachedFilterProperties == nil {
		n.cachedFilterProperties = placement.NewNode(n.Description)
	}
	return n.cachedFilterProperties
}

// usesNodeCapacity reports whether the service's tasks can use up a node's capacity, and so keep other tasks from that
// node.
func (s *service) usesNodeCapacity() bool {
	return s.Reserves || len(s.HostPorts) > 0 || s.MaxPerNode > 0 || s.Update != ""
}

// registerCapacityUsers registers a service whose tasks use node capacity, and adds each of its running tasks to that
// task's node.
func (w *World) registerCapacityUsers(s *service) {
	if !s.usesNodeCapacity() {
		return
	}
	w.servicesUsingCapacity = append(w.servicesUsingCapacity, s)
	for _, t := range s.allTasks() {
		if t.originalNode != nil {
			t.originalNode.capacityUsers = append(t.originalNode.capacityUsers, capacityUsingTask{s, t})
		}
	}
}

// enforceReservations simulates how Swarm enforces resource reservations after a node has changed. Swarm also counts
// tasks that use no resources because they are pending for the node or have completed. If the total exceeds the node's
// resources, it ends tasks at random until the rest fit.
func (w *World) enforceReservations(n *Node) {
	isActive := n.Availability == "" || n.Availability == schema.AvailabilityActive
	if !isActive || n.isOutOfSwarm || n.Description == nil {
		return
	}
	counted := lists.Filter(n.capacityUsers, func(h capacityUsingTask) bool { return !h.task.needsScheduling })
	isMiscounted := slices.ContainsFunc(counted, func(h capacityUsingTask) bool { return h.task.isCompletedJobTask })
	reservesPerNode := func(s *service) bool { return s.Reserves && s.Mode != state.ModeReplicated }
	for _, s := range lists.Filter(w.servicesUsingCapacity, reservesPerNode) {
		t := s.taskOn(n)
		if t != nil && t.needsScheduling && t.originalNode == nil && !t.getsNoReplacement && !t.isOnNewlyEligibleNode {
			counted, isMiscounted = append(counted, capacityUsingTask{s, t}), true
		}
	}
	free := n.Description.Resources
	for _, h := range counted {
		free = free.Plus(h.task.originalReservations, -1)
	}
	isNegative := func(count int64) bool { return count < 0 }
	isOverbooked := min(free.NanoCPUs, free.MemoryBytes) < 0 ||
		slices.ContainsFunc(slices.Collect(maps.Values(free.Generic)), isNegative)
	if !isMiscounted || !isOverbooked {
		return
	}
	mayBeEnded := func(h capacityUsingTask) bool {
		return !h.task.originalReservations.IsZero() && (!h.task.needsScheduling || h.service.IsJob())
	}
	for _, h := range lists.Filter(counted, mayBeEnded) {
		h.service.endTaskUnderRestartPolicy(h.task, h.task.limit.IsReached() || h.task.isCompletedJobTask, false)
	}
}

// releaseCapacity marks a task as needing a node, and releases the capacity that it used on its original node.
func (s *service) releaseCapacity(t *task) {
	if !t.needsScheduling && t.originalNode != nil && s.usesNodeCapacity() {
		s.world.nodesWithFreedCapacity = lists.AppendIfAbsent(s.world.nodesWithFreedCapacity, t.originalNode)
	}
	t.needsScheduling = true
}

// scheduleOnFreedCapacity offers the nodes on which capacity was released to the tasks that had been rejected for lack
// of capacity.
func (w *World) scheduleOnFreedCapacity() {
	for _, s := range w.servicesUsingCapacity {
		for _, t := range s.allTasks() {
			for _, n := range w.nodesWithFreedCapacity {
				if t.mayLackCapacity {
					s.addCandidateNode(t, n)
				}
			}
		}
	}
	w.nodesWithFreedCapacity = nil
}

// loadFor returns how much of a node's capacity the task makes unavailable to the tasks of service s.
func (h capacityUsingTask) loadFor(s *service) placement.Load {
	load := placement.Load{Reserved: h.service.Demands.Reserved, HostPorts: h.service.HostPorts}
	if !h.task.needsScheduling {
		load.Reserved = h.task.originalReservations
	}
	if h.service == s {
		load.Replicas = 1
	}
	return load
}

// certainLoadOn returns the capacity of node n that is used by the tasks which are certain to stay on it.
func (s *service) certainLoadOn(n *Node) (load placement.Load) {
	for _, h := range n.capacityUsers {
		if !h.task.needsScheduling && !h.task.isCompletedJobTask {
			load = load.Plus(h.loadFor(s))
		}
	}
	return load
}

// rejectingFilter returns the scheduler filter that is certain to reject node n for a task of the service, or nil if
// none is.
func (s *service) rejectingFilter(n *Node) placement.RejectingFilter {
	if r := s.schedulingRequirements().CheckPlatformAndPlugins(n.schedulerFilterProperties()); r != nil ||
		!s.schedulingRequirements().CompetesForCapacity() {
		return r
	}
	return s.schedulingRequirements().CheckCapacity(n.schedulerFilterProperties(), s.certainLoadOn(n))
}

// maxTasksThatFit returns how many of the given tasks fit on their candidate nodes if the scheduler places them before
// all other rescheduled tasks.
func (s *service) maxTasksThatFit(tasks []*task) (count int) {
	if !s.schedulingRequirements().CompetesForCapacity() {
		return len(tasks)
	}
	for _, n := range candidateNodesOf(tasks) {
		load := s.certainLoadOn(n)
		for ; count < len(tasks) &&
			s.schedulingRequirements().CheckCapacity(n.schedulerFilterProperties(), load) == nil; count++ {
			load = load.Plus(capacityUsingTask{s, tasks[0]}.loadFor(s))
		}
	}
	return count
}

// minTasksThatFit returns how many of the given tasks fit on the nodes, in whatever order the scheduler places the
// rescheduled tasks. A task is certain to fit if there are too few competing tasks to fill all of the nodes.
func (s *service) minTasksThatFit(tasks []*task, nodes []*Node) (count int) {
	if len(nodes) == 0 {
		return 0
	}
	if !s.schedulingRequirements().CompetesForCapacity() {
		return len(tasks)
	}
	rivals := s.competingTasks(nodes)
	for _, t := range tasks {
		needed := 0
		for _, n := range nodes {
			if needed += s.minCompetingTasksToFillNode(n, rivals); needed > len(rivals) {
				break
			}
		}
		if needed <= len(rivals) {
			break
		}
		count++
		rivals = append(rivals, capacityUsingTask{s, t})
	}
	return count
}

// competingTasks returns the rescheduled tasks of other services that may use capacity which this service needs on the
// given nodes.
func (s *service) competingTasks(nodes []*Node) (list []capacityUsingTask) {
	measures := s.schedulingRequirements().ResourceUsageFuncs()
	for _, o := range s.world.servicesUsingCapacity {
		for _, t := range o.allTasks() {
			if o == s || !t.needsScheduling || !slices.ContainsFunc(nodes, func(n *Node) bool { return t.candidateNodes[n] }) {
				continue
			}
			load := capacityUsingTask{o, t}.loadFor(s)
			if slices.ContainsFunc(measures, func(measure func(placement.Load) int64) bool {
				return measure(load) > 0 && measure(capacityUsingTask{s, t}.loadFor(s)) > 0
			}) {
				list = append(list, capacityUsingTask{o, t})
			}
		}
	}
	return list
}

// minCompetingTasksToFillNode returns the smallest number of competing tasks that can leave node n without capacity for the
// service. It returns len(rivals)+1 if all of them together can't.
func (s *service) minCompetingTasksToFillNode(n *Node, rivals []capacityUsingTask) int {
	onNode := lists.Filter(rivals, func(h capacityUsingTask) bool { return h.task.candidateNodes[n] })
	loads := lists.Map(onNode, func(h capacityUsingTask) placement.Load { return h.loadFor(s) })
	fewest, sure := len(rivals)+1, s.certainLoadOn(n)
	for _, measure := range s.schedulingRequirements().ResourceUsageFuncs() {
		slices.SortStableFunc(loads, func(a, b placement.Load) int { return cmp.Compare(measure(b), measure(a)) })
		load := sure
		for i := range min(len(loads), fewest) {
			if load = load.Plus(loads[i]); s.schedulingRequirements().CheckCapacity(n.schedulerFilterProperties(), load) != nil {
				fewest = i + 1
				break
			}
		}
	}
	return fewest
}

// candidateNodesOf returns the nodes that may be running any of the tasks, sorted by name.
func candidateNodesOf(tasks []*task) []*Node {
	all := map[*Node]bool{}
	for _, t := range tasks {
		for n := range t.candidateNodes {
			all[n] = true
		}
	}
	return sortedNodes(all)
}
