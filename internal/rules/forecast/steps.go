package forecast

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// SimulateSteps simulates the steps of a plan in order. It changes w and returns it.
func (w *World) SimulateSteps(steps []document.Step) *World {
	w.markDumpTargets(steps)
	for _, s := range steps {
		w.currentStepID = s.ID
		w.simulateNodeStep(s)
		w.simulateServiceStep(s)
		w.recordRestoreStep(s)
		w.simulateContainerStep(s)
		w.scheduleOnFreedCapacity()
	}
	w.runPendingForcedUpdates()
	return w
}

// markDumpTargets marks the services into which the steps load a database dump. Such a service is meant to start empty.
func (w *World) markDumpTargets(steps []document.Step) {
	for _, step := range steps {
		if r := step.DataRestore; r != nil && r.Dump != nil && w.serviceByName(r.Dump.Service) != nil {
			w.serviceByName(r.Dump.Service).getsDumpLoaded = true
		}
	}
}

// simulateNodeStep simulates the effect of a plan step on a node, if it has one.
func (w *World) simulateNodeStep(s document.Step) {
	n := w.nodesByID[s.Entry]
	if isOnHost := s.Entry == "" || s.Join != nil; isOnHost {
		n = w.nodeByDeclaredName(s.Node)
	}
	switch effect := s.Kind.Effect(); {
	case effect == document.NodeJoins:
		n = w.simulateJoin(s, n)
	case n == nil:
		return
	case effect == document.NodeUpdated:
		w.simulateNodeUpdate(s, n)
	case effect == document.RoleChanges:
		n.Role = s.Role()
	case effect == document.NodeLeaves || effect == document.EntryRemoved:
		w.simulateLeave(s, n)
	case s.Kind.StartsEngine() && n.Down():
		n.Status = "ready"
	case effect == document.EngineStops:
		w.simulateEngineRestart(n)
		return
	default:
		return
	}
	w.rescheduleAfterNodeChange(n)
}

// simulateJoin simulates a join step, and returns the resulting node. n is the host's existing node, or nil.
func (w *World) simulateJoin(s document.Step, n *Node) *Node {
	if n != nil && s.Join != nil && s.Join.Keep {
		n.Status = "ready"
		return n
	}
	d := w.cluster.Membership.Node(s.Node)
	n = w.addJoinedNode(s.Node, d.Host.Hostname, d.Declared.Role, d.Host.Engine.Description)
	if s.Join != nil && !s.OfRecovery() {
		n.Availability = s.Join.Availability
	}
	return n
}

// addJoinedNode adds a node that has just joined the swarm, with a placeholder for its new node ID, and returns it.
func (w *World) addJoinedNode(name, hostname, role string, described *state.NodeDescription) *Node {
	w.joinedNodesByName[name] = w.addNode(&Node{
		Name:                      name,
		Declared:                  w.cluster.Membership.Node(name),
		joinsDuringSimulation:     true,
		constraintValueBeforeJoin: w.cluster.Observed.ComingHome(name, hostname),
		SwarmNode: state.SwarmNode{
			ID:          "(new ID of " + name + ")",
			Hostname:    hostname,
			Role:        role,
			Status:      "ready",
			Description: described,
		},
	})
	return w.joinedNodesByName[name]
}

// simulateNodeUpdate sets a node's labels and availability as a step does. In a recovery, the values that are not
// declared come from the host's old node entry.
func (w *World) simulateNodeUpdate(s document.Step, n *Node) {
	change := s.Change
	if old := w.nodesByID[s.Entry]; s.Join != nil {
		change = &document.NodeChange{Labels: s.Join.Labels, Availability: s.Join.Availability}
		if old != nil {
			n.Labels, n.Availability = old.Labels, old.Availability
		}
	}
	if change == nil {
		return
	}
	n.Availability = cmp.Or(change.Availability, n.Availability)
	if change.Labels != nil {
		n.Labels = change.Labels
	}
}

// simulateLeave removes a node from the simulated swarm. If the node is undeclared and its host is still running, it
// adds a forecast for each standalone container that stays on that host.
func (w *World) simulateLeave(s document.Step, n *Node) {
	staysAlive := s.Kind.Effect() == document.EntryRemoved && n.Declared == nil && !n.wasLostBeforeChanges
	n.isOutOfSwarm = true
	if !staysAlive {
		return
	}
	w.adoptNameFromBackup(n)
	b := w.cluster.History.NewestUsableBackup(func(b *state.Backup) bool { return !b.IsPartial() && len(b.Containers) > 0 })
	if b == nil {
		return
	}
	for _, c := range b.Containers {
		if c.NodeID == n.ID && c.Running {
			w.recordContainerForecast(document.Forecast{
				Name:        c.Name,
				Application: c.Application,
				Outcome:     document.Unmanaged,
				Before:      []string{n.Name},
				After:       []string{n.Name},
				Text: fmt.Sprintf("stays on %s, which leaves the swarm. "+
					"It loses the swarm's networks, and later backups do not include it.", n.Name),
				Remedy: fmt.Sprintf("To move it, keep the node block of %s, "+
					"and write takes = [%q] into another node's block.", n.Name, c.Application),
			})
		}
	}
}

