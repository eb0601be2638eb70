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

// holder is a task that uses node capacity, such as reserved resources or host ports, which other tasks may need.
type holder struct {
	service *service
	task    *task
}

// filters returns the requirements that the scheduler's filters check for a new task of the service.
func (s *service) filters() *placement.Task {
	if s.next == nil {
		s.next = placement.TaskOf(s.Application)
	}
	return s.next
}

// filtered returns the properties of the node that the scheduler's filters check.
func (n *Node) filtered() *placement.Node {
	if n.described == nil {
		n.described = placement.NodeOf(n.Description)
	}
	return n.described
}

// takesRoom reports whether the service's tasks can use up a node's capacity, and so keep other tasks from that node.
func (s *service) takesRoom() bool {
	return s.Reserves || len(s.HostPorts) > 0 || s.MaxPerNode > 0 || s.Update != ""
}

// addHolders registers a service whose tasks use node capacity, and adds each of its running tasks to that task's node.
func (w *World) addHolders(s *service) {
	if !s.takesRoom() {
		return
	}
	w.competitors = append(w.competitors, s)
	for _, t := range s.all() {
		if t.was != nil {
			t.was.holders = append(t.was.holders, holder{s, t})
		}
	}
}

// enforceReservations simulates how Swarm enforces resource reservations after a node has changed. Swarm also counts
// tasks that use no resources because they are pending for the node or have completed. If the total exceeds the node's
// resources, it ends tasks at random until the rest fit.
func (w *World) enforceReservations(n *Node) {
	isActive := n.Availability == "" || n.Availability == schema.AvailabilityActive
	if !isActive || n.isGone || n.Description == nil {
		return
	}
	counted := lists.Filter(n.holders, func(h holder) bool { return !h.task.isLoose })
	isMiscounted := slices.ContainsFunc(counted, func(h holder) bool { return h.task.isComplete })
	for _, s := range lists.Filter(w.competitors, func(s *service) bool { return s.Reserves && s.Mode != state.ModeReplicated }) {
		if t := s.taskOn(n); t != nil && t.isLoose && t.was == nil && !t.isGivenUp && !t.isNew {
			counted, isMiscounted = append(counted, holder{s, t}), true
		}
	}
	free := n.Description.Resources
	for _, h := range counted {
		free = free.Plus(h.task.reserved, -1)
	}
	isNegative := func(count int64) bool { return count < 0 }
	isOverbooked := min(free.NanoCPUs, free.MemoryBytes) < 0 ||
		slices.ContainsFunc(slices.Collect(maps.Values(free.Generic)), isNegative)
	if !isMiscounted || !isOverbooked {
		return
	}
	mayBeEnded := func(h holder) bool { return !h.task.reserved.IsZero() && (!h.task.isLoose || h.service.IsJob()) }
	for _, h := range lists.Filter(counted, mayBeEnded) {
		h.service.end(h.task, h.task.limit.IsReached() || h.task.isComplete, false)
	}
}

// loosen marks a task as needing a node, and releases the capacity that it used on its original node.
func (s *service) loosen(t *task) {
	if !t.isLoose && t.was != nil && s.takesRoom() {
		s.world.vacancies = lists.AppendNew(s.world.vacancies, t.was)
	}
	t.isLoose = true
}

// offerVacancies offers the nodes on which capacity was released to the tasks that had been rejected for lack of
// capacity.
func (w *World) offerVacancies() {
	for _, s := range w.competitors {
		for _, t := range s.all() {
			for _, n := range w.vacancies {
				if t.isCrowded {
					s.offer(t, n)
				}
			}
		}
	}
	w.vacancies = nil
}

// loadFor returns how much of a node's capacity the task makes unavailable to the tasks of service s.
func (h holder) loadFor(s *service) placement.Load {
	load := placement.Load{Reserved: h.service.Demands.Reserved, HostPorts: h.service.HostPorts}
	if !h.task.isLoose {
		load.Reserved = h.task.reserved
	}
	if h.service == s {
		load.Replicas = 1
	}
	return load
}

