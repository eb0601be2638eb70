package simulation

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// stages replays a finished plan through the simulation and keeps what is to be seen
// of it. It looks at a node only where a step can have changed it, so that a plan of
// many steps over many workers costs no more than the plan itself.
type stages struct {
	cluster *cluster.Cluster
	sim     *Simulation
	nodes   map[string]*staged // by name
	ids     map[string]string  // the swarm's ID -> name
	// managers are the names of those that count for the quorum.
	managers map[string]bool
	rest     map[document.PictureWorkers]int
	named    int  // workers that steps touch and that are drawn by their names
	untold   bool // what is counted has changed since it was told
}

// staged is a node as it was seen last.
type staged struct {
	document.PictureNode
	id      string // the swarm's, as the simulation has it
	counted bool   // in rest, not by its name
}

// Picture is the picture of a finished plan, from a simulation that was begun before
// the planner marked anything as brought back.
func Picture(c *cluster.Cluster, p *document.Plan, before *Simulation) *document.Picture {
	s := &stages{cluster: c, sim: before, nodes: map[string]*staged{}, ids: map[string]string{}, managers: map[string]bool{}, rest: map[document.PictureWorkers]int{}}
	s.sim.GivenUp = p.Recovery != nil && p.Recovery.Asked
	s.begin(p)
	pic := &document.Picture{Nodes: s.all(), Workers: s.workers()}
	for i, step := range p.Steps {
		_ = s.sim.Step(step) // Check has proved that it breaks nothing
		change := document.PictureChange{Step: step.ID}
		if !step.Kind.Unseen() {
			change.Nodes = s.after(step)
		}
		if s.untold && (len(change.Nodes) > 0 || i == len(p.Steps)-1 || s.named < mostNamed) {
			change.Workers, s.untold = s.workers(), false
		}
		if len(change.Nodes) > 0 || change.Workers != nil {
			pic.Changes = append(pic.Changes, change)
		}
	}
	return pic
}

// begin takes over what was observed.
func (s *stages) begin(p *document.Plan) {
	touched := touchedBy(p)
	for _, v := range s.cluster.Quorum.Voters {
		s.put(s.voter(v), v.ID)
	}
	members := map[string]bool{}
	for _, n := range s.cluster.Membership.Nodes {
		if n.Entry != nil {
			members[n.Entry.ID] = true
		}
		if s.nodes[n.Declared.Name] != nil {
			continue
		}
		s.worker(s.declared(n), cmp.Or(n.NodeID(), n.State.NodeID), n.IsManager(), touched[n.Declared.Name])
	}
	if s.cluster.Observed.Swarm == nil {
		return
	}
	for i := range s.cluster.Observed.Swarm.Nodes { // what is not declared
		m := &s.cluster.Observed.Swarm.Nodes[i]
		if members[m.ID] || s.ids[m.ID] != "" {
			continue
		}
		s.worker(document.PictureNode{Name: entryName(m), Part: document.PartWorker, Look: lookOf(m), Zone: zoneOf(m.Labels)}, m.ID, false, touched[m.ID])
	}
}

// mostNamed is how many workers that steps touch are drawn each by its name. More
// are counted, and what becomes of them is told with what is named, and at the end:
// so a picture stays small beside its plan.
const mostNamed = 200

// worker puts a node that is no manager of the swarm among those that are named, or
// among those that are counted.
func (s *stages) worker(n document.PictureNode, id string, manager, touched bool) {
	if manager || touched && s.named < mostNamed {
		if !manager {
			s.named++
		}
		s.put(n, id)
		return
	}
	s.rest[groupOf(n)]++
	if touched {
		s.put(n, id).counted = true
	}
}

// groupOf is the group in which a node is counted.
func groupOf(n document.PictureNode) document.PictureWorkers {
	return document.PictureWorkers{Zone: n.Zone, Look: n.Look}
}

// fewAwaited is up to how many workers that are only waited for are drawn each by
// its name; more are counted, so that a plan does not grow with its swarm.
const fewAwaited = 12

// touchedBy are the names and entries that the steps are about.
func touchedBy(p *document.Plan) map[string]bool {
	touched := map[string]bool{}
	for _, step := range p.Steps {
		if step.Kind == document.Await && len(step.With) >= fewAwaited {
			continue
		}
		touched[step.Node], touched[step.Entry] = true, true
		for _, name := range step.With {
			touched[name] = true
		}
	}
	return touched
}

