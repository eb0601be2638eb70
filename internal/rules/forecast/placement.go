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
	// userConstraints lists the placement constraints that the user has set, without the one that requeen adds.
	userConstraints []string
	// constrainedToNode identifies the node to which requeen has constrained the service, or is "" for none.
	constrainedToNode state.Home
	// tasks lists the tasks of a replicated service or of a job.
	tasks []*task
	// globalTasks lists the tasks of a global service, one for each node that has or had a task.
	globalTasks []*task
	// cachedRequirements caches the result of schedulingRequirements.
	cachedRequirements *placement.Task

	// lastChangeStepID is the ID of the last plan step that ended or started one of the service's tasks.
	lastChangeStepID int
	// isAtZeroOrFinished is set if the service has 0 replicas, or has finished.
	isAtZeroOrFinished bool
	// hasHadTaskEnded is set if the simulated changes have ended one of the service's tasks.
	hasHadTaskEnded bool
	// getsDumpLoaded is set if the plan loads a database dump into the service.
	getsDumpLoaded bool
	// isLeftAtZeroByPlan is set if the plan scales the service to 0 and leaves it so.
	isLeftAtZeroByPlan bool
	// waitsForExcludedData is set if the service stays stopped because -exclude leaves out its missing data.
	waitsForExcludedData bool
	// mayGetForcedUpdate is set if Swarm may not restart the service in time, in which case requeen forces an update.
	mayGetForcedUpdate bool
	// hasPendingForcedUpdate is set if a forced update of the service still has to be simulated.
	hasPendingForcedUpdate bool
	// needsJobReconciliation is set for a global job whose tasks Swarm reconciles with the nodes again.
	needsJobReconciliation bool
	// definitionBackupID is the ID of the backup from which the plan restores the service's definition, or "".
	definitionBackupID string
}

// task is the simulated state of one replica of a service, across all the containers that replace each other in it.
type task struct {
	slot int
	// globalTaskNode is the only node that can run a task of a global service or global job. It is nil for other tasks.
	globalTaskNode *Node
	// originalNode is the node that ran the task before the simulated changes, or nil if no node did.
	originalNode *Node
	// lastNode is the node that most recently ran the task, or nil if that is not known.
	lastNode *Node
	// candidateNodes is the set of nodes that may be running the task at this point of the simulation.
	candidateNodes map[*Node]bool
	// runningTaskID is the Swarm task ID if the swarm lists the task as running, and "" otherwise.
	runningTaskID string
	// needsScheduling is set once the scheduler has to find a node for the task. From then on, any node that fits may get
	// it.
	needsScheduling bool
	// mayLackCapacity is set if the task may have been kept from a node because other tasks used up the node's
	// capacity.
	mayLackCapacity bool
	// isOnNewlyEligibleNode is set for a task of a global service whose node became eligible only through the simulated
	// changes.
	isOnNewlyEligibleNode bool
	taskRestartFacts
	// originalReservations holds the resources that the task's container reserved before the simulated changes.
	originalReservations state.Resources
	// nodesWithoutData lists the nodes that may have started the task without its data.
	nodesWithoutData []*Node
	// startWithoutDataStepID is the ID of the first plan step that allowed the task to start without its data.
	startWithoutDataStepID int
	// cachedData caches the result of dataOfTask.
	cachedData *taskData
}

