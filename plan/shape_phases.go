package plan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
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
