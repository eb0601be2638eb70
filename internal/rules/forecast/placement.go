package forecast

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// service is a service with the nodes on which its tasks may run.
type service struct {
	*state.Application
	world *World
	own   []string   // the placement constraints of its owner
	tie   state.Home // the node to which requeen has tied it
	tasks []*task    // of a replicated service, or of a job
	// nodeTasks are those of a global service, one for each node that has or had one.
	nodeTasks []*task
	next      *placement.Task // see filters

	changedAt   int    // the ID of the last step that has ended or started a task
	isIdle      bool   // it has 0 replicas, or has finished
	isRestarted bool   // a task has ended
	isFed       bool   // a dump is restored into it
	isStopped   bool   // it has lost its tasks for good
	isForced    bool   // the swarm may give it up, and requeen then replaces its tasks
	awaitsForce bool   // that is still to be followed
	isJobDue    bool   // it is a global job, and the swarm compares its tasks with the nodes again
	definedBy   string // the backup whose definition it gets
}

// task is one replica of a service, through all the containers that it gets.
type task struct {
	slot int
	node *Node          // the only one for a task of a global service or job
	was  *Node          // runs it before the changes; nil for none
	last *Node          // ran it last, where none runs it now; nil where that is not known
	on   map[*Node]bool // may run it now
	// runningID is the ID of the task that the swarm lists as running, or "".
	runningID string
	// isLoose reports that the swarm has to find a node for it, or had to. Each node that comes to fit may get it.
	isLoose bool
	// isCrowded reports that other tasks have kept it from a node, or may have.
	isCrowded bool
	// isNew reports that the changes have brought the node of a global service's task.
	isNew bool
	restarts
	reserved state.Resources // by the container that runs before the changes
	// strays are the nodes that may have started it without its data, and partedAt is the first step that let one.
	strays   []*Node
	partedAt int
	data     *taskData // see dataOf
}

// addService adds a service, unless it has no data and no change can start or end a task of it. scale may be nil.
func (w *World) addService(a *state.Application, constraints []string, scale *state.ServiceScale) {
	s := &service{Application: a, world: w, own: state.OwnConstraints(constraints), tie: state.HomeIn(constraints)}
	replicas, rests := a.Replicas, scale != nil && scale.Scale != "" && !scale.ScaledBack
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
	at, _ := slices.BinarySearchFunc(w.services, a.Name, func(s *service, name string) int { return cmp.Compare(s.Name, name) })
	w.services = slices.Insert(w.services, at, s)
	w.addHolders(s)
}

// newTask returns a task that runs on a node, or nowhere for nil.
func (s *service) newTask(p state.PlannedTask, n *Node) *task {
	t := &task{slot: p.Slot, was: n, on: map[*Node]bool{}, isLoose: n == nil, isCrowded: n == nil, reserved: s.Demands.Reserved,
		restarts: restarts{limit: p.Restart, isOutdated: p.Outdated, isSlow: p.IsSlowToReplace()}}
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

// addTasks adds the replicas. Those of a service that a run has scaled to 0 count as running where their data are.
func (s *service) addTasks(replicas int, rests bool) {
	planned := slices.DeleteFunc(slices.Clone(s.Tasks), s.hasPredecessor)
	if !rests {
		for _, p := range s.EndedTasks[:min(len(s.EndedTasks), max(replicas-len(planned), 0))] {
			t := s.newTask(p, nil)
			if t.isGivenUp = true; p.NodeID != "" {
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
			t.was, t.on[t.last], t.isLoose, t.isCrowded = t.last, true, false, false
		}
		t.isUnsure = p.MayBeForgotten && s.Ran() // the wait for a service replaces its tasks only if all are pending
		s.tasks = append(s.tasks, t)
	}
}

// hasPredecessor reports whether an update that starts first has made a task beside one that still runs.
func (s *service) hasPredecessor(p state.PlannedTask) bool {
	if p.Running && (s.Update == "" || p.Outdated) {
		return false
	}
	return slices.ContainsFunc(s.Tasks, func(o state.PlannedTask) bool {
		return o.Running && (o.Outdated || !p.Running) && o.Slot == p.Slot && (p.Slot > 0 || o.NodeID == p.NodeID)
	})
}

// addNodeTasks adds the tasks of a global service.
func (s *service) addNodeTasks() {
	for i, p := range slices.Concat(s.Tasks, s.EndedTasks) {
		n := s.world.byID[p.NodeID]
		if n == nil || s.taskOn(n) != nil || s.hasPredecessor(p) || n.isLost && i < len(s.Tasks) {
			continue
		}
		t := s.newTask(p, nil)
		if t.isGivenUp = i >= len(s.Tasks); !t.isGivenUp && !p.IsPending {
			t = s.newTask(p, n)
		}
		t.node, t.isNew = n, t.was == nil && !s.isWantedOn(n)
		s.nodeTasks = append(s.nodeTasks, t)
	}
}

// addJobTasks adds the tasks of a job that have a node, or wait for one.
func (s *service) addJobTasks() {
	for _, p := range s.JobTasks {
		n := s.world.byID[p.NodeID]
		t := s.newTask(p, nil)
		if n != nil && !p.IsPending {
			t = s.newTask(p, n)
		}
		if n != nil && n.isLost && !p.IsComplete { // until that node is removed
			t = s.newTask(p, nil)
			t.last, t.isGivenUp = n, true
		}
		if t.isComplete = p.IsComplete; s.Mode != "replicated-job" {
			t.node = n
		}
		if p.NodeID == "" || n != nil {
			s.tasks = append(s.tasks, t)
		}
	}
}

// all returns the tasks of a service of any mode.
func (s *service) all() []*task {
	if s.Mode == state.ModeGlobal {
		return s.nodeTasks
	}
	return s.tasks
}

func (s *service) taskOn(n *Node) *task {
	return lists.Find(s.all(), func(t *task) bool { return t.node == n })
}

// unfulfilled returns the owner's constraints that keep the service from a node.
func (s *service) unfulfilled(n *Node) []string {
	return lists.Filter(placement.Unfulfilled(&n.SwarmNode, s.own), func(c string) bool { return !n.isUnjudged(c) })
}

// isUnjudged reports whether a constraint asks for something that is not known of the node.
func (n *Node) isUnjudged(constraint string) bool {
	return n.HasUnknownLabels && placement.Parse(constraint).Label() != "" || placement.IsUnjudged(&n.SwarmNode, constraint)
}

// fits reports whether a node fulfils all constraints of the service.
func (s *service) fits(n *Node) bool {
	isHome := s.tie.Is(&n.SwarmNode) || n.isNew && s.tie == state.HomeOfBlock(n.Name)
	return (s.tie == "" || isHome) && len(s.unfulfilled(n)) == 0
}

// isWantedOn reports whether the swarm asks its filters about a node, or makes a task of a global service for it.
func (s *service) isWantedOn(n *Node) bool { return n.TakesTasks() && s.fits(n) }

// mayStay reports whether a task keeps running on a node after a change of that node. The swarm checks the constraints
// only on active nodes, and drains no task of a job.
func (s *service) mayStay(t *task, n *Node) bool {
	isEvicted := n.isGone || n.Down() || n.Drained() && !s.IsJob()
	return (!isEvicted || t.isComplete) && (!n.TakesTasks() || s.fits(n))
}

// mayStart reports whether the swarm may start a task on a node.
func (s *service) mayStart(t *task, n *Node) bool {
	return (t.node == nil || t.node == n) && s.isWantedOn(n) && s.refusal(n) == nil
}

// answer ends the tasks that a changed node can't keep, and lets the node have those that need one.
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
		isRejected := s.IsJob() && t.node == n && !t.isGivenUp && n.TakesTasks() && !s.fits(n) // also while the task is pending
		switch {
		case t.on[n] && !s.mayStay(t, n), isOrphaned, isRejected:
			s.evict(t, n)
		case s.Mode == state.ModeGlobal && t.node == n && t.isOutdated && s.isWantedOn(n): // also while the update is paused
			s.replace(t)
		default:
			s.offer(t, n)
		}
	}
}