// SimulateDockerRestart simulates a restart of the Docker engine on a node, which ends all its tasks and containers. It
// changes w and returns it.
func (w *World) SimulateDockerRestart(nodeID string) *World {
	if n := w.nodesByID[nodeID]; n != nil {
		w.simulateEngineRestart(n)
		w.runPendingForcedUpdates()
	}
	return w
}

func (w *World) simulateEngineRestart(n *Node) {
	for _, s := range w.services {
		s.restartTasksOn(n)
	}
	w.scheduleOnFreedCapacity()
	for _, c := range state.ObservedContainers(n.observedStorage()) {
		if c.IsStandalone() && c.Running {
			w.recordContainerForecast(document.Forecast{
				Name:        c.Name,
				Application: c.Application(),
				Outcome:     document.Restarts,
				Before:      []string{n.Name},
				After:       []string{n.Name},
				Text:        "restarts on " + n.Name + ".",
			})
		}
	}
}

// simulateServiceStep simulates the effect of a plan step on services, if it has one.
func (w *World) simulateServiceStep(step document.Step) {
	each := func(names []string, change func(*service)) {
		for _, name := range names {
			if s := w.serviceByName(name); s != nil {
				change(s)
			}
		}
	}
	restart := func(s *service) { s.hasHadTaskEnded = true }
	switch effect := step.Kind.Effect(); {
	case step.Tie != nil:
		each([]string{step.Tie.Service}, func(s *service) { s.constrainToNode(step.Tie.Home) })
	case step.Await != nil:
		each(step.Await.Services, (*service).queueForcedUpdateIfRestored)
		w.runPendingForcedUpdates()
	case effect == document.ServiceForced:
		each([]string{step.Service}, func(s *service) { s.simulateForcedUpdate(true) })
	case effect == document.ServicesStop && step.RestoresData():
		each(step.DataRestore.Services, restart)
	case effect == document.ServicesStop:
		each(step.Data.Services, restart)
	case effect == document.ServicesStart && step.RestoresData():
		each(step.DataRestore.Services, (*service).restartOnRestoredNode)
	case step.GivesScaleBack():
		each(step.Data.Services, func(s *service) { s.constrainedToNode = "" }) // The constraint is removed once the tasks run.
	case step.Adapt != nil:
		w.rewriteConstraints(step.Adapt)
		each(step.Adapt.Stopped, func(s *service) { s.isLeftAtZeroByPlan = true })
	case step.Objects != nil && step.Objects.Kind == "service":
		for _, o := range step.Objects.Objects {
			name := cmp.Or(o.As, o.Name)
			if w.serviceByName(name) == nil {
				w.addService(&state.Application{Name: name, Mode: state.ModeGlobal}, nil, nil)
			}
			w.serviceByName(name).definitionBackupID = step.Objects.Backup
		}
	}
}

// nodeReplacements returns the old and new identity of each node that an adaptation replaces. It skips successors that
// are not in the swarm.
func (w *World) nodeReplacements(a *document.Adaptation) (successions []state.Succession) {
	for _, s := range a.Successors {
		if n := w.nodeByDeclaredName(s.Node); n != nil {
			successions = append(successions, state.Succession{
				FormerID:         s.FormerID,
				ID:               n.ID,
				FormerHostname:   s.FormerHostname,
				Hostname:         n.Hostname,
				IsHostnameShared: w.cluster.Observed.IsHostnameShared(n.Hostname),
			})
		}
	}
	return successions
}

// rewriteConstraints rewrites the placement constraints that name replaced nodes so that they name their successors,
// and reschedules the affected tasks.
func (w *World) rewriteConstraints(a *document.Adaptation) {
	successions := w.nodeReplacements(a)
	for _, s := range w.services {
		constraints := placement.RewriteConstraintsToSuccessors(
			state.WithHome(s.userConstraints, s.constrainedToNode), successions)
		if slices.Equal(constraints, state.WithHome(s.userConstraints, s.constrainedToNode)) {
			continue
		}
		s.userConstraints, s.constrainedToNode = state.OwnConstraints(constraints), state.HomeIn(constraints)
		for _, t := range lists.Filter(s.tasks, s.isReplacedByConstraintChange) {
			s.replaceTask(t)
		}
		for _, n := range w.nodes {
			s.reconcileWithNode(n)
		}
	}
}