// addService adds a service to the simulation. It skips jobs without tasks, and idle services without data. scale is
// requeen's record of having scaled the service to 0, and may be nil.
func (w *World) addService(a *state.Application, constraints []string, scale *state.ServiceScale) {
	s := &service{
		Application:       a,
		world:             w,
		userConstraints:   state.OwnConstraints(constraints),
		constrainedToNode: state.HomeIn(constraints),
	}
	replicas := a.Replicas
	isTemporarilyStopped := scale != nil && scale.Scale != "" && !scale.ScaledBack
	if isTemporarilyStopped {
		replicas, _, _ = state.ParseScale(scale.Scale)
	}
	s.isAtZeroOrFinished = a.Finished || a.Mode == state.ModeReplicated && replicas == 0 && len(a.Tasks) == 0
	switch {
	case a.IsJob() && len(a.JobTasks) == 0:
		return
	case a.IsJob():
		s.addJobTasks()
	case a.Mode == state.ModeGlobal:
		s.addGlobalTasks()
	case s.isAtZeroOrFinished && len(s.dataHomes()) == 0:
		return
	case !s.isAtZeroOrFinished:
		s.addReplicatedTasks(int(replicas), isTemporarilyStopped)
	}
	at, _ := slices.BinarySearchFunc(w.services, a.Name, compareServiceName)
	w.services = slices.Insert(w.services, at, s)
	w.registerCapacityUsers(s)
}

// newTask returns a simulated task that runs on node n. If n is nil, the task still needs a node.
func (s *service) newTask(p state.PlannedTask, n *Node) *task {
	t := &task{
		slot:                 p.Slot,
		originalNode:         n,
		candidateNodes:       map[*Node]bool{},
		needsScheduling:      n == nil,
		mayLackCapacity:      n == nil,
		originalReservations: s.Demands.Reserved,
		taskRestartFacts: taskRestartFacts{
			limit: p.Restart, runsEarlierSpec: p.Outdated, hasLongRestartDelay: p.IsSlowToReplace(),
		},
	}
	if p.Running {
		t.runningTaskID = p.ID
	}
	if p.Outdated {
		t.originalReservations = state.Resources{}
		if p.Reserved != nil { // It is nil if the earlier spec reserves nothing.
			t.originalReservations = *p.Reserved
		}
	}
	if n != nil {
		t.candidateNodes[n] = true
	}
	return t
}

