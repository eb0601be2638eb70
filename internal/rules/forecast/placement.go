package forecast

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// service is the simulated state of a Swarm service, including the nodes on which its tasks may run.
type service struct {
	*state.Application
	world *World
	// own lists the placement constraints that the user has set, without the one that requeen adds.
	own []string
	// tie identifies the node to which requeen has constrained the service, or is "" for none.
	tie state.Home
	// tasks lists the tasks of a replicated service or of a job.
	tasks []*task
	// nodeTasks lists the tasks of a global service, one for each node that has or had a task.
	nodeTasks []*task
	// next caches the result of filters.
	next *placement.Task

	// changedAt is the ID of the last plan step that ended or started one of the service's tasks.
	changedAt int
	// isIdle is set if the service has 0 replicas, or has finished.
	isIdle bool
	// isRestarted is set if the simulated changes have ended one of the service's tasks.
	isRestarted bool
	// isFed is set if the plan loads a database dump into the service.
	isFed bool
	// isStopped is set if the plan scales the service to 0 and leaves it so.
	isStopped bool
	// isForced is set if Swarm may not restart the service in time, in which case requeen forces an update.
	isForced bool
	// awaitsForce is set if a forced update of the service still has to be simulated.
	awaitsForce bool
	// isJobDue is set for a global job whose tasks Swarm reconciles with the nodes again.
	isJobDue bool
	// definedBy is the ID of the backup from which the plan restores the service's definition, or "".
	definedBy string
}

// task is the simulated state of one replica of a service, across all the containers that replace each other in it.
type task struct {
	slot int
	// node is the only node that can run a task of a global service or global job. It is nil for other tasks.
	node *Node
	// was is the node that ran the task before the simulated changes, or nil if no node did.
	was *Node
	// last is the node that most recently ran the task, or nil if that is not known.
	last *Node
	// on is the set of nodes that may be running the task at this point of the simulation.
	on map[*Node]bool
	// runningID is the Swarm task ID if the swarm lists the task as running, and "" otherwise.
	runningID string
	// isLoose is set once the scheduler has to find a node for the task. From then on, any node that fits may get it.
	isLoose bool
	// isCrowded is set if the task may have been kept from a node because other tasks used up the node's capacity.
	isCrowded bool
	// isNew is set for a task of a global service whose node became eligible only through the simulated changes.
	isNew bool
	restarts
	// reserved holds the resources that the task's container reserved before the simulated changes.
	reserved state.Resources
	// strays lists the nodes that may have started the task without its data.
	strays []*Node
	// partedAt is the ID of the first plan step that allowed the task to start without its data.
	partedAt int
	// data caches the result of dataOf.
	data *taskData
}

// addService adds a service to the simulation. It skips jobs without tasks, and idle services without data. scale is
// requeen's record of having scaled the service to 0, and may be nil.
func (w *World) addService(a *state.Application, constraints []string, scale *state.ServiceScale) {
	s := &service{Application: a, world: w, own: state.OwnConstraints(constraints), tie: state.HomeIn(constraints)}
	replicas := a.Replicas
	rests := scale != nil && scale.Scale != "" && !scale.ScaledBack
	if rests {
		replicas, _, _ = state.ParseScale(scale.Scale)
	}
	s.isIdle = a.Finished || a.Mode == state.ModeReplicated && replicas == 0 && len(a.Tasks) == 0
	switch {
	case a.IsJob() && len(a.JobTasks) == 0:
		return
	case a.IsJob():
		s.addJobTasks()
	case a.Mode == state.ModeGlobal:
		s.addNodeTasks()
	case s.isIdle && len(s.homes()) == 0:
		return
	case !s.isIdle:
		s.addTasks(int(replicas), rests)
	}
	at, _ := slices.BinarySearchFunc(w.services, a.Name, compareServiceName)
	w.services = slices.Insert(w.services, at, s)
	w.addHolders(s)
}

