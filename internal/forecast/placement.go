package forecast

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// service is a service with the nodes on which its tasks may run.
type service struct {
	*state.Application
	world *World
	own   []string   // the placement constraints of its owner
	tie   state.Home // the node to which requeen has tied it
	tasks []*task    // of a replicated service
	// was and on are the nodes of a global service, before the changes and now.
	was, on map[*Node]bool

	changedAt   int    // the ID of the last step that has ended or started a task
	isIdle      bool   // it has 0 replicas, or has finished
	isRestarted bool   // a task has ended
	isFed       bool   // a dump is restored into it
	isStopped   bool   // it has lost its tasks for good
	definedBy   string // the backup whose definition it gets
}

// task is one replica of a service, through all the containers that it gets.
type task struct {
	slot int
	was  *Node          // runs it before the changes; nil for none
	last *Node          // ran it last, where none runs it now; nil where that is not known
	on   map[*Node]bool // may run it now
	// isLoose reports that the swarm has to find a node for it, or had to. Each node that comes to fit may get it.
	isLoose bool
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
	s.isIdle = a.Finished || a.Mode != state.ModeGlobal && replicas == 0 && len(a.Tasks) == 0
	switch {
	case a.IsJob(), s.isIdle && len(s.homes()) == 0:
		return
	case s.isIdle:
	case a.Mode == state.ModeGlobal:
		s.was = map[*Node]bool{}
		for _, t := range a.Tasks {
			if n := w.byID[t.NodeID]; n != nil && !n.isLost {
				s.was[n] = true
			}
		}
		s.on = maps.Clone(s.was)
	default:
		s.addTasks(int(replicas), rests)
	}
	at, _ := slices.BinarySearchFunc(w.services, a.Name, func(s *service, name string) int { return cmp.Compare(s.Name, name) })
	w.services = slices.Insert(w.services, at, s)
}

// addTasks adds the replicas. Those of a service that a run has scaled to 0 count as running where their data are.
func (s *service) addTasks(replicas int, rests bool) {
	planned := slices.Clone(s.Tasks)
	for slot := len(planned) + 1; slot <= replicas; slot++ {
		planned = append(planned, state.PlannedTask{Slot: slot})
	}
	for _, p := range planned {
		t := &task{slot: p.Slot, on: map[*Node]bool{}}
		if id := p.LastNodeID(); id != "" {
			t.last = s.world.former(state.BackupNode{NodeID: id})
		}
		if rests {
			t.last = s.dataOf(t).home
		}
		if runs := t.last != nil && !t.last.isLost && (p.NodeID != "" || rests); runs {
			t.was, t.on[t.last] = t.last, true
		}
		t.isLoose = t.was == nil
		s.tasks = append(s.tasks, t)
	}
}

// unfulfilled returns the owner's constraints that keep the service from a node.
func (s *service) unfulfilled(n *Node) []string {
	return lists.Filter(state.Unfulfilled(&n.SwarmNode, s.own), func(c string) bool {
		return !n.HasUnknownLabels || !strings.HasPrefix(strings.TrimSpace(c), "node.labels.")
	})
}

// fits reports whether a node fulfils all constraints of the service.
func (s *service) fits(n *Node) bool {
	isHome := s.tie.Is(&n.SwarmNode) || n.isNew && s.tie == state.HomeOfBlock(n.Name)
	return (s.tie == "" || isHome) && len(s.unfulfilled(n)) == 0
}

// mayStay reports whether a task of the service keeps running on a node. A paused node keeps its tasks.
func (s *service) mayStay(n *Node) bool { return !n.isGone && !n.Down() && !n.Drained() && s.fits(n) }

// mayStart reports whether the swarm may start a task on a node.
func (s *service) mayStart(t *task, n *Node) bool {
	if !n.TakesTasks() || !s.fits(n) {
		return false
	}
	isThere := func(o *task) bool { return o != t && !o.isLoose && o.on[n] }
	return s.MaxPerNode == 0 || uint64(lists.Count(s.tasks, isThere)) < s.MaxPerNode
}