// addReplicatedTasks adds a task for each replica of a replicated service. If isTemporarilyStopped is true, requeen has
// scaled the service to 0 for a while, and its tasks count as running on the nodes that hold their data.
func (s *service) addReplicatedTasks(replicas int, isTemporarilyStopped bool) {
	planned := slices.DeleteFunc(slices.Clone(s.Tasks), s.hasRunningPredecessor)
	if !isTemporarilyStopped {
		for _, p := range s.EndedTasks[:min(len(s.EndedTasks), max(replicas-len(planned), 0))] {
			t := s.newTask(p, nil)
			t.getsNoReplacement = true
			if p.NodeID != "" {
				t.lastNode = s.world.findOrAddFormerNode(state.BackupNode{NodeID: p.NodeID})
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
			t.lastNode = s.world.findOrAddFormerNode(state.BackupNode{NodeID: id})
		}
		if isTemporarilyStopped {
			t.lastNode = s.dataOfTask(t).homeNode
		}
		if runs := t.lastNode != nil && !t.lastNode.wasLostBeforeChanges && (p.NodeID != "" || isTemporarilyStopped); runs {
			t.originalNode, t.candidateNodes[t.lastNode] = t.lastNode, true
			t.needsScheduling, t.mayLackCapacity = false, false
		}
		// The wait for a service replaces its tasks only if all of them are pending.
		t.mayGetNoReplacement = p.MayBeForgotten && s.Ran()
		s.tasks = append(s.tasks, t)
	}
}

// hasRunningPredecessor reports whether a start-first update has created task p next to an older task that is still
// running in the same slot.
func (s *service) hasRunningPredecessor(p state.PlannedTask) bool {
	if p.Running && (s.Update == "" || p.Outdated) {
		return false
	}
	return slices.ContainsFunc(s.Tasks, func(o state.PlannedTask) bool {
		isSameReplica := o.Slot == p.Slot && (p.Slot > 0 || o.NodeID == p.NodeID)
		return o.Running && (o.Outdated || !p.Running) && isSameReplica
	})
}

// addGlobalTasks adds the observed tasks of a global service, at most one for each node.
func (s *service) addGlobalTasks() {
	for i, p := range slices.Concat(s.Tasks, s.EndedTasks) {
		n := s.world.nodesByID[p.NodeID]
		if n == nil || s.taskOn(n) != nil || s.hasRunningPredecessor(p) || n.wasLostBeforeChanges && i < len(s.Tasks) {
			continue
		}
		t := s.newTask(p, nil)
		t.getsNoReplacement = i >= len(s.Tasks)
		if !t.getsNoReplacement && !p.IsPending {
			t = s.newTask(p, n)
		}
		t.globalTaskNode, t.isOnNewlyEligibleNode = n, t.originalNode == nil && !s.isEligibleNode(n)
		s.globalTasks = append(s.globalTasks, t)
	}
}

// addJobTasks adds the observed tasks of a job that are on a known node or are waiting for a node.
func (s *service) addJobTasks() {
	for _, p := range s.JobTasks {
		n := s.world.nodesByID[p.NodeID]
		t := s.newTask(p, nil)
		if n != nil && !p.IsPending {
			t = s.newTask(p, n)
		}
		if n != nil && n.wasLostBeforeChanges && !p.IsComplete { // Swarm does not replace the task until its node is removed.
			t = s.newTask(p, nil)
			t.lastNode, t.getsNoReplacement = n, true
		}
		t.isCompletedJobTask = p.IsComplete
		if s.Mode != "replicated-job" {
			t.globalTaskNode = n
		}
		if p.NodeID == "" || n != nil {
			s.tasks = append(s.tasks, t)
		}
	}
}

// allTasks returns the service's tasks, whether it is replicated, global or a job.
func (s *service) allTasks() []*task {
	if s.Mode == state.ModeGlobal {
		return s.globalTasks
	}
	return s.tasks
}

// taskOn returns the task of a global service or global job that belongs to node n, or nil if there is none.
func (s *service) taskOn(n *Node) *task {
	return lists.Find(s.allTasks(), func(t *task) bool { return t.globalTaskNode == n })
}

// unsatisfiedConstraints returns the user's placement constraints that node n is known not to satisfy.
func (s *service) unsatisfiedConstraints(n *Node) []string {
	return lists.Filter(placement.UnsatisfiedConstraints(&n.SwarmNode, s.userConstraints), func(c string) bool {
		return !n.cannotEvaluate(c)
	})
}

// cannotEvaluate reports whether a placement constraint can't be evaluated, because it tests a property of the node
// that is not known.
func (n *Node) cannotEvaluate(constraint string) bool {
	return n.HasUnknownLabels && placement.Parse(constraint).NodeLabelKey() != "" ||
		placement.IsUndecidable(&n.SwarmNode, constraint)
}

// satisfiesConstraints reports whether a node satisfies all placement constraints of the service, including the one
// that requeen has added.
func (s *service) satisfiesConstraints(n *Node) bool {
	isHome := s.constrainedToNode.Is(&n.SwarmNode) || n.joinsDuringSimulation && s.constrainedToNode == state.HomeOfBlock(n.Name)
	return (s.constrainedToNode == "" || isHome) && len(s.unsatisfiedConstraints(n)) == 0
}

// isEligibleNode reports whether a node accepts tasks and satisfies the service's constraints. Only such a node is
// checked by the scheduler's other filters, or gets a task of a global service.
func (s *service) isEligibleNode(n *Node) bool {
	return n.AcceptsNewTasks() && s.satisfiesConstraints(n)
}

// taskMayStayOn reports whether a task keeps running on a node after that node has changed. Swarm enforces constraints only
// on active nodes, and does not evict the tasks of a job from a drained node.
func (s *service) taskMayStayOn(t *task, n *Node) bool {
	isEvicted := n.isOutOfSwarm || n.Down() || n.Drained() && !s.IsJob()
	return (!isEvicted || t.isCompletedJobTask) && (!n.AcceptsNewTasks() || s.satisfiesConstraints(n))
}

// taskMayStartOn reports whether Swarm may schedule the task on node n.
func (s *service) taskMayStartOn(t *task, n *Node) bool {
	return (t.globalTaskNode == nil || t.globalTaskNode == n) && s.isEligibleNode(n) && s.rejectingFilter(n) == nil
}

// reconcileWithNode updates the service's tasks after node n has changed. It ends the tasks that the node can't keep,
// and makes the node a candidate for the tasks that need one.
func (s *service) reconcileWithNode(n *Node) {
	if s.Mode == state.ModeGlobal && s.taskOn(n) == nil && s.isEligibleNode(n) {
		t := s.newTask(state.PlannedTask{}, nil)
		t.globalTaskNode, t.isOnNewlyEligibleNode, s.lastChangeStepID = n, true, s.world.currentStepID
		s.globalTasks = append(s.globalTasks, t)
	}
	if s.needsJobReconciliation {
		s.reconcileGlobalJob(n)
	}
	for _, t := range s.allTasks() {
		isOrphaned := s.IsJob() && n.isOutOfSwarm && len(t.candidateNodes) == 0 &&
			(t.globalTaskNode == n || t.getsNoReplacement && t.lastNode == n)
		// This also applies to a task that is still pending.
		isRejected := s.IsJob() && t.globalTaskNode == n && !t.getsNoReplacement &&
			n.AcceptsNewTasks() && !s.satisfiesConstraints(n)
		switch {
		case t.candidateNodes[n] && !s.taskMayStayOn(t, n), isOrphaned, isRejected:
			s.evictTask(t, n)
		case s.Mode == state.ModeGlobal && t.globalTaskNode == n && t.runsEarlierSpec && s.isEligibleNode(n):
			// Swarm replaces the task even if the service's update is paused.
			s.replaceTask(t)
		default:
			s.addCandidateNode(t, n)
		}
	}
}

// addCandidateNode makes node n a candidate for a task that needs a node, if n fits. It also records whether n lacks
// the task's data.
func (s *service) addCandidateNode(t *task, n *Node) {
	isWaiting := t.needsScheduling && !t.getsNoReplacement && !t.candidateNodes[n] &&
		(t.globalTaskNode == nil || t.globalTaskNode == n)
	if !isWaiting || !s.isEligibleNode(n) {
		return
	}
	if s.rejectingFilter(n) != nil {
		t.mayLackCapacity = true
		return
	}
	t.candidateNodes[n], s.lastChangeStepID = true, s.world.currentStepID
	if t.globalTaskNode != nil || len(s.dataMissingOn(t, n)) == 0 || slices.Contains(t.nodesWithoutData, n) {
		return
	}
	if t.nodesWithoutData = append(t.nodesWithoutData, n); len(t.nodesWithoutData) == 1 {
		t.startWithoutDataStepID = s.world.currentStepID
	}
}

// stopTaskWithoutReplacement ends a task on all nodes that may be running it, without scheduling a replacement.
func (s *service) stopTaskWithoutReplacement(t *task) {
	s.hasHadTaskEnded = s.hasHadTaskEnded || len(t.candidateNodes) > 0 || t.originalNode != nil
	s.lastChangeStepID = s.world.currentStepID
	s.releaseCapacity(t)
	clear(t.candidateNodes)
}

// replaceTask ends a task, and makes every node that fits a candidate for its replacement.
func (s *service) replaceTask(t *task) {
	s.stopTaskWithoutReplacement(t)
	t.getsNoReplacement, t.mayGetNoReplacement, t.isCompletedJobTask, t.mayLackCapacity = false, false, false, false
	s.findCandidateNodes(t)
}

// findCandidateNodes makes every node that fits a candidate for the task.
func (s *service) findCandidateNodes(t *task) {
	for _, n := range s.world.nodes {
		s.addCandidateNode(t, n)
	}
}

// constrainToNode constrains the service to the given node, or removes requeen's constraint if home is "". It then
// reschedules the affected tasks.
func (s *service) constrainToNode(home state.Home) {
	s.constrainedToNode = home
	for _, t := range s.tasks {
		if len(t.candidateNodes) == 0 && !t.getsNoReplacement || s.isReplacedByConstraintChange(t) {
			s.replaceTask(t)
		}
	}
}

// isReplacedByConstraintChange reports whether Swarm replaces a task when the service's constraints change. This
// includes tasks that Swarm had stopped restarting.
func (s *service) isReplacedByConstraintChange(t *task) bool {
	if t.getsNoReplacement {
		return t.runsEarlierSpec || t.lastNode == nil || t.lastNode.isOutOfSwarm || !s.satisfiesConstraints(t.lastNode)
	}
	return slices.ContainsFunc(sortedNodes(t.candidateNodes), func(n *Node) bool {
		return !s.taskMayStayOn(t, n) || !s.satisfiesConstraints(n)
	})
}

// possibleCurrentNodes returns the nodes that may be running a task of the service at this point of the simulation.
func (s *service) possibleCurrentNodes() []*Node {
	on := map[*Node]bool{}
	for _, t := range s.allTasks() {
		if !t.isCompletedJobTask {
			maps.Copy(on, t.candidateNodes)
		}
	}
	return sortedNodes(on)
}

// originalNodes returns the nodes that ran a task of the service before the simulated changes.
func (s *service) originalNodes() []*Node {
	was := map[*Node]bool{}
	for _, t := range s.allTasks() {
		if t.originalNode != nil && !t.isCompletedJobTask {
			was[t.originalNode] = true
		}
	}
	return sortedNodes(was)
}

// sortedNodes returns the nodes of a set, ordered by name and then by ID.
func sortedNodes(set map[*Node]bool) []*Node {
	return slices.SortedFunc(maps.Keys(set), func(a, b *Node) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
}

// tasksForDataCheck returns the tasks that have to be checked for lost data. For a replicated service these are its own
// tasks. For a global service it builds one task for each node that the service has left or lost, and treats the nodes
// that the service has gained as that task's new nodes.
func (s *service) tasksForDataCheck() (list []*task) {
	if s.Mode != state.ModeGlobal {
		return s.tasks
	}
	before, after := s.originalNodes(), s.possibleCurrentNodes()
	gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) })
	left := lists.Filter(s.world.nodes, func(n *Node) bool {
		return !slices.Contains(after, n) && (slices.Contains(before, n) || n.wasLostBeforeChanges && s.satisfiesConstraints(n))
	})
	if len(left) == 0 && len(before) == 0 {
		left = []*Node{nil} // Only a backup can show where the service ran.
	}
	for _, n := range left {
		t := &task{lastNode: n, candidateNodes: map[*Node]bool{}, startWithoutDataStepID: s.lastChangeStepID}
		if slices.Contains(before, n) {
			t.originalNode = n
		}
		heirs := gained
		if home := s.dataOfTask(t).homeNode; home != nil && !placement.SelectsByLabelOrName(s.userConstraints) {
			heirs = lists.Filter(gained, func(o *Node) bool { return o.Declared != nil && o.Declared == s.world.Successor(home) })
		}
		for _, heir := range heirs {
			t.candidateNodes[heir] = true
		}
		if isKept := slices.ContainsFunc(heirs, func(o *Node) bool { return len(s.dataMissingOn(t, o)) == 0 }); !isKept {
			t.nodesWithoutData = heirs
		}
		list = append(list, t)
	}
	return list
}

// undecidablePlacementRules returns the placement rules that the simulation can't evaluate for the given nodes. Swarm may keep
// the service from a node because of such a rule, although the node appears to fit.
func (s *service) undecidablePlacementRules(nodes []*Node) (rules []string) {
	rules = lists.Filter(s.userConstraints, func(c string) bool {
		return slices.ContainsFunc(nodes, func(n *Node) bool { return n.cannotEvaluate(c) })
	})
	for _, n := range nodes {
		rules = lists.AppendIfAbsent(rules, s.schedulingRequirements().UndecidableRequirements(n.schedulerFilterProperties())...)
	}
	return rules
}
