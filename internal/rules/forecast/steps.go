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

// Follow simulates the steps of a plan in order. It changes w and returns it.
func (w *World) Follow(steps []document.Step) *World {
	w.noteDumps(steps)
	for _, s := range steps {
		w.step = s.ID
		w.followNode(s)
		w.followServices(s)
		w.followRestore(s)
		w.followContainers(s)
		w.offerVacancies()
	}
	w.forceGivenUp()
	return w
}

// noteDumps marks the services into which the steps load a database dump. Such a service is meant to start empty.
func (w *World) noteDumps(steps []document.Step) {
	for _, step := range steps {
		if r := step.DataRestore; r != nil && r.Dump != nil && w.service(r.Dump.Service) != nil {
			w.service(r.Dump.Service).isFed = true
		}
	}
}

// followNode simulates the effect of a plan step on a node, if it has one.
func (w *World) followNode(s document.Step) {
	n := w.byID[s.Entry]
	if isOnHost := s.Entry == "" || s.Join != nil; isOnHost {
		n = w.named(s.Node)
	}
	switch effect := s.Kind.Effect(); {
	case effect == document.NodeJoins:
		n = w.join(s, n)
	case n == nil:
		return
	case effect == document.NodeUpdated:
		w.update(s, n)
	case effect == document.RoleChanges:
		n.Role = s.Role()
	case effect == document.NodeLeaves || effect == document.EntryRemoved:
		w.leave(s, n)
	case s.Kind.StartsEngine() && n.Down():
		n.Status = "ready"
	case effect == document.EngineStops:
		w.restart(n)
		return
	default:
		return
	}
	w.changed(n)
}

// join simulates a join step, and returns the resulting node. n is the host's existing node, or nil.
func (w *World) join(s document.Step, n *Node) *Node {
	if n != nil && s.Join != nil && s.Join.Keep {
		n.Status = "ready"
		return n
	}
	d := w.cluster.Membership.Node(s.Node)
	n = w.addJoined(s.Node, d.Host.Hostname, d.Declared.Role, d.Host.Engine.Description)
	if s.Join != nil && !s.OfRecovery() {
		n.Availability = s.Join.Availability
	}
	return n
}

// addJoined adds a node that has just joined the swarm, with a placeholder for its new node ID, and returns it.
func (w *World) addJoined(name, hostname, role string, described *state.NodeDescription) *Node {
	w.joined[name] = w.add(&Node{
		Name:       name,
		Declared:   w.cluster.Membership.Node(name),
		isNew:      true,
		comingHome: w.cluster.Observed.ComingHome(name, hostname),
		SwarmNode: state.SwarmNode{
			ID:          "(new ID of " + name + ")",
			Hostname:    hostname,
			Role:        role,
			Status:      "ready",
			Description: described,
		},
	})
	return w.joined[name]
}

// update sets a node's labels and availability as a step does. In a recovery, the values that are not declared come
// from the host's old node entry.
func (w *World) update(s document.Step, n *Node) {
	change := cmp.Or(s.Change, &document.NodeChange{})
	if old := w.byID[s.Entry]; s.Join != nil {
		change = &document.NodeChange{Labels: s.Join.Labels, Availability: s.Join.Availability}
		if old != nil {
			n.Labels, n.Availability = old.Labels, old.Availability
		}
	}
	n.Availability = cmp.Or(change.Availability, n.Availability)
	if change.Labels != nil {
		n.Labels = change.Labels
	}
}