// newTask returns a simulated task that runs on node n. If n is nil, the task still needs a node.
func (s *service) newTask(p state.PlannedTask, n *Node) *task {
	t := &task{
		slot:      p.Slot,
		was:       n,
		on:        map[*Node]bool{},
		isLoose:   n == nil,
		isCrowded: n == nil,
		reserved:  s.Demands.Reserved,
		restarts:  restarts{limit: p.Restart, isOutdated: p.Outdated, isSlow: p.IsSlowToReplace()},
	}
	if p.Running {
		t.runningID = p.ID
	}
	if p.Outdated {
		t.reserved = *cmp.Or(p.Reserved, &state.Resources{})
	}
	if n != nil {
		t.on[n] = true
	}
	return t
}

// addTasks adds a task for each replica of a replicated service. If rests is true, requeen has temporarily scaled the
// service to 0, and its tasks count as running on the nodes that hold their data.
func (s *service) addTasks(replicas int, rests bool) {
	planned := slices.DeleteFunc(slices.Clone(s.Tasks), s.hasPredecessor)
	if !rests {
		for _, p := range s.EndedTasks[:min(len(s.EndedTasks), max(replicas-len(planned), 0))] {
			t := s.newTask(p, nil)
			t.isGivenUp = true
			if p.NodeID != "" {
				t.last = s.world.former(state.BackupNode{NodeID: p.NodeID})
			}
			s.tasks = append(s.tasks, t)
		}
	}
	for slot := len(planned) + len(s.tasks) + 1; slot <= replicas; slot++ {
		planned = append(planned, state.PlannedTask{Slot: slot})
	}
	for _, p := range planned {
		t := s.newTask(p, nil)
		if id := p.LastNodeID(); id != "" {
			t.last = s.world.former(state.BackupNode{NodeID: id})
		}
		if rests {
			t.last = s.dataOf(t).home
		}
		if runs := t.last != nil && !t.last.isLost && (p.NodeID != "" || rests); runs {
			t.was, t.on[t.last] = t.last, true
			t.isLoose, t.isCrowded = false, false
		}
		// The wait for a service replaces its tasks only if all of them are pending.
		t.isUnsure = p.MayBeForgotten && s.Ran()
		s.tasks = append(s.tasks, t)
	}
}

// hasPredecessor reports whether a start-first update has created task p next to an older task that is still running in
// the same slot.
func (s *service) hasPredecessor(p state.PlannedTask) bool {
	if p.Running && (s.Update == "" || p.Outdated) {
		return false
	}
	return slices.ContainsFunc(s.Tasks, func(o state.PlannedTask) bool {
		isSameReplica := o.Slot == p.Slot && (p.Slot > 0 || o.NodeID == p.NodeID)
		return o.Running && (o.Outdated || !p.Running) && isSameReplica
	})
}

// addNodeTasks adds the observed tasks of a global service, at most one for each node.
func (s *service) addNodeTasks() {
	for i, p := range slices.Concat(s.Tasks, s.EndedTasks) {
		n := s.world.byID[p.NodeID]
		if n == nil || s.taskOn(n) != nil || s.hasPredecessor(p) || n.isLost && i < len(s.Tasks) {
			continue
		}
		t := s.newTask(p, nil)
		t.isGivenUp = i >= len(s.Tasks)
		if !t.isGivenUp && !p.IsPending {
			t = s.newTask(p, n)
		}
		t.node, t.isNew = n, t.was == nil && !s.isWantedOn(n)
		s.nodeTasks = append(s.nodeTasks, t)
	}
}

// addJobTasks adds the observed tasks of a job that are on a known node or are waiting for a node.
func (s *service) addJobTasks() {
	for _, p := range s.JobTasks {
		n := s.world.byID[p.NodeID]
		t := s.newTask(p, nil)
		if n != nil && !p.IsPending {
			t = s.newTask(p, n)
		}
		if n != nil && n.isLost && !p.IsComplete { // Swarm does not replace the task until its node is removed.
			t = s.newTask(p, nil)
			t.last, t.isGivenUp = n, true
		}
		t.isComplete = p.IsComplete
		if s.Mode != "replicated-job" {
			t.node = n
		}
		if p.NodeID == "" || n != nil {
			s.tasks = append(s.tasks, t)
		}
	}
}

// all returns the service's tasks, whether it is replicated, global or a job.
func (s *service) all() []*task {
	if s.Mode == state.ModeGlobal {
		return s.nodeTasks
	}
	return s.tasks
}