// sureLoad returns the capacity of node n that is used by the tasks which are certain to stay on it.
func (s *service) sureLoad(n *Node) (load placement.Load) {
	for _, h := range n.holders {
		if !h.task.isLoose && !h.task.isComplete {
			load = load.Plus(h.loadFor(s))
		}
	}
	return load
}

// refusal returns the scheduler filter that is certain to reject node n for a task of the service, or nil if none is.
func (s *service) refusal(n *Node) placement.Refusal {
	if r := s.filters().Unsuited(n.filtered()); r != nil || !s.filters().Competes() {
		return r
	}
	return s.filters().Crowded(n.filtered(), s.sureLoad(n))
}

// mostPlaced returns how many of the given tasks fit on their candidate nodes if the scheduler places them before all
// other rescheduled tasks.
func (s *service) mostPlaced(tasks []*task) (count int) {
	if !s.filters().Competes() {
		return len(tasks)
	}
	for _, n := range nodesOf(tasks) {
		for load := s.sureLoad(n); count < len(tasks) && s.filters().Crowded(n.filtered(), load) == nil; count++ {
			load = load.Plus(holder{s, tasks[0]}.loadFor(s))
		}
	}
	return count
}

// leastPlaced returns how many of the given tasks fit on the nodes, in whatever order the scheduler places the
// rescheduled tasks. A task is certain to fit if there are too few competing tasks to fill all of the nodes.
func (s *service) leastPlaced(tasks []*task, nodes []*Node) (count int) {
	if len(nodes) == 0 {
		return 0
	}
	if !s.filters().Competes() {
		return len(tasks)
	}
	rivals := s.rivals(nodes)
	for _, t := range tasks {
		needed := 0
		for _, n := range nodes {
			if needed += s.rivalsToFill(n, rivals); needed > len(rivals) {
				break
			}
		}
		if needed <= len(rivals) {
			break
		}
		count++
		rivals = append(rivals, holder{s, t})
	}
	return count
}

// rivals returns the rescheduled tasks of other services that may use capacity which this service needs on the given
// nodes.
func (s *service) rivals(nodes []*Node) (list []holder) {
	measures := s.filters().Measures()
	for _, o := range s.world.competitors {
		for _, t := range o.all() {
			if o == s || !t.isLoose || !slices.ContainsFunc(nodes, func(n *Node) bool { return t.on[n] }) {
				continue
			}
			load := holder{o, t}.loadFor(s)
			if slices.ContainsFunc(measures, func(measure func(placement.Load) int64) bool {
				return measure(load) > 0 && measure(holder{s, t}.loadFor(s)) > 0
			}) {
				list = append(list, holder{o, t})
			}
		}
	}
	return list
}

// rivalsToFill returns the smallest number of competing tasks that can leave node n without capacity for the service.
// It returns len(rivals)+1 if all of them together can't.
func (s *service) rivalsToFill(n *Node, rivals []holder) int {
	onNode := lists.Filter(rivals, func(h holder) bool { return h.task.on[n] })
	loads := lists.Map(onNode, func(h holder) placement.Load { return h.loadFor(s) })
	fewest, sure := len(rivals)+1, s.sureLoad(n)
	for _, measure := range s.filters().Measures() {
		slices.SortStableFunc(loads, func(a, b placement.Load) int { return cmp.Compare(measure(b), measure(a)) })
		load := sure
		for i := range min(len(loads), fewest) {
			if load = load.Plus(loads[i]); s.filters().Crowded(n.filtered(), load) != nil {
				fewest = i + 1
				break
			}
		}
	}
	return fewest
}

// nodesOf returns the nodes that may be running any of the tasks, sorted by name.
func nodesOf(tasks []*task) []*Node {
	all := map[*Node]bool{}
	for _, t := range tasks {
		for n := range t.on {
			all[n] = true
		}
	}
	return sorted(all)
}