// leave removes a node from the simulated swarm. If the node is undeclared and its host is still running, leave adds a
// forecast for each standalone container that stays on that host.
func (w *World) leave(s document.Step, n *Node) {
	staysAlive := s.Kind.Effect() == document.EntryRemoved && n.Declared == nil && !n.isLost
	n.isGone = true
	if !staysAlive {
		return
	}
	w.nameAsBackedUp(n)
	b := w.cluster.History.NewestBackup(func(b *state.Backup) bool { return !b.IsPartial() && len(b.Containers) > 0 })
	for _, c := range cmp.Or(b, &state.Backup{}).Containers {
		if c.NodeID == n.ID && c.Running {
			w.addContainer(document.Forecast{
				Name:        c.Name,
				Application: c.Application,
				Outcome:     document.Unmanaged,
				Before:      []string{n.Name},
				After:       []string{n.Name},
				Text: fmt.Sprintf("stays on %s, which leaves the swarm. "+
					"It loses the swarm's networks, and later backups lack it.", n.Name),
				Remedy: fmt.Sprintf("To take it along, keep the block of %s, "+
					"and write takes = [%q] into another node's.", n.Name, c.Application),
			})
		}
	}
}

// Restart simulates a restart of the Docker engine on a node, which ends all its tasks and containers. It changes w and
// returns it.
func (w *World) Restart(nodeID string) *World {
	if n := w.byID[nodeID]; n != nil {
		w.restart(n)
		w.forceGivenUp()
	}
	return w
}

