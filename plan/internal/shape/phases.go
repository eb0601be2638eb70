package shape

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/restore"
)

// Planner adds the changes of nodes and settings to a plan.
type Planner struct {
	*draft.Draft
	Differs []cluster.Unmet // the last of the plan's unmet goals

	hosts      *hosts.Checks
	restores   *restore.Planner
	restraints Restraints
	isShaped   bool // the plan compares the swarm's shape with the configuration
	// results are the services of World.
	results []forecast.Result
}

// NewPlanner returns the Planner of a draft, with the restraints that earlier drafts have shown to be needed.
func NewPlanner(d *draft.Draft, checks *hosts.Checks, restores *restore.Planner, restraints Restraints) *Planner {
	return &Planner{Draft: d, hosts: checks, restores: restores, restraints: restraints}
}

// IsRefused reports whether no node is changed, because a service would lose its data.
func (p *Planner) IsRefused() bool { return len(p.restraints.refusals) > 0 }

// FindRefill finds out which data the empty hosts get, if they may join in this plan.
func (p *Planner) FindRefill() {
	if p.shapeWaits().Reason == "" {
		p.restores.Refill.PlanRefill()
	}
}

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
	*Planner
	reached map[cluster.Goal]bool          // the goals of the differences that steps reach
	refused map[cluster.Goal]cluster.Unmet // by goal: why no step reaches it, in place of the difference
	drops   []*drop
	moves   []*cluster.Node // managers that leave and join again at their declared address
	left    map[string]bool
	news    []newcomer // nodes over which services are to be spread
}

func (p *Planner) newShaping() *shaping {
	return &shaping{Planner: p, reached: map[cluster.Goal]bool{}, refused: map[cluster.Goal]cluster.Unmet{}, left: map[string]bool{}}
}

// PlanShape plans the steps that bring the swarm to its declared shape, and names what
// none of them reaches. Backups that are due come before: what was is then kept
// somewhere, should a change turn out to be a mistake; and a backup's manager is
// chosen among those that were looked at, which no host that joins has been.
func (p *Planner) PlanShape() {
	s := p.newShaping()
	wait := p.shapeWaits()
	p.isShaped = true
	if refusals := p.restraints.refusals; len(refusals) > 0 {
		for _, u := range refusals {
			p.Unmet(u)
		}
		return
	}
	if wait.Reason == "" && p.Cluster.Quorum.IsSwarmUsable() {
		s.steps()
	}
	for _, u := range p.Cluster.Drift.KeptLabelDifferences() {
		if p.WantsNode(u.Node) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: u.Code, Node: u.Node, Text: u.Reason, Remedy: u.Remedy})
		}
	}
	for _, u := range p.Cluster.Drift.Differences() {
		if !p.WantsNode(u.Node) {
			continue
		}
		switch r, refused := s.refused[u.About]; {
		case s.reached[u.About] || p.byRecovery(u) || p.isReportedAsGone(u):
			continue
		case refused:
			u = r
		case wait.Reason != "" && u.Code != diag.PortClosed:
			u.Reason, u.Remedy = u.Reason+" "+wait.Reason, wait.Remedy
		}
		p.Differs = append(p.Differs, u)
		p.Unmet(u)
	}
}

// steps are the steps in their order. What is dead goes first, since that only helps
// the quorum; new managers come before old ones go; a move is made with the most
// managers that there are; the leader is the last to be demoted, and nothing is spread
// over nodes that are yet to come.
func (s *shaping) steps() {
	s.findDrops()
	s.findMoves()
	s.updateSwarm(s.Cluster.Declared, s.Cluster.Observed, s.Cluster.Quorum.PreferredManager())
	s.demoteDead()
	s.restores.Refill.FillSteps()
	s.tieServices()
	s.joinHosts()
	s.promote()
	s.updateNodes()
	s.replaceManagers()
	s.removeEntries()
	s.restores.Refill.StartSteps()
	s.rebalance()
	s.awaitServices()
}

