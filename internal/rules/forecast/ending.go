package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Definitions returns a service as a backup defines it, or nil if that is not known.
type Definitions func(backup, name string) *state.Application

// Ending checks the services of a recovery or a restore as the end of the run will: it builds the swarm that the steps
// lead to, and finds the homes of the data in it. That reveals what Results can't, such as a restored definition that
// fits no node, or an open choice between two copies. It returns the plan's forecasts with those problems.
func (w *World) Ending(p *document.Plan, definitionIn Definitions) []document.Forecast {
	list, homes := slices.Clone(p.Applications), w.recordedHomes(p)
	for i, f := range list {
		isHome := func(node string) bool { return hasHomeOn(homes, f.Name, node) }
		if f.Outcome == document.WithoutData && w.isSpared != nil && slices.ContainsFunc(f.After, isHome) {
			list[i].MayKeepData = true // the forecast of a recovery goes by the backup, and the record may be newer
		}
		if f.Outcome == document.Waits && w.isHeldByBackup(f.Name) {
			list[i].Outcome = document.NoNode
		}
	}
	for _, s := range p.Services { // a recovery lists no service that it leaves untouched
		if s.Ran && !slices.ContainsFunc(list, func(f document.Forecast) bool { return f.Name == s.Name }) && w.service(s.Name) != nil {
			list = append(list, document.Forecast{Name: s.Name, Application: w.service(s.Name).application(), Text: "is in the recovered swarm."})
		}
	}
	ends := map[string]*ending{}
	for _, f := range list {
		if e := w.endingOf(f, p, definitionIn); e != nil {
			ends[f.Name] = e
		}
	}
	if len(ends) > 0 {
		best, worst := w.straysAfter(p, ends, homes, true), w.straysAfter(p, ends, homes, false)
		for i, f := range list {
			if e := ends[f.Name]; e != nil && !f.Container {
				list[i] = w.withProblem(f, e, best[f.Name], worst[f.Name])
			}
		}
	}
	return Sorted(slices.DeleteFunc(list, func(f document.Forecast) bool { return f.Outcome == "" }))
}

// withProblem adds to a forecast what is wrong with its service in the end, if anything is.
func (w *World) withProblem(f document.Forecast, e *ending, sure, possible stray) document.Forecast {
	nodes := words.Some(names(e.nodes))
	switch areUnseen, areLost := w.unseenNodes(e); {
	case len(e.nodes) == 0:
		f.Outcome, f.After, f.Text = document.NoNode, nil, f.Text+" It is down afterwards, because "+e.withoutNode()+"."
	case areLost:
		f.Outcome, f.After = document.NoNode, nil
		f.Text = "is down afterwards, because it can only run on " + nodes + ", which the swarm has lost."
	case areUnseen:
		f.Outcome, f.Text = document.MayNotRun, "may not run: it needs "+nodes+", which requeen can't reach or bring back."
	case len(sure.data) > 0:
		f.Outcome, f.Data, f.Text = document.WithoutData, sure.data, f.Text+" Afterwards it "+sure.text
	case len(possible.data) > 0:
		f.Outcome, f.Data, f.MayKeepData = document.WithoutData, possible.data, true
		f.Text += " The check after the start may find that it " + possible.text
	}
	return f
}

// ending is a service after the steps.
type ending struct {
	service state.Application
	nodes   []*Node // may run its tasks
}

// endingOf returns nil if the forecast is a problem already, or leaves nothing to check.
func (w *World) endingOf(f document.Forecast, p *document.Plan, definitionIn Definitions) *ending {
	s := w.service(f.Name)
	if s == nil || f.Container || f.Outcome.IsTrouble() || f.Outcome == document.Stops {
		return nil
	}
	e := &ending{service: *s.Application, nodes: s.nodes()}
	e.service.Constraints = s.own
	if s.definedBy != "" {
		return w.restoredEnding(s, p, definitionIn)
	}
	if s.Mode != state.ModeReplicated || len(e.nodes) == 0 {
		return nil
	}
	e.service.Replicas = uint64(len(s.tasks))
	return e
}

// restoredEnding returns a service with the definition that a step takes from a backup, or nil if that is not known.
func (w *World) restoredEnding(s *service, p *document.Plan, definitionIn Definitions) *ending {
	var e *ending
	var home state.Home
	for _, step := range p.Steps {
		if step.Objects != nil && step.Kind != document.AwaitServices && step.Objects.Kind == "service" {
			o := lists.Find(step.Objects.Objects, func(o document.ObjectBack) bool { return cmp.Or(o.As, o.Name) == s.Name })
			if a := definitionIn(step.Objects.Backup, o.Name); a != nil {
				e, home = &ending{service: *a}, state.Home(o.Home)
				if e.service.Constraints = state.OwnConstraints(a.Constraints); o.Constraints != nil {
					e.service.Constraints = state.OwnConstraints(o.Constraints)
				}
			}
		}
		if step.Adapt != nil && e != nil {
			dropped := lists.Find(step.Adapt.Dropped, func(d document.DroppedConstraints) bool { return d.Service == s.Name })
			e.service.Constraints = lists.Filter(placement.WithSuccessors(e.service.Constraints, w.successions(step.Adapt)),
				func(c string) bool { return !slices.Contains(dropped.Constraints, c) })
		}
	}
	if e == nil || e.service.Mode != state.ModeReplicated || !e.service.IsToRun() {
		return nil
	}
	e.service.Name, e.service.CreatedAt = s.Name, s.CreatedAt
	if s.CreatedAt.IsZero() { // the step creates it
		e.service.CreatedAt = p.PlannedAt
	}
	restored := &service{Application: &e.service, world: w, own: e.service.Constraints, tie: home}
	mayRunOn := func(n *Node) bool { // a paused node keeps a task that the update does not replace
		return restored.isWantedOn(n) || slices.Contains(s.nodes(), n) && restored.fits(n)
	}
	e.nodes = lists.Filter(w.nodes, mayRunOn)
	return e
}

