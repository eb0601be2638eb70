package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// How long steps on the cluster's shape may take, their waits included. Tasks that are
// drained end by their own grace, and a service that is updated with force goes by its
// own pace.
const (
	roleTimeout      = 120 * time.Second
	leaveTimeout     = 120 * time.Second
	drainTimeout     = 300 * time.Second
	rebalanceTimeout = 1800 * time.Second
)

// shaping turns what the swarm has otherwise than it is declared into steps, in an
// order that keeps a quorum at each of them.
type shaping struct {
	*planner
	reached map[cluster.Goal]bool  // the goals of the differences that steps reach
	refused map[cluster.Goal]Unmet // by goal: why no step reaches it, in place of the difference
	drops   []*drop
	moves   []*cluster.Node // managers that leave and join again at their declared address
	left    map[string]bool
	news    []newcomer // nodes over which services are to be spread
}

// shape plans the steps that bring the swarm to its declared shape, and names what
// none of them reaches. Backups that are due come before: what was is then kept
// somewhere, should a change turn out to be a mistake; and a backup's manager is
// chosen among those that were looked at, which no host that joins has been.
func (p *planner) shape() {
	s := &shaping{planner: p, reached: map[cluster.Goal]bool{}, refused: map[cluster.Goal]Unmet{}, left: map[string]bool{}}
	wait := p.shapeWaits()
	p.isShaped = true
	if refusals := p.restraints.refusals; len(refusals) > 0 {
		for _, u := range refusals {
			p.unmet(u)
		}
		return
	}
	if wait.Reason == "" && p.cluster.Usable() {
		s.steps()
	}
	for _, u := range p.cluster.Differences() {
		if !p.wantsNode(u.Node) {
			continue
		}
		switch r, refused := s.refused[u.About]; {
		case s.reached[u.About] || p.byRecovery(u):
			continue
		case refused:
			u = r
		case wait.Reason != "" && u.Code != diag.PortClosed:
			u.Reason, u.Remedy = u.Reason+" "+wait.Reason, wait.Remedy
		}
		p.differs = append(p.differs, u)
		p.unmet(u)
	}
}

// steps are the steps in their order. What is dead goes first, since that only helps
// the quorum; new managers come before old ones go; a move is made with the most
// managers that there are; the leader is the last to be demoted, and nothing is spread
// over nodes that are yet to come.
func (s *shaping) steps() {
	s.findDrops()
	s.findMoves()
	s.updateSwarm()
	s.demoteDead()
	s.restores.FillSteps()
	s.tieServices()
	s.joinHosts()
	s.promote()
	s.updateNodes()
	s.replaceManagers()
	s.removeEntries()
	s.restores.StartSteps()
	s.rebalance()
	s.awaitServices()
}

// shapeWaits says why the shape is not changed by this plan, with what comes before it.
func (p *planner) shapeWaits() Unmet {
	switch {
	case len(p.restraints.refusals) > 0:
		return p.restraints.refusals[0]
	case p.plan.Recovery != nil || p.in.Restore != "":
		return Unmet{Reason: "This is changed after the recovery.", Remedy: "Run requeen apply, then plan again."}
	case len(p.busy) > 0:
		return Unmet{Reason: "Nothing is changed while another run is at work on " + words.List(p.busy) + ".", Remedy: diag.Remedy(diag.RunInProgress)}
	case p.sim.Margin().Spare < 0:
		return Unmet{Reason: "Nothing is changed until a quorum of managers can be reached.", Remedy: "Bring the missing managers back first, then plan again."}
	case p.in.NoLock && len(p.cluster.Declared.Repositories) > 0:
		return Unmet{Reason: "This change needs a lock, which -lock=false does not take: without it, two runs could demote two managers.", Remedy: diag.Remedy(diag.LockNeeded)}
	}
	return Unmet{}
}

// byRecovery tells whether steps of the recovery reach a difference.
func (p *planner) byRecovery(u Unmet) bool {
	if p.plan.Recovery == nil {
		return false
	}
	if u.Node != "" && u.About == cluster.GoalJoined(u.Node) && p.joins(u.Node) {
		return true
	}
	for _, s := range p.plan.Steps {
		if m := p.cluster.EntryOf(s.Entry); m != nil && s.Kind == RemoveNode && u.About == cluster.GoalRemoved(p.cluster, m) {
			return true
		}
	}
	return false
}

// shapes tells whether the plan changes the cluster's shape.
func (p *planner) shapes() bool { return slices.ContainsFunc(p.plan.Steps, Step.Shapes) }