// offer lets a node have a task that needs one, if it fits.
func (s *service) offer(t *task, n *Node) {
	if isWaiting := t.isLoose && !t.isGivenUp && !t.on[n] && (t.node == nil || t.node == n); !isWaiting || !s.isWantedOn(n) {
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

// vacate takes a task from its nodes.
func (s *service) vacate(t *task) {
	s.isRestarted, s.changedAt = s.isRestarted || len(t.on) > 0 || t.was != nil, s.world.step
	s.loosen(t)
	clear(t.on)
}

// replace ends a task, and lets each node that fits have the next one.
func (s *service) replace(t *task) {
	s.vacate(t)
	t.isGivenUp, t.isUnsure, t.isComplete, t.isCrowded = false, false, false, false
	s.place(t)
}

func (s *service) place(t *task) {
	for _, n := range s.world.nodes {
		s.offer(t, n)
	}
}

// retie ties the service to a node, or to none.
func (s *service) retie(home state.Home) {
	s.tie = home
	for _, t := range s.tasks {
		if len(t.on) == 0 && !t.isGivenUp || s.isMisplaced(t) {
			s.replace(t)
		}
	}
}

// isMisplaced reports whether a change of the service's constraints replaces a task, be it given up or not.
func (s *service) isMisplaced(t *task) bool {
	if t.isGivenUp {
		return t.isOutdated || t.last == nil || t.last.isGone || !s.fits(t.last)
	}
	return slices.ContainsFunc(sorted(t.on), func(n *Node) bool { return !s.mayStay(t, n) || !s.fits(n) })
}

// nodes returns the nodes that may run a task of the service now.
func (s *service) nodes() []*Node {
	on := map[*Node]bool{}
	for _, t := range s.all() {
		if !t.isComplete {
			maps.Copy(on, t.on)
		}
	}
	return sorted(on)
}

// nodesBefore returns the nodes that ran a task of the service before the changes.
func (s *service) nodesBefore() []*Node {
	was := map[*Node]bool{}
	for _, t := range s.all() {
		if t.was != nil && !t.isComplete {
			was[t.was] = true
		}
	}
	return sorted(was)
}

func sorted(set map[*Node]bool) []*Node {
	return slices.SortedFunc(maps.Keys(set), func(a, b *Node) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
}

// replicas returns the tasks of a replicated service. A global service has one for each node that it has left or lost:
// the nodes that it has gained take the place of those.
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
		left = []*Node{nil} // only a backup knows where it ran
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

// unjudged returns the rules by which the swarm may keep the service from nodes that seem to fit.
func (s *service) unjudged(nodes []*Node) (rules []string) {
	rules = lists.Filter(s.own, func(c string) bool { return slices.ContainsFunc(nodes, func(n *Node) bool { return n.isUnjudged(c) }) })
	for _, n := range nodes {
		rules = lists.AppendNew(rules, s.filters().Unjudged(n.filtered())...)
	}
	if s.world.isOlderObservation {
		rules = append(rules, "the platforms, plugins and restart policies, which an older release has not observed")
	}
	return rules
}