// taskOn returns the task of a global service or global job that belongs to node n, or nil if there is none.
func (s *service) taskOn(n *Node) *task {
	return lists.Find(s.all(), func(t *task) bool { return t.node == n })
}

// unfulfilled returns the user's placement constraints that node n is known not to satisfy.
func (s *service) unfulfilled(n *Node) []string {
	return lists.Filter(placement.Unfulfilled(&n.SwarmNode, s.own), func(c string) bool { return !n.isUnjudged(c) })
}

// isUnjudged reports whether a placement constraint can't be evaluated, because it tests a property of the node that is
// not known.
func (n *Node) isUnjudged(constraint string) bool {
	return n.HasUnknownLabels && placement.Parse(constraint).Label() != "" || placement.IsUnjudged(&n.SwarmNode, constraint)
}

// fits reports whether a node satisfies all placement constraints of the service, including the one that requeen has
// added.
func (s *service) fits(n *Node) bool {
	isHome := s.tie.Is(&n.SwarmNode) || n.isNew && s.tie == state.HomeOfBlock(n.Name)
	return (s.tie == "" || isHome) && len(s.unfulfilled(n)) == 0
}

// isWantedOn reports whether a node accepts tasks and satisfies the service's constraints. Only such a node is checked
// by the scheduler's other filters, or gets a task of a global service.
func (s *service) isWantedOn(n *Node) bool { return n.TakesTasks() && s.fits(n) }

// mayStay reports whether a task keeps running on a node after that node has changed. Swarm enforces constraints only
// on active nodes, and does not evict the tasks of a job from a drained node.
func (s *service) mayStay(t *task, n *Node) bool {
	isEvicted := n.isGone || n.Down() || n.Drained() && !s.IsJob()
	return (!isEvicted || t.isComplete) && (!n.TakesTasks() || s.fits(n))
}

// mayStart reports whether Swarm may schedule the task on node n.
func (s *service) mayStart(t *task, n *Node) bool {
	return (t.node == nil || t.node == n) && s.isWantedOn(n) && s.refusal(n) == nil
}

// answer updates the service's tasks after node n has changed. It ends the tasks that the node can't keep, and makes
// the node a candidate for the tasks that need one.
func (s *service) answer(n *Node) {
	if s.Mode == state.ModeGlobal && s.taskOn(n) == nil && s.isWantedOn(n) {
		t := s.newTask(state.PlannedTask{}, nil)
		t.node, t.isNew, s.changedAt = n, true, s.world.step
		s.nodeTasks = append(s.nodeTasks, t)
	}
	if s.isJobDue {
		s.reconcileJob(n)
	}
	for _, t := range s.all() {
		isOrphaned := s.IsJob() && n.isGone && len(t.on) == 0 && (t.node == n || t.isGivenUp && t.last == n)
		// This also applies to a task that is still pending.
		isRejected := s.IsJob() && t.node == n && !t.isGivenUp && n.TakesTasks() && !s.fits(n)
		switch {
		case t.on[n] && !s.mayStay(t, n), isOrphaned, isRejected:
			s.evict(t, n)
		case s.Mode == state.ModeGlobal && t.node == n && t.isOutdated && s.isWantedOn(n):
			// Swarm replaces the task even if the service's update is paused.
			s.replace(t)
		default:
			s.offer(t, n)
		}
	}
}

// offer makes node n a candidate for a task that needs a node, if n fits. It also records whether n lacks the task's
// data.
func (s *service) offer(t *task, n *Node) {
	isWaiting := t.isLoose && !t.isGivenUp && !t.on[n] && (t.node == nil || t.node == n)
	if !isWaiting || !s.isWantedOn(n) {
		return
	}
	if s.refusal(n) != nil {
		t.isCrowded = true
		return
	}
	t.on[n], s.changedAt = true, s.world.step
	if t.node != nil || len(s.lacking(t, n)) == 0 || slices.Contains(t.strays, n) {
		return
	}
	if t.strays = append(t.strays, n); len(t.strays) == 1 {
		t.partedAt = s.world.step
	}
}

// vacate ends a task on all nodes that may be running it, without scheduling a replacement.
func (s *service) vacate(t *task) {
	s.isRestarted = s.isRestarted || len(t.on) > 0 || t.was != nil
	s.changedAt = s.world.step
	s.loosen(t)
	clear(t.on)
}