// on appends a step on a declared node.
func (s *shaping) on(n *cluster.Node, step Step, format string, args ...any) {
	step.Node, step.Reason = n.Declared.Name, words.Sentence(fmt.Sprintf(format, args...))
	if step.Kind != Join && !s.left[n.Declared.Name] {
		step.NodeID = cmp.Or(n.NodeID(), n.State.NodeID)
	}
	s.append(step)
}

// at appends a step on an entry, whose node is nil where no node block declares it.
func (s *shaping) at(m *state.SwarmNode, n *cluster.Node, step Step, format string, args ...any) {
	step.Entry = m.ID
	if n != nil {
		s.on(n, step, format, args...)
		return
	}
	step.NodeID, step.Host, step.Reason = m.ID, m.Hostname, words.Sentence(fmt.Sprintf(format, args...))
	s.append(step)
}

// refuse keeps a difference unmet, with the reason.
func (s *shaping) refuse(goal cluster.Goal, node string, u Unmet) {
	u.About, u.Node = goal, node
	s.refused[goal] = u
}

func (p *planner) leaveHazard(s Step) {
	if entry := p.cluster.EntryOf(s.Entry); entry != nil && entry.RunningTasks > 0 {
		p.hazard(diag.TasksOnManager, s.ID, s.Node, "%s on %s and %s when it leaves", words.Capital(words.Count(entry.RunningTasks, "task runs", "tasks run")), s.Where(), words.Plural(entry.RunningTasks, "ends", "end"))
	}
}

func (p *planner) settingsHazards(s Step) {
	p.autolockHazard(s)
	if s.Settings.HeartbeatTick != nil || s.Settings.ElectionTick != nil {
		p.hazard(diag.TicksAreEngines, s.ID, s.Node, "This changes the ticks in the swarm's settings only. Each manager keeps the pace from its own engine configuration")
	}
}

// spareHazard tells that no manager may fail from a step on, where that is news.
func (p *planner) spareHazard(s Step) {
	if !s.Shapes() || s.Join != nil && s.Join.Role != schema.RoleManager {
		return
	}
	m, before := s.Margin, p.was
	if s.ID > 1 {
		before = p.plan.Steps[s.ID-2].Margin
	}
	switch {
	case m == before || m.Spare > 0:
	case m.Managers == 1:
		p.hazard(diag.SingleManager, s.ID, s.Node, "After this step the swarm has only one manager. If its host dies, only the backups are left")
	case before.Spare == 0 && m.Managers < before.Managers: // one that was down goes: it was so before
	default:
		p.hazard(diag.NoSpareManager, s.ID, s.Node, "After this step %d of %d managers are up, which is just enough. If one more fails, nothing can be deployed until it is back", m.Up, m.Managers)
	}
}

func (p *planner) removalHazard(s Step) {
	entry := p.cluster.EntryOf(s.Entry)
	if !s.Shapes() || entry == nil || s.Risk == Safe {
		return
	}
	text := fmt.Sprintf("%s (node %s) is removed by force, and can't come back with its certificate", s.Where(), s.Entry)
	p.hazard(diag.EntryRemoved, s.ID, s.Node, "%s", text)
}

func (p *planner) autolockHazard(s Step) {
	switch on := s.Settings.Autolock; {
	case on == nil:
	case !*on:
		p.hazard(diag.AutolockOff, s.ID, s.Node, "Auto-lock is turned off. Anyone who gets a manager's disk can then read the swarm's secrets")
	case s.KeyTo == nil:
		_, lacking := p.keyTo()
		text := "Auto-lock is turned on, but the new unlock key is not saved anywhere, because " + lacking
		if p.cluster.Declared.Cluster.UnlockKey.Set() {
			text += ", and cluster.unlock_key is another one"
		}
		p.hazard(diag.UnlockKeyToFetch, s.ID, s.Node, "%s. Save it while a manager is up. On a manager: docker swarm unlock-key", text)
	}
}

// strangerHazard names the nodes of the swarm that are not declared and stay. Managers
// among them are told one by one, since they count for the quorum. Where no worker is
// declared the configuration is about the managers, and workers are no news.
func (p *planner) strangerHazard() {
	if p.cluster.Declared.Cluster.PruneNodes || len(p.cluster.Workers()) == 0 {
		return
	}
	var list []string
	for _, m := range p.cluster.Strangers() {
		if !cluster.IsVoter(m) {
			list = append(list, cmp.Or(m.Hostname, m.ID))
		}
	}
	if len(list) > 0 {
		p.hazard(diag.UndeclaredNode, 0, "", "%s of the swarm %s not in the configuration: %s", words.Count(len(list), "node", "nodes"), words.Plural(len(list), "is", "are"), words.Some(list))
	}
}