// answer ends the tasks that a changed node can't keep, and lets the node have those that need one.
func (s *service) answer(n *Node) {
	if s.Mode == state.ModeGlobal && !s.isIdle {
		s.answerGlobal(n)
		return
	}
	for _, t := range s.tasks {
		switch {
		case t.on[n] && !s.mayStay(n):
			delete(t.on, n)
			s.replace(t)
		case t.isLoose && !t.on[n] && s.mayStart(t, n):
			s.start(t, n)
		}
	}
}

func (s *service) answerGlobal(n *Node) {
	switch {
	case s.on[n] && !s.mayStay(n):
		delete(s.on, n)
		s.isRestarted, s.changedAt = true, s.world.step
	case !s.on[n] && s.mayStart(nil, n):
		s.on[n], s.changedAt = true, s.world.step
	}
}

// replace ends a task, and lets each node that fits have the next one.
func (s *service) replace(t *task) {
	s.isRestarted, s.changedAt = s.isRestarted || len(t.on) > 0 || t.was != nil, s.world.step
	t.isLoose = true
	clear(t.on)
	for _, n := range s.world.nodes {
		if s.mayStart(t, n) {
			s.start(t, n)
		}
	}
}

// start lets a node have a task.
func (s *service) start(t *task, n *Node) {
	t.on[n], s.changedAt = true, s.world.step
	if len(s.lacking(t, n)) == 0 || slices.Contains(t.strays, n) {
		return
	}
	if t.strays = append(t.strays, n); len(t.strays) == 1 {
		t.partedAt = s.world.step
	}
}

// restartOn ends the tasks of a node, as a stop of its engine does. The swarm may start the next ones anywhere.
func (s *service) restartOn(n *Node) {
	s.isRestarted = s.isRestarted || s.on[n]
	for _, t := range s.tasks {
		if t.on[n] {
			s.replace(t)
		}
	}
}

// retie ties the service to a node, or to none. Running tasks stay where they fit.
func (s *service) retie(home state.Home) {
	s.tie = home
	for _, t := range s.tasks {
		mustLeave := slices.ContainsFunc(slices.Collect(maps.Keys(t.on)), func(n *Node) bool { return !s.mayStay(n) })
		if len(t.on) == 0 || mustLeave {
			s.replace(t)
		}
	}
}

// nodes returns the nodes that may run a task of the service now.
func (s *service) nodes() []*Node {
	on := map[*Node]bool{}
	maps.Copy(on, s.on)
	for _, t := range s.tasks {
		maps.Copy(on, t.on)
	}
	return sorted(on)
}

// nodesBefore returns the nodes that ran a task of the service before the changes.
func (s *service) nodesBefore() []*Node {
	was := map[*Node]bool{}
	maps.Copy(was, s.was)
	for _, t := range s.tasks {
		if t.was != nil {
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
	gained := lists.Filter(sorted(s.on), func(n *Node) bool { return !s.was[n] })
	left := lists.Filter(s.world.nodes, func(n *Node) bool { return !s.on[n] && (s.was[n] || n.isLost && s.fits(n)) })
	if len(left) == 0 && len(s.was) == 0 {
		left = []*Node{nil} // only a backup knows where it ran
	}
	for _, n := range left {
		t := &task{last: n, on: map[*Node]bool{}, partedAt: s.changedAt}
		if s.was[n] {
			t.was = n
		}
		heirs := gained
		if home := s.dataOf(t).home; home != nil && !state.SelectsNodes(s.own) {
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
	rules = lists.Filter(s.own, func(c string) bool {
		isOnUnknownLabels := strings.HasPrefix(strings.TrimSpace(c), "node.labels.") && slices.ContainsFunc(nodes, func(n *Node) bool { return n.HasUnknownLabels })
		return isOnUnknownLabels || state.IsUnjudged(c)
	})
	if s.Reserves {
		rules = append(rules, "its reserved memory and processors")
	}
	return rules
}