// replace ends a task, and makes every node that fits a candidate for its replacement.
func (s *service) replace(t *task) {
	s.vacate(t)
	t.isGivenUp, t.isUnsure, t.isComplete, t.isCrowded = false, false, false, false
	s.place(t)
}

// place makes every node that fits a candidate for the task.
func (s *service) place(t *task) {
	for _, n := range s.world.nodes {
		s.offer(t, n)
	}
}

// retie constrains the service to the given node, or removes requeen's constraint if home is "". It then reschedules
// the affected tasks.
func (s *service) retie(home state.Home) {
	s.tie = home
	for _, t := range s.tasks {
		if len(t.on) == 0 && !t.isGivenUp || s.isMisplaced(t) {
			s.replace(t)
		}
	}
}

// isMisplaced reports whether Swarm replaces a task when the service's constraints change. This includes tasks that
// Swarm had stopped restarting.
func (s *service) isMisplaced(t *task) bool {
	if t.isGivenUp {
		return t.isOutdated || t.last == nil || t.last.isGone || !s.fits(t.last)
	}
	return slices.ContainsFunc(sorted(t.on), func(n *Node) bool { return !s.mayStay(t, n) || !s.fits(n) })
}

// nodes returns the nodes that may be running a task of the service at this point of the simulation.
func (s *service) nodes() []*Node {
	on := map[*Node]bool{}
	for _, t := range s.all() {
		if !t.isComplete {
			maps.Copy(on, t.on)
		}
	}
	return sorted(on)
}

// nodesBefore returns the nodes that ran a task of the service before the simulated changes.
func (s *service) nodesBefore() []*Node {
	was := map[*Node]bool{}
	for _, t := range s.all() {
		if t.was != nil && !t.isComplete {
			was[t.was] = true
		}
	}
	return sorted(was)
}

// sorted returns the nodes of a set, ordered by name and then by ID.
func sorted(set map[*Node]bool) []*Node {
	return slices.SortedFunc(maps.Keys(set), func(a, b *Node) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
}

// replicas returns the tasks that have to be checked for lost data. For a replicated service these are its own tasks.
// For a global service it builds one task for each node that the service has left or lost, and treats the nodes that
// the service has gained as that task's new nodes.
func (s *service) replicas() (list []*task) {
	if s.Mode != state.ModeGlobal {
		return s.tasks
	}
	before, after := s.nodesBefore(), s.nodes()
	gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) })
	left := lists.Filter(s.world.nodes, func(n *Node) bool {
		return !slices.Contains(after, n) && (slices.Contains(before, n) || n.isLost && s.fits(n))
	})
	if len(left) == 0 && len(before) == 0 {
		left = []*Node{nil} // Only a backup can show where the service ran.
	}
	for _, n := range left {
		t := &task{last: n, on: map[*Node]bool{}, partedAt: s.changedAt}
		if slices.Contains(before, n) {
			t.was = n
		}
		heirs := gained
		if home := s.dataOf(t).home; home != nil && !placement.SelectsNodes(s.own) {
			heirs = lists.Filter(gained, func(o *Node) bool { return o.Declared != nil && o.Declared == s.world.Successor(home) })
		}
		for _, heir := range heirs {
			t.on[heir] = true
		}
		if isKept := slices.ContainsFunc(heirs, func(o *Node) bool { return len(s.lacking(t, o)) == 0 }); !isKept {
			t.strays = heirs
		}
		list = append(list, t)
	}
	return list
}

// unjudged returns the placement rules that the simulation can't evaluate for the given nodes. Swarm may keep the
// service from a node because of such a rule, although the node appears to fit.
func (s *service) unjudged(nodes []*Node) (rules []string) {
	rules = lists.Filter(s.own, func(c string) bool {
		return slices.ContainsFunc(nodes, func(n *Node) bool { return n.isUnjudged(c) })
	})
	for _, n := range nodes {
		rules = lists.AppendNew(rules, s.filters().Unjudged(n.filtered())...)
	}
	if s.world.isOlderObservation {
		rules = append(rules, "the platforms, plugins and restart policies, which an older release has not observed")
	}
	return rules
}