// put adds a node; one whose name is taken is called by its ID too.
func (s *stages) put(n document.PictureNode, id string) *staged {
	if s.nodes[n.Name] != nil {
		n.Name += " (" + id + ")"
	}
	node := &staged{PictureNode: n, id: id}
	s.nodes[n.Name] = node
	if n.Part == document.PartManager {
		s.managers[n.Name] = true
	}
	if id != "" {
		s.ids[id] = n.Name
	}
	return node
}

// after looks at what a step can have changed: the managers, before and after it,
// and the nodes that it names. It gives those that are named and not as they were.
func (s *stages) after(step document.Step) []document.PictureNode {
	var changed []document.PictureNode
	voters := map[string]bool{}
	for _, id := range s.sim.order {
		voters[id] = true
	}
	seen := map[string]bool{}
	look := func(name string, named bool) {
		n := s.nodes[name]
		if n == nil || seen[name] {
			return
		}
		seen[name] = true
		if id := s.sim.byName[name]; id != "" && n.id != id {
			n.id, s.ids[id] = id, name
		}
		if now := s.now(n, step, voters[n.id], named); now != n.PictureNode {
			if told := s.becomes(n, now); told {
				now.Zone = "" // it stays, and is told once
				changed = append(changed, now)
			}
		}
	}
	for _, name := range s.namedBy(step) {
		look(name, true)
	}
	for id := range voters {
		look(s.ids[id], false)
	}
	for name := range maps.Clone(s.managers) {
		look(name, false)
	}
	if step.Kind.StartsEngine() || step.Kind == document.Await {
		s.workersBack()
	}
	sort.Slice(changed, func(i, j int) bool { return changed[i].Name < changed[j].Name })
	return changed
}

// becomes takes over how a node stands now, and tells whether it is told by its name.
func (s *stages) becomes(n *staged, now document.PictureNode) bool {
	if n.counted && now.Part != document.PartManager {
		s.recount(groupOf(n.PictureNode), groupOf(now), 1)
		n.PictureNode = now
		return false
	}
	if n.counted { // it was a worker that was counted
		s.recount(groupOf(n.PictureNode), document.PictureWorkers{}, 1)
		n.counted = false
	}
	if delete(s.managers, n.Name); now.Part == document.PartManager {
		s.managers[n.Name] = true
	}
	n.PictureNode = now
	return true
}

// recount moves workers from one group to another; to no group where that is empty.
func (s *stages) recount(from, to document.PictureWorkers, count int) {
	s.untold = true
	if s.rest[from] -= count; s.rest[from] <= 0 {
		delete(s.rest, from)
	}
	if to != (document.PictureWorkers{}) {
		s.rest[to] += count
	}
}

// namedBy are the names of the nodes that a step is about.
func (s *stages) namedBy(step document.Step) []string {
	removesEntry := step.Kind == document.RemoveNode && !step.OfRecovery() && s.ids[step.Entry] != "" // which may be its predecessor's
	if step.Node == "" || removesEntry {
		return []string{s.ids[step.Entry]}
	}
	return append([]string{step.Node}, step.With...)
}

// workersBack brings the workers that are only counted back once a quorum is there
// that they waited for.
func (s *stages) workersBack() {
	if s.sim.Margin().Spare < 0 {
		return
	}
	for group, count := range maps.Clone(s.rest) {
		if group.Look == document.LookWaits {
			s.recount(group, document.PictureWorkers{Zone: group.Zone, Look: document.LookUp}, count)
		}
	}
}

func (s *stages) all() []document.PictureNode {
	list := []document.PictureNode{}
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		if n := s.nodes[name]; !n.counted {
			list = append(list, n.PictureNode)
		}
	}
	return list
}

func (s *stages) workers() []document.PictureWorkers {
	list := []document.PictureWorkers{}
	for group, count := range s.rest {
		group.Count = count
		list = append(list, group)
	}
	slices.SortFunc(list, func(a, b document.PictureWorkers) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Look, b.Look))
	})
	return list
}

// voter is a manager that counts.
func (s *stages) voter(v *cluster.Voter) document.PictureNode {
	n := document.PictureNode{Name: v.Label(), Part: document.PartManager, Look: document.LookUp, Leader: s.sim.leader[v.ID]}
	if v.Node != nil {
		n.Zone = zone(v.Node)
	} else if v.Entry != nil {
		n.Zone = zoneOf(v.Entry.Labels)
	}
	switch {
	case s.sim.up[v.ID]:
	case v.Node != nil:
		n.Look = s.lookAt(v.Node)
	default:
		n.Look = document.LookDown
	}
	return n
}