// shapeWaits says why the shape is not changed by this plan, with what comes before it.
func (p *Planner) shapeWaits() cluster.Unmet {
	switch {
	case p.IsRefused():
		return p.restraints.refusals[0]
	case p.Plan.Recovery != nil || p.In.Restore != "":
		return cluster.Unmet{Reason: "This is changed after the recovery.", Remedy: "Run requeen apply, then plan again."}
	case p.IsBusy():
		return cluster.Unmet{Reason: "Nothing is changed while another run is at work on " + words.List(p.Busy) + ".", Remedy: diag.Remedy(diag.RunInProgress)}
	case p.Sim.Margin().Spare < 0:
		return cluster.Unmet{Reason: "Nothing is changed until a quorum of managers can be reached.", Remedy: "Bring the missing managers back first, then plan again."}
	case p.In.NoLock && len(p.Cluster.Declared.Repositories) > 0:
		return cluster.Unmet{Reason: "This change needs a lock, which -lock=false does not take: without it, two runs could demote two managers.", Remedy: diag.Remedy(diag.LockNeeded)}
	}
	return cluster.Unmet{}
}

// isReportedAsGone reports whether the recovery has already said why a manager does not join.
func (p *Planner) isReportedAsGone(u cluster.Unmet) bool {
	isGone := func(o cluster.Unmet) bool { return o.About == cluster.GoalManager(u.Node) }
	return u.About == cluster.GoalJoined(u.Node) && slices.ContainsFunc(p.Plan.Unmet, isGone)
}

// byRecovery tells whether steps of the recovery reach a difference.
func (p *Planner) byRecovery(u cluster.Unmet) bool {
	if p.Plan.Recovery == nil {
		return false
	}
	if u.Node != "" && u.About == cluster.GoalJoined(u.Node) && p.hosts.Joins(u.Node) {
		return true
	}
	for _, s := range p.Plan.Steps {
		if m := p.Cluster.Membership.EntryByID(s.Entry); m != nil && s.Kind == document.RemoveNode && u.About == cluster.GoalRemoved(p.Cluster.Membership, m) {
			return true
		}
	}
	return false
}

// on appends a step on a declared node.
func (s *shaping) on(n *cluster.Node, step document.Step, format string, args ...any) {
	step.Node, step.Reason = n.Declared.Name, words.Sentence(fmt.Sprintf(format, args...))
	if step.Kind != document.Join && !s.left[n.Declared.Name] {
		step.NodeID = cmp.Or(n.NodeID(), n.State.NodeID)
	}
	s.Append(step)
}

// at appends a step on an entry, whose node is nil where no node block declares it.
func (s *shaping) at(m *state.SwarmNode, n *cluster.Node, step document.Step, format string, args ...any) {
	step.Entry = m.ID
	if step.Change != nil {
		step.OldNode = oldValues(m, step.Change)
	}
	if n != nil {
		s.on(n, step, format, args...)
		return
	}
	step.NodeID, step.Host, step.Reason = m.ID, m.Hostname, words.Sentence(fmt.Sprintf(format, args...))
	s.Append(step)
}

// refuse keeps a difference unmet, with the reason.
func (s *shaping) refuse(goal cluster.Goal, node string, u cluster.Unmet) {
	u.About, u.Node = goal, node
	s.refused[goal] = u
}

// Summary names the steps on the cluster's shape, alike ones together. What gives
// a host that joins its labels is part of its join.
func (p *Planner) Summary() string {
	var parts, names []string
	does, seen := "", map[string]bool{}
	flush := func() {
		if len(names) > 0 {
			parts = append(parts, does+" "+words.Some(names))
		}
		names, seen = nil, map[string]bool{}
	}
	for _, s := range p.Plan.Steps {
		if !s.Shapes() || s.Kind.Judges() || s.Kind == document.UpdateNode && s.Entry == "" {
			continue
		}
		name := s.Where()
		switch m := p.Cluster.Membership.EntryByID(s.Entry); {
		case s.Tie != nil:
			name = s.Tie.Service
		case s.Service != "":
			name = s.Service
		case s.Node == "" && m != nil:
			name = p.Cluster.Membership.DescribeEntry(m, nil)
		}
		if next := draft.Verb(s); next != does {
			flush()
			does = next
		}
		if !seen[name] {
			names = append(names, name)
		}
		seen[name] = true
	}
	flush()
	if len(parts) == 0 || p.Plan.Creates() {
		return ""
	}
	return "changes to the cluster: " + strings.Join(parts, ", ")
}