// recordRestoreStep records the data or the image that a plan step restores on a node, and the services that go on
// waiting for their data.
func (w *World) recordRestoreStep(s document.Step) {
	switch s.Kind.Effect() {
	case document.DataArrive:
		w.restoreSteps = append(w.restoreSteps, restoreStep{s.Node, s})
	case document.ServicesStart:
		if s.DataRestore != nil && s.DataRestore.Postponed != nil {
			for _, o := range w.services {
				o.waitsForExcludedData = o.waitsForExcludedData || slices.Contains(s.DataRestore.Postponed.Services, o.Name)
			}
		}
	case document.ImageArrives:
		for _, name := range append([]string{s.Node}, s.With...) {
			w.nodeNamesGettingImages[name] = true
		}
	}
}

// restartOnRestoredNode restarts the service's tasks on the node that has received its data, as the end of a restore
// does. It does nothing unless there is exactly one such node. It does not report the loss of the data that the service
// had before, because the restore has its own approval for that.
func (s *service) restartOnRestoredNode() {
	files := lists.Filter(s.ownRestoreSteps(), func(r restoreStep) bool { return r.step.DataRestore.Dump == nil })
	isDurable := func(r restoreStep) bool {
		return !s.world.cluster.Durability.IsDisposable(r.step.DataRestore.Kind + "." + r.step.DataRestore.Name)
	}
	if slices.ContainsFunc(files, isDurable) {
		files = lists.Filter(files, isDurable)
	}
	if slices.ContainsFunc(files, restoreStep.restoresVolumeWithoutNodeSuffix) {
		// The copy that was in use takes precedence over unused copies.
		files = lists.Filter(files, func(r restoreStep) bool {
			return r.restoresVolumeWithoutNodeSuffix() || r.step.DataRestore.Kind != state.DataVolume
		})
	}
	homes := lists.Filter(s.world.nodes, func(n *Node) bool {
		return !n.isOutOfSwarm && !n.Down() &&
			slices.ContainsFunc(files, func(r restoreStep) bool { return r.nodeName == n.Name })
	})
	if len(homes) != 1 || len(s.originalNodes()) > 1 || len(s.unsatisfiedConstraints(homes[0])) > 0 {
		return
	}
	s.constrainedToNode = homes[0].ConstraintValue()
	for _, t := range s.tasks {
		if d := s.dataOfTask(t); d.homeNode != nil {
			d.locations = lists.Filter(d.locations, func(p dataLocation) bool { return !p.endsWithContainer })
		}
		// The service was stopped, so it can't have started on a node before that node received the data.
		t.nodesWithoutData = lists.Filter(t.nodesWithoutData, func(n *Node) bool { return len(s.dataMissingOn(t, n)) > 0 })
		s.replaceTask(t)
	}
	if homes[0].AcceptsNewTasks() { // The constraint is removed only once a task runs.
		s.constrainedToNode = ""
	}
}

// ownRestoreSteps returns the plan steps that restore data which the service mounts, or that load a dump into it.
func (s *service) ownRestoreSteps() []restoreStep {
	return lists.Filter(s.world.restoreSteps, func(r restoreStep) bool {
		d := r.step.DataRestore
		if d.Dump != nil {
			return d.Dump.Service == s.Name
		}
		isAnonymous := slices.Contains(d.Services, s.Name) && state.UnescapeSourceNameWithoutNode(d.Name) != d.Volume
		if len(d.Nested) > 0 && !s.mountsRestoredFiles(d) {
			return false
		}
		if d.Inside != nil { // A service that mounts a parent directory, such as a file manager, does not count.
			return slices.Contains(d.Services, s.Name)
		}
		if d.Outer != "" && d.Path != "" {
			return slices.ContainsFunc(s.Mounts, func(m state.DataMount) bool {
				return state.MountSourceMatches(m.Directory(), d.Path) || state.IsPathWithin(m.Directory(), d.Path)
			})
		}
		return isAnonymous || s.mountsLocation(dataLocation{kind: d.Kind, nameOrPath: cmp.Or(d.Volume, d.Path)})
	})
}

// mountsRestoredFiles reports whether the service mounts any part of a restored directory other than the separate
// sources that are nested in it.
func (s *service) mountsRestoredFiles(d *document.DataRestore) bool {
	others := lists.Filter(s.Mounts, func(m state.DataMount) bool { return !state.IsPathWithinAny(m.Directory(), d.Nested) })
	return (&state.Application{Mounts: others}).UsesPath(d.Path)
}