// declared is a declared node that is no manager of the swarm now.
func (s *stages) declared(n *cluster.Node) document.PictureNode {
	d := document.PictureNode{Name: n.Declared.Name, Part: document.PartWorker, Look: s.lookAt(n), Zone: zone(n)}
	switch {
	case n.Entry != nil && n.State.State == cluster.NodeActive:
		d.Look = lookOf(n.Entry)
	case n.Entry == nil && (s.cluster.Observed.Swarm != nil || d.Look == document.LookOut):
		d.Part = document.PartOutside
	}
	return d
}

// lookAt is how a declared node that is not up as a manager stands.
func (s *stages) lookAt(n *cluster.Node) document.Look {
	name := n.Declared.Name
	switch {
	case s.sim.held[name] && s.sim.fenced[name]:
		return document.LookFenced
	case s.sim.held[name]:
		return document.LookHeld
	}
	switch n.State.State {
	case cluster.NodeActive:
		return document.LookWaits
	case cluster.NodeInactive, cluster.NodeEmpty:
		return document.LookOut
	case cluster.NodeUnknown:
		if n.Entry != nil {
			return lookOf(n.Entry)
		}
		return document.LookUnknown
	}
	return document.Look(n.State.State) // locked, stopped, orphaned, damaged, foreign
}

// lookOf is how the swarm's list has a node.
func lookOf(m *state.SwarmNode) document.Look {
	switch {
	case !m.Ails():
		return document.LookUp
	case m.Unheard():
		return document.LookUnknown
	}
	return document.LookDown
}

// now is how a node stands after a step.
func (s *stages) now(n *staged, step document.Step, votes, named bool) document.PictureNode {
	now := n.PictureNode
	if votes {
		now.Part, now.Look = document.PartManager, s.managerLook(n, step, named)
		now.Leader = now.Look == document.LookUp && s.sim.leader[n.id] && s.sim.Margin().Spare >= 0
		return now
	}
	now.Leader = false
	if now.Part == document.PartManager { // it was a manager before the step
		now.Part = document.PartOutside
		if step.Kind == document.Demote {
			now.Part = document.PartWorker
		}
	}
	if !named {
		return now
	}
	switch step.Kind {
	case document.Hold:
		now.Look = document.LookHeld
	case document.Fence:
		now.Look = document.LookFenced
	case document.Join, document.Await:
		now.Part, now.Look = document.PartWorker, document.LookUp
	case document.Leave:
		now.Part, now.Look = document.PartOutside, document.LookOut
	case document.RemoveNode:
		if !step.OfRecovery() && now.Part != document.PartOutside { // else the entry is one from before
			now.Part, now.Look = document.PartOutside, document.LookRemoved
		}
	case document.Start:
		if step.Shapes() {
			now.Look = document.LookUp
		} else if now.Look == document.LookHeld || now.Look == document.LookFenced || now.Look == document.LookStopped {
			now.Look = document.LookOut
		}
	}
	return now
}

// managerLook is how one that counts for the quorum stands.
func (s *stages) managerLook(n *staged, step document.Step, named bool) document.Look {
	name := n.Name
	switch {
	case s.sim.up[n.id]:
		return document.LookUp
	case s.sim.held[name] && s.sim.fenced[name]:
		return document.LookFenced
	case s.sim.held[name]:
		return document.LookHeld
	case !named:
		if n.Look == document.LookUp {
			return document.LookDown
		}
		return n.Look
	}
	switch step.Kind {
	case document.Stop:
		return document.LookStopped
	case document.Start:
		switch {
		case s.sim.swapped[name]:
			return document.LookOut
		case s.sim.locks[n.id]:
			return document.LookLocked
		}
		return document.LookWaits
	}
	if n.Look == document.LookUp {
		return document.LookDown
	}
	return n.Look
}

// entryName is how an entry that is not declared is called.
func entryName(m *state.SwarmNode) string {
	short := m.ID[:min(8, len(m.ID))]
	if m.Hostname == "" {
		return "node " + short
	}
	return m.Hostname + " (node " + short + ")"
}

// zone is a node's label "zone": as declared, else as the swarm has it.
func zone(n *cluster.Node) string {
	if n.Declared.Labels != nil {
		return zoneOf(n.Declared.Labels)
	}
	if n.Entry != nil {
		return zoneOf(n.Entry.Labels)
	}
	return ""
}

// longestZone bounds what a picture keeps of a label.
const longestZone = 64

func zoneOf(labels map[string]string) string {
	zone := []rune(strings.TrimSpace(labels["zone"]))
	return string(zone[:min(longestZone, len(zone))])
}
