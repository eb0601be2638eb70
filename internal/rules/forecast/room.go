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

// holder is a task that takes room from the tasks of other services.
type holder struct {
	service *service
	task    *task
}

func (s *service) filters() *placement.Task {
	if s.next == nil {
		s.next = placement.TaskOf(s.Application)
	}
	return s.next
}

func (n *Node) filtered() *placement.Node {
	if n.described == nil {
		n.described = placement.NodeOf(n.Description)
	}
	return n.described
}

// takesRoom reports whether the service's tasks can keep others from a node.
func (s *service) takesRoom() bool {
	return s.Reserves || len(s.HostPorts) > 0 || s.MaxPerNode > 0 || s.Update != ""
}

// addHolders lists the running tasks of a service with their nodes.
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

// enforceReservations follows the swarm's check of a changed node. It also counts the tasks that take no room, because they
// are pending for that node or have completed. Then it ends tasks at random until the others fit.
func (w *World) enforceReservations(n *Node) {
	if isActive := n.Availability == "" || n.Availability == schema.AvailabilityActive; !isActive || n.isGone || n.Description == nil {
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
	isOverbooked := min(free.NanoCPUs, free.MemoryBytes) < 0 || slices.ContainsFunc(slices.Collect(maps.Values(free.Generic)), func(count int64) bool { return count < 0 })
	if !isMiscounted || !isOverbooked {
		return
	}
	for _, h := range lists.Filter(counted, func(h holder) bool { return !h.task.reserved.IsZero() && (!h.task.isLoose || h.service.IsJob()) }) {
		h.service.end(h.task, h.task.limit.IsReached() || h.task.isComplete, false)
	}
}

// loosen gives up the room that a task holds.
func (s *service) loosen(t *task) {
	if !t.isLoose && t.was != nil && s.takesRoom() {
		s.world.vacancies = lists.AppendNew(s.world.vacancies, t.was)
	}
	t.isLoose = true
}

// offerVacancies lets the nodes that tasks have left have those that lacked room.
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

// loadFor returns the room that a task takes from those of a service.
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

// sureLoad returns the room that is taken by the tasks which are sure to stay on a node.
func (s *service) sureLoad(n *Node) (load placement.Load) {
	for _, h := range n.holders {
		if !h.task.isLoose && !h.task.isComplete {
			load = load.Plus(h.loadFor(s))
		}
	}
	return load
}

// refusal returns the filter that is sure to keep a task from a node.
func (s *service) refusal(n *Node) placement.Refusal {
	if r := s.filters().Unsuited(n.filtered()); r != nil || !s.filters().Competes() {
		return r
	}
	return s.filters().Crowded(n.filtered(), s.sureLoad(n))
}

// mostPlaced returns how many of some loose tasks have room on their nodes if they come first.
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

// leastPlaced returns how many of some loose tasks have room on some nodes in whatever order the swarm places all that are
// loose. A task is sure of a node if it takes more rivals to fill all nodes than there are.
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
		count, rivals = count+1, append(rivals, holder{s, t})
	}
	return count
}

// rivals returns the loose tasks of other services that may take room which the service needs on some nodes.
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

// rivalsToFill returns the fewest rivals that leave a node no room for the service, and more than there are if all don't.
func (s *service) rivalsToFill(n *Node, rivals []holder) int {
	loads := lists.Map(lists.Filter(rivals, func(h holder) bool { return h.task.on[n] }), func(h holder) placement.Load { return h.loadFor(s) })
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

func nodesOf(tasks []*task) []*Node {
	all := map[*Node]bool{}
	for _, t := range tasks {
		for n := range t.on {
			all[n] = true
		}
	}
	return sorted(all)
}