func (w *World) restart(n *Node) {
	for _, s := range w.services {
		s.restartOn(n)
	}
	w.offerVacancies()
	for _, c := range cmp.Or(n.storage(), &state.Storage{}).Containers {
		if c.IsStandalone() && c.Running {
			w.addContainer(document.Forecast{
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

// followServices simulates the effect of a plan step on services, if it has one.
func (w *World) followServices(step document.Step) {
	each := func(names []string, change func(*service)) {
		for _, name := range names {
			if s := w.service(name); s != nil {
				change(s)
			}
		}
	}
	restart := func(s *service) { s.isRestarted = true }
	switch effect := step.Kind.Effect(); {
	case step.Tie != nil:
		each([]string{step.Tie.Service}, func(s *service) { s.retie(step.Tie.Home) })
	case step.Await != nil:
		each(step.Await.Services, (*service).forceIfRestored)
		w.forceGivenUp()
	case effect == document.ServiceForced:
		each([]string{step.Service}, func(s *service) { s.force(true) })
	case effect == document.ServicesStop && step.RestoresData():
		each(step.DataRestore.Services, restart)
	case effect == document.ServicesStop:
		each(step.Data.Services, restart)
	case effect == document.ServicesStart && step.RestoresData():
		each(step.DataRestore.Services, (*service).followData)
	case step.GivesScaleBack():
		each(step.Data.Services, func(s *service) { s.tie = "" }) // The constraint is removed once the tasks run.
	case step.Adapt != nil:
		w.adapt(step.Adapt)
		each(step.Adapt.Stopped, func(s *service) { s.isStopped = true })
	case step.Objects != nil && step.Objects.Kind == "service":
		for _, o := range step.Objects.Objects {
			name := cmp.Or(o.As, o.Name)
			if w.service(name) == nil {
				w.addService(&state.Application{Name: name, Mode: state.ModeGlobal}, nil, nil)
			}
			w.service(name).definedBy = step.Objects.Backup
		}
	}
}

// successions returns the old and new identity of each node that an adaptation replaces. It skips successors that are
// not in the swarm.
func (w *World) successions(a *document.Adaptation) (successions []state.Succession) {
	for _, s := range a.Successors {
		if n := w.named(s.Node); n != nil {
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

// adapt rewrites the placement constraints that name replaced nodes so that they name their successors, and reschedules
// the affected tasks.
func (w *World) adapt(a *document.Adaptation) {
	successions := w.successions(a)
	for _, s := range w.services {
		constraints := placement.WithSuccessors(state.WithHome(s.own, s.tie), successions)
		if slices.Equal(constraints, state.WithHome(s.own, s.tie)) {
			continue
		}
		s.own, s.tie = state.OwnConstraints(constraints), state.HomeIn(constraints)
		for _, t := range lists.Filter(s.tasks, s.isMisplaced) {
			s.replace(t)
		}
		for _, n := range w.nodes {
			s.answer(n)
		}
	}
}

// followRestore records the data or the image that a plan step restores on a node.
func (w *World) followRestore(s document.Step) {
	switch s.Kind.Effect() {
	case document.DataArrive:
		w.restored = append(w.restored, restored{s.Node, s})
	case document.ImageArrives:
		for _, name := range append([]string{s.Node}, s.With...) {
			w.loadsImages[name] = true
		}
	}
}

// followData restarts the service's tasks on the node that has received its data, as the end of a restore does. It does
// nothing unless there is exactly one such node. It does not report the loss of the data that the service had before,
// because the restore has its own approval for that.
func (s *service) followData() {
	files := lists.Filter(s.restores(), func(r restored) bool { return r.step.DataRestore.Dump == nil })
	isDurable := func(r restored) bool {
		return !s.world.cluster.Durability.IsDisposable(r.step.DataRestore.Kind + "." + r.step.DataRestore.Name)
	}
	if slices.ContainsFunc(files, isDurable) {
		files = lists.Filter(files, isDurable)
	}
	if slices.ContainsFunc(files, restored.isVolumeInUse) { // The copy that was in use takes precedence over unused copies.
		files = lists.Filter(files, func(r restored) bool { return r.isVolumeInUse() || r.step.DataRestore.Kind != state.DataVolume })
	}
	homes := lists.Filter(s.world.nodes, func(n *Node) bool {
		return !n.isGone && !n.Down() && slices.ContainsFunc(files, func(r restored) bool { return r.node == n.Name })
	})
	if len(homes) != 1 || len(s.nodesBefore()) > 1 || len(s.unfulfilled(homes[0])) > 0 {
		return
	}
	s.tie = homes[0].Home()
	for _, t := range s.tasks {
		if d := s.dataOf(t); d.home != nil {
			d.places = lists.Filter(d.places, func(p place) bool { return !p.isVolatile })
		}
		// The service was stopped, so it can't have started on a node before that node received the data.
		t.strays = lists.Filter(t.strays, func(n *Node) bool { return len(s.lacking(t, n)) > 0 })
		s.replace(t)
	}
	if homes[0].TakesTasks() { // The constraint is removed only once a task runs.
		s.tie = ""
	}
}

// restores returns the plan steps that restore data which the service mounts, or that load a dump into it.
func (s *service) restores() []restored {
	return lists.Filter(s.world.restored, func(r restored) bool {
		d := r.step.DataRestore
		if d.Dump != nil {
			return d.Dump.Service == s.Name
		}
		isAnonymous := slices.Contains(d.Services, s.Name) && state.SourceSubject(d.Name) != d.Volume
		if len(d.Nested) > 0 && !s.mountsRestoredFiles(d) {
			return false
		}
		if d.Inside != nil { // A service that mounts a parent directory, such as a file manager, does not count.
			return slices.Contains(d.Services, s.Name)
		}
		if d.Outer != "" && d.Path != "" {
			return slices.ContainsFunc(s.Mounts, func(m state.DataMount) bool {
				return state.SourceMatches(m.Directory(), d.Path) || state.Within(m.Directory(), d.Path)
			})
		}
		return isAnonymous || s.uses(place{kind: d.Kind, subject: cmp.Or(d.Volume, d.Path)})
	})
}

// mountsRestoredFiles reports whether the service mounts any part of a restored directory other than the separate
// sources that are nested in it.
func (s *service) mountsRestoredFiles(d *document.DataRestore) bool {
	others := lists.Filter(s.Mounts, func(m state.DataMount) bool { return !state.WithinAny(m.Directory(), d.Nested) })
	return (&state.Application{Mounts: others}).UsesPath(d.Path)
}

// followContainers adds a forecast for each standalone container that a plan step stops or starts.
func (w *World) followContainers(s document.Step) {
	d := w.cluster.Membership.Node(s.Node)
	for _, c := range s.Containers {
		f := document.Forecast{Name: c.Name, Application: c.Name, Outcome: document.Restored, After: []string{s.Node}}
		var mounts []state.DataMount
		if now := cmp.Or(d.Host.Storage, &state.Storage{}).Container(c.Name); now != nil {
			f.Application, mounts = now.Application(), now.Mounts
			if now.Running {
				f.Before = []string{s.Node}
			}
		}
		hasContainer := func(b *state.Backup) bool { return b.ID == c.Backup && b.Container(c.Source) != nil }
		if b := w.cluster.History.NewestBackup(hasContainer); b != nil {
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
		f.Data = sourceIDs(lists.Filter(user.restores(), func(r restored) bool { return r.node == s.Node }))
		w.addContainer(f)
	}
}

// addContainer records the forecast for a standalone container, and replaces any earlier forecast for the same
// container.
func (w *World) addContainer(f document.Forecast) {
	f.Container = true
	isSame := func(o document.Forecast) bool {
		return o.Name == f.Name && slices.Equal(lists.Set(slices.Concat(o.Before, o.After)), lists.Set(slices.Concat(f.Before, f.After)))
	}
	w.containers = append(slices.DeleteFunc(w.containers, isSame), f)
}

// hasLostContainer reports whether the task's host was observed not to run its container any more, for example after a
// deployment or a reboot since the backup. The recovered swarm then replaces the task on any node that fits.
func (t *task) hasLostContainer() bool {
	if t.runningID == "" || t.was == nil || t.was.Declared == nil || t.was.Declared.Host.ContainersLooked != state.Present {
		return false
	}
	return !slices.ContainsFunc(t.was.Declared.Host.Containers, func(c state.Container) bool {
		return c.TaskID == t.runningID && (c.State == "running" || c.State == "paused")
	})
}

// recover simulates how the services start in a recovered swarm. Tasks stay in place on hosts whose engines keep
// running.
func (w *World) recover(steps []document.Step, ties []document.Tie) {
	w.noteDumps(steps)
	for _, s := range steps {
		w.followRestore(s)
		w.followContainers(s)
	}
	for _, s := range w.services {
		s.tie = cmp.Or(lists.Find(ties, func(t document.Tie) bool { return t.Service == s.Name }).Home, state.HomeIn(s.Constraints))
		if s.Mode != state.ModeGlobal && len(s.restores()) > 0 {
			s.followData()
		}
		for _, n := range w.nodes {
			if s.Mode == state.ModeGlobal {
				s.answer(n)
			}
		}
		for _, t := range s.tasks {
			if len(t.on) == 0 && !t.isGivenUp || !t.isLoose && t.needsNewContainer(steps) {
				s.end(t, t.limit.IsReached(), false)
				s.forceIfSlow(t, t.was)
			} else if !t.isLoose && len(t.on) > 0 && s.getsLocalTag(steps) {
				s.replace(t)
			}
		}
		if s.Mode == state.ModeGlobal {
			s.forceSlowNodeTasks(steps)
		}
	}
	w.offerVacancies()
	w.forceGivenUp()
}

// getsLocalTag reports whether a step points the service at a restored image under another name, which replaces its
// tasks.
func (s *service) getsLocalTag(steps []document.Step) bool {
	return slices.ContainsFunc(steps, func(step document.Step) bool {
		return step.Adapt != nil && slices.Contains(step.Adapt.Images, s.Image)
	})
}

// needsNewContainer reports whether the task's container is gone after the steps of a recovery, because a step stops
// its engine or because it is already gone.
func (t *task) needsNewContainer(steps []document.Step) bool {
	isRestarted := func(step document.Step) bool {
		return step.Kind.HoldsEngine() && t.was != nil && step.Node == t.was.Name
	}
	return slices.ContainsFunc(steps, isRestarted) || t.hasLostContainer()
}