// unseenNodes reports whether the service can only run on nodes of a backup that requeen has no way to, and whether the
// living swarm has lost them all.
func (w *World) unseenNodes(e *ending) (areUnseen, areLost bool) {
	isKnown := func(n *Node) bool {
		entry := w.cluster.Membership.EntryByID(n.ID)
		return n.Declared != nil || entry != nil && !entry.Down()
	}
	s := &service{Application: &e.service, world: w, own: e.service.Constraints}
	areUnseen = !slices.ContainsFunc(lists.Filter(w.nodes, s.isWantedOn), isKnown) && !slices.ContainsFunc(e.nodes, isKnown)
	return areUnseen, areUnseen && w.cluster.Quorum.IsSwarmUsable()
}

// isHeldByBackup reports whether a recovered service waits for a node that only the backup has as drained.
func (w *World) isHeldByBackup(name string) bool {
	s := w.service(name)
	if s == nil || w.isSpared == nil {
		return false
	}
	n := s.result().Keeper
	return n != nil && !n.Down() && n.Declared != nil && n.Declared.Declared.Availability == schema.AvailabilityActive
}

func (e *ending) withoutNode() string {
	if len(e.service.Constraints) == 0 {
		return "the node with its data takes no tasks"
	}
	return "no node that takes tasks has its data and fulfils " + words.List(e.service.Constraints)
}

// stray is a service that lacks some of its data, or of its writes to them.
type stray struct {
	text string // without its subject
	data []string
}

// straysAfter returns the services that lack their data afterwards, by name. isLucky places each task at a home where
// the swarm may choose one, and ignores the copies that were not measured. Otherwise it assumes the worst.
func (w *World) straysAfter(p *document.Plan, ends map[string]*ending, homes []state.DataHome, isLucky bool) map[string]stray {
	swarm := *cmp.Or(w.cluster.Observed.Swarm, &state.Swarm{ID: cmp.Or(p.SwarmID, w.cluster.Membership.Identity.ID, "expected")})
	swarm.Homes, swarm.Nodes, swarm.Owed = homes, nil, &state.Owed{GivenUp: p.GivenUp}
	newIDs := map[string]string{}
	for _, n := range lists.Filter(w.nodes, func(n *Node) bool { return !n.isGone }) {
		if swarm.Nodes = append(swarm.Nodes, n.SwarmNode); n.isNew {
			newIDs[n.Name] = n.ID
		}
	}
	swarm.Applications = lists.Filter(swarm.Applications, func(a state.Application) bool { return ends[a.Name] == nil })
	for _, e := range ends {
		swarm.Applications = append(swarm.Applications, w.placed(e, homes, isLucky))
	}
	slices.SortFunc(swarm.Applications, func(a, b state.Application) int { return cmp.Compare(a.Name, b.Name) })
	var recoveredAt time.Time
	if p.Recovery.MakesCluster() {
		recoveredAt = p.PlannedAt
	}
	after := w.cluster.WithExpectedSwarm(&swarm, newIDs, recoveredAt)
	found, strays := Expected(after).Strays, map[string]stray{}
	for name, e := range ends {
		// The observation does not show the data that the steps bring.
		s := &service{Application: &e.service, world: w}
		if f, isStray := found[name]; isStray && f.Fault == "" && len(s.restores()) == 0 {
			strays[name] = stray{f.Text, f.Data}
			continue
		}
		if isLucky {
			continue
		}
		for _, h := range after.Homes.All().OfService(name) {
			if hosts := w.unmeasuredCopies(s, h.ID, homes); len(hosts) > 0 && !h.IsShare() {
				text := fmt.Sprintf("lacks some of %s, since the copy on %s may differ from the backup.", h.ID, words.Some(hosts))
				strays[name] = stray{text, append(strays[name].data, h.ID)}
			}
		}
	}
	return strays
}

func hasHomeOn(homes []state.DataHome, service, node string) bool {
	return slices.ContainsFunc(homes, func(h state.DataHome) bool {
		return h.Service == service && slices.ContainsFunc(h.Hosts, func(o state.HomeHost) bool { return o.Name == node })
	})
}

// placed returns the service with running tasks on its nodes.
func (w *World) placed(e *ending, homes []state.DataHome, prefersHome bool) state.Application {
	nodes := lists.Filter(e.nodes, func(n *Node) bool { return hasHomeOn(homes, e.service.Name, n.Name) == prefersHome })
	if len(nodes) == 0 {
		nodes = e.nodes
	}
	a := e.service
	a.Tasks, a.EndedTasks, a.Update = nil, nil, ""
	for i := 0; i < int(a.Replicas) && len(nodes) > 0; i++ {
		a.Tasks = append(a.Tasks, state.PlannedTask{Slot: i + 1, NodeID: nodes[i%len(nodes)].ID, Running: true})
	}
	return a
}