// shapeSummary names the steps on the cluster's shape, alike ones together. What gives
// a host that joins its labels is part of its join.
func (p *planner) shapeSummary() string {
	var parts, names []string
	does, seen := "", map[string]bool{}
	flush := func() {
		if len(names) > 0 {
			parts = append(parts, does+" "+words.Some(names))
		}
		names, seen = nil, map[string]bool{}
	}
	for _, s := range p.plan.Steps {
		if !s.Shapes() || s.Kind.Judges() || s.Kind == UpdateNode && s.Entry == "" {
			continue
		}
		name := s.Where()
		switch m := p.cluster.EntryOf(s.Entry); {
		case s.Tie != nil:
			name = s.Tie.Service
		case s.Service != "":
			name = s.Service
		case s.Node == "" && m != nil:
			name = p.cluster.Called(m, nil)
		}
		if next := verb(s); next != does {
			flush()
			does = next
		}
		if !seen[name] {
			names = append(names, name)
		}
		seen[name] = true
	}
	flush()
	if len(parts) == 0 {
		return ""
	}
	return "changes to the cluster: " + strings.Join(parts, ", ")
}

// zoneLabel is the label of a node block that names the zone of its host.
const zoneLabel = "zone"

// zoneHazard warns when the loss of one zone would lose the quorum of the declared
// managers. Where no manager declares its zone nothing is said, and of one or two
// managers neither, which bear no loss wherever they stand.
func (p *planner) zoneHazard() {
	managers := p.cluster.Managers()
	in := map[string]int{} // managers by zone, zones without one among them
	for _, n := range p.cluster.Nodes {
		if zone := n.Declared.Labels[zoneLabel]; zone != "" {
			in[zone] += 0
		}
	}
	var silent []string
	for _, n := range managers {
		if zone := n.Declared.Labels[zoneLabel]; zone != "" {
			in[zone]++
		} else {
			silent = append(silent, n.Declared.Name)
		}
	}
	total := len(managers)
	if total < 3 || len(silent) == total {
		return
	}
	zones := sortedZones(in)
	worst := zones[0]
	switch left := (cluster.Tally{Managers: total, Up: total - in[worst]}); {
	case left.Spare() < 0:
		p.hazard(diag.ZoneLosesQuorum, 0, "", "If zone %s fails, %d of %d managers are left, and %d are needed. The managers are spread %s over the zones now (labels.zone: %s). %s",
			worst, left.Up, total, left.Needed(), spread(in), inZones(in, zones), better(total, len(in)))
	case len(silent) > 0:
		p.hazard(diag.ZoneLosesQuorum, 0, "", "%s no labels.zone, unlike the other managers. So it is not known whether the swarm survives the loss of a zone", words.List(silent)+" "+words.Plural(len(silent), "declares", "declare"))
	}
}

// sortedZones are the zones, the fullest first.
func sortedZones(in map[string]int) []string {
	return slices.SortedFunc(maps.Keys(in), func(a, b string) int { return cmp.Or(in[b]-in[a], strings.Compare(a, b)) })
}

// spread is a distribution as people write it: "2-1-0".
func spread(in map[string]int) string {
	counts := lists.Map(sortedZones(in), func(zone string) string { return strconv.Itoa(in[zone]) })
	return strings.Join(counts, "-")
}

func inZones(in map[string]int, zones []string) string {
	parts := lists.Map(zones, func(zone string) string { return fmt.Sprintf("%d in %s", in[zone], zone) })
	return strings.Join(parts, ", ")
}

// better says which distribution bears the loss of any zone.
func better(managers, zones int) string {
	even := map[int]string{3: "1-1-1", 5: "2-2-1", 6: "2-2-2", 7: "3-2-2"}[managers]
	way := fmt.Sprintf("%s survives the loss of any zone", even)
	switch {
	case managers == 4:
		way = "Three managers as 1-1-1 or five as 2-2-1 survive the loss of any zone"
	case even == "":
		way = "Seven managers as 3-2-2 survive the loss of any zone"
	}
	if zones < 3 {
		return "With two zones, the loss of the wrong one always stops the swarm. With a third zone, " + strings.ToLower(way[:1]) + way[1:]
	}
	return way
}