// simulateContainerStep adds a forecast for each standalone container that a plan step stops or starts.
func (w *World) simulateContainerStep(s document.Step) {
	d := w.cluster.Membership.Node(s.Node)
	for _, c := range s.Containers {
		f := document.Forecast{Name: c.Name, Application: c.Name, Outcome: document.Restored, After: []string{s.Node}}
		var mounts []state.DataMount
		if now := d.Host.Storage.Container(c.Name); now != nil {
			f.Application, mounts = now.Application(), now.Mounts
			if now.Running {
				f.Before = []string{s.Node}
			}
		}
		hasContainer := func(b *state.Backup) bool { return b.ID == c.Backup && b.Container(c.Source) != nil }
		if b := w.cluster.History.NewestUsableBackup(hasContainer); b != nil {
			f.Application, mounts = b.Container(c.Source).Application, b.Container(c.Source).Mounts
		}
		switch {
		case !c.Start && len(f.Before) == 0:
			continue
		case !c.Start:
			f.Outcome, f.After, f.Text = document.Stops, nil, "is stopped on "+s.Node+"."
		case s.Kind.Effect() == document.ContainersStop:
			f.Text = fmt.Sprintf("restarts on %s, with data from backup %s.", s.Node, s.DataRestore.Backup)
		default:
			f.Text = fmt.Sprintf("starts on %s as it was in backup %s.", s.Node, c.Backup)
		}
		user := &service{Application: &state.Application{Mounts: mounts}, world: w}
		f.Data = restoredSourceIDs(lists.Filter(user.ownRestoreSteps(), func(r restoreStep) bool { return r.nodeName == s.Node }))
		w.recordContainerForecast(f)
	}
}

// recordContainerForecast records the forecast for a standalone container, and replaces any earlier forecast for the
// same container.
func (w *World) recordContainerForecast(f document.Forecast) {
	f.Container = true
	isSame := func(o document.Forecast) bool {
		return o.Name == f.Name && slices.Equal(lists.SortedUnique(slices.Concat(o.Before, o.After)),
			lists.SortedUnique(slices.Concat(f.Before, f.After)))
	}
	w.containerForecasts = append(slices.DeleteFunc(w.containerForecasts, isSame), f)
}

// hasLostContainer reports whether the task's host was observed not to run its container any more, for example after a
// deployment or a reboot since the backup. The recovered swarm then replaces the task on any node that fits.
func (t *task) hasLostContainer() bool {
	if t.runningTaskID == "" || t.originalNode == nil {
		return false
	}
	if t.originalNode.Declared == nil || t.originalNode.Declared.Host.ContainersLooked != state.Present {
		return false
	}
	return !slices.ContainsFunc(t.originalNode.Declared.Host.Containers, func(c state.Container) bool {
		return c.TaskID == t.runningTaskID && (c.State == "running" || c.State == "paused")
	})
}

// simulateRecovery simulates how the services start in a recovered swarm. Tasks stay in place on hosts whose engines
// keep running.
func (w *World) simulateRecovery(steps []document.Step, ties []document.Tie) {
	w.markDumpTargets(steps)
	for _, s := range steps {
		w.recordRestoreStep(s)
		w.simulateContainerStep(s)
	}
	for _, s := range w.services {
		planned := lists.Find(ties, func(t document.Tie) bool { return t.Service == s.Name })
		s.constrainedToNode = cmp.Or(planned.Home, state.HomeIn(s.Constraints))
		if s.Mode != state.ModeGlobal && len(s.ownRestoreSteps()) > 0 {
			s.restartOnRestoredNode()
		}
		for _, n := range w.nodes {
			if s.Mode == state.ModeGlobal {
				s.reconcileWithNode(n)
			}
		}
		for _, t := range s.tasks {
			if len(t.candidateNodes) == 0 && !t.getsNoReplacement || !t.needsScheduling && t.needsNewContainer(steps) {
				s.endTaskUnderRestartPolicy(t, t.limit.IsReached(), false)
				s.queueForcedUpdateIfDelayed(t, t.originalNode)
			} else if !t.needsScheduling && len(t.candidateNodes) > 0 && s.getsRetaggedImage(steps) {
				s.replaceTask(t)
			}
		}
		if s.Mode == state.ModeGlobal {
			s.queueGlobalUpdateIfDelayed(steps)
		}
	}
	w.scheduleOnFreedCapacity()
	w.runPendingForcedUpdates()
}

// getsRetaggedImage reports whether a step points the service at a restored image under another name, which replaces
// its tasks.
func (s *service) getsRetaggedImage(steps []document.Step) bool {
	return slices.ContainsFunc(steps, func(step document.Step) bool {
		return step.Adapt != nil && slices.Contains(step.Adapt.Images, s.Image)
	})
}

// needsNewContainer reports whether the task's container is gone after the steps of a recovery, because a step stops
// its engine or because it is already gone.
func (t *task) needsNewContainer(steps []document.Step) bool {
	isRestarted := func(step document.Step) bool {
		return step.Kind.HoldsEngine() && t.originalNode != nil && step.Node == t.originalNode.Name
	}
	return slices.ContainsFunc(steps, isRestarted) || t.hasLostContainer()
}
