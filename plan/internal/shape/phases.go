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

// Planner adds the steps that change a swarm's nodes and settings to a plan.
type Planner struct {
	*draft.Draft
	// UnresolvedConfigDifferences lists the differences between the swarm and the configuration that the plan does not
	// resolve. They are also the last elements of the plan's unmet goals.
	UnresolvedConfigDifferences []cluster.Unmet

	hosts      *hosts.Checks
	restores   *restore.Planner
	restraints NodeChangePrecautions
	// hasComparedNodesAndSettings is set once PlanNodesAndSettings has run, which means that this plan compares the
	// swarm's nodes and settings with the configuration.
	hasComparedNodesAndSettings bool
	// serviceForecasts holds the forecast for each service after the plan's steps.
	serviceForecasts []forecast.Result
}

// NewPlanner returns a Planner that adds its steps to d. restraints holds the precautions that earlier drafts of the
// same plan have shown to be needed.
func NewPlanner(d *draft.Draft, checks *hosts.Checks, restores *restore.Planner, restraints NodeChangePrecautions) *Planner {
	return &Planner{Draft: d, hosts: checks, restores: restores, restraints: restraints}
}

// RefusesNodeChanges reports whether the plan refuses all node changes, because they would make a service lose its data.
func (p *Planner) RefusesNodeChanges() bool { return len(p.restraints.refusalsOfAllNodeChanges) > 0 }

// ChooseRestoresForEmptyHosts determines which data has to be restored on empty hosts before they join. It does nothing
// if this plan can't change nodes.
func (p *Planner) ChooseRestoresForEmptyHosts() {
	if p.nodeChangeBlocker().Reason == "" {
		p.restores.Refill.ChooseDataToRestore()
	}
}

// These timeouts limit the steps that change nodes, including their waits. Drained tasks stop within their own grace
// period, and a forced update follows the service's own update settings.
const (
	roleTimeout      = 120 * time.Second
	leaveTimeout     = 120 * time.Second
	drainTimeout     = 300 * time.Second
	rebalanceTimeout = 1800 * time.Second
)

// changePlanner turns the differences between the swarm and the configuration into steps, in an order that keeps a
// quorum after every step.
type changePlanner struct {
	*Planner
	// goalsReachedBySteps is the set of goals that the planned steps reach.
	goalsReachedBySteps map[cluster.Goal]bool
	// refusalByGoal maps a goal to the reason why no step reaches it. The plan reports that reason instead of the
	// difference.
	refusalByGoal map[cluster.Goal]cluster.Unmet
	// demotionsAndRemovals lists the node entries that are to be demoted or removed.
	demotionsAndRemovals []*drop
	// managersChangingAddress lists the managers that leave the swarm and join it again in order to change to their
	// declared address.
	managersChangingAddress []*cluster.Node
	// joiningNodeNames is the set of the names of the nodes that join in this plan, so that their observed node IDs do not
	// apply.
	joiningNodeNames map[string]bool
	// newNodesToRebalanceOnto lists the newly joined nodes over which services are to be rebalanced.
	newNodesToRebalanceOnto []newcomer
}

func (p *Planner) newChangePlanner() *changePlanner {
	return &changePlanner{
		Planner:             p,
		goalsReachedBySteps: map[cluster.Goal]bool{},
		refusalByGoal:       map[cluster.Goal]cluster.Unmet{},
		joiningNodeNames:    map[string]bool{},
	}
}

// PlanNodesAndSettings adds the steps that bring the swarm's nodes and settings in line with the configuration, and an unmet goal
// for each difference that remains.
//
// Due backups must be planned before it, for two reasons. The previous state is then saved in case a change turns out
// to be a mistake. And the manager for a backup is chosen among the observed managers, which excludes joining hosts.
func (p *Planner) PlanNodesAndSettings() {
	s := p.newChangePlanner()
	wait := p.nodeChangeBlocker()
	p.hasComparedNodesAndSettings = true
	if refusals := p.restraints.refusalsOfAllNodeChanges; len(refusals) > 0 {
		for _, u := range refusals {
			p.AddUnmetGoal(u)
		}
		return
	}
	if wait.Reason == "" && p.Cluster.Quorum.IsSwarmUsable() {
		s.addChangesInSafeOrder()
	}
	for _, u := range p.Cluster.Drift.NeededUndeclaredLabelDifferences() {
		if p.TargetFlagCoversNode(u.Node) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: u.Code, Node: u.Node, Text: u.Reason, Remedy: u.Remedy})
		}
	}
	for _, u := range p.Cluster.Drift.Differences() {
		if !p.TargetFlagCoversNode(u.Node) {
			continue
		}
		switch r, refused := s.refusalByGoal[u.About]; {
		case s.goalsReachedBySteps[u.About] || p.isResolvedByRecovery(u) || p.isMissingManagerReported(u):
			continue
		case refused:
			u = r
		case wait.Reason != "" && u.Code != diag.PortClosed:
			u.Reason, u.Remedy = u.Reason+" "+wait.Reason, wait.Remedy
		}
		p.UnresolvedConfigDifferences = append(p.UnresolvedConfigDifferences, u)
		p.AddUnmetGoal(u)
	}
}

// addChangesInSafeOrder adds all changes of nodes and settings in a safe order. Dead managers are demoted first, because that can
// only help the quorum. New managers join before old ones leave. A manager changes its address while the swarm has the
// most managers. The leader is demoted last, and services are rebalanced only after all new nodes have joined.
func (s *changePlanner) addChangesInSafeOrder() {
	s.findDrops()
	s.findMoves()
	s.updateSwarm(s.Cluster.Declared, s.Cluster.Observed, s.Cluster.Quorum.PreferredManager())
	s.demoteDead()
	s.restores.Refill.AddStepsBeforeJoin()
	s.addDataNodeConstraintSteps()
	s.joinHosts()
	s.promote()
	s.updateNodes()
	s.replaceManagers()
	s.removeEntries()
	s.restores.Refill.AddStepsAfterJoin()
	s.rebalance()
	s.addServiceWaitStep()
}

// nodeChangeBlocker returns the reason why this plan can't change nodes or settings, with what to do first. The
// result's Reason is "" if the plan can change them.
func (p *Planner) nodeChangeBlocker() cluster.Unmet {
	switch {
	case p.RefusesNodeChanges():
		return p.restraints.refusalsOfAllNodeChanges[0]
	case p.Plan.Recovery != nil || p.In.Restore != "":
		return cluster.Unmet{Reason: "This is changed after the recovery.", Remedy: "Run requeen apply, then plan again."}
	case p.IsAnotherRunActive():
		return cluster.Unmet{
			Reason: "Nothing is changed while another run is in progress on " + words.List(p.NodesWithOtherActiveRun) + ".",
			Remedy: diag.Remedy(diag.RunInProgress),
		}
	case p.Sim.Margin().Spare < 0:
		return cluster.Unmet{
			Reason: "Nothing is changed until a quorum of managers can be reached.",
			Remedy: "Bring the missing managers back first, then plan again.",
		}
	case p.In.NoLock && len(p.Cluster.Declared.Repositories) > 0:
		return cluster.Unmet{
			Reason: "This change needs a lock, which -lock=false does not take: " +
				"without it, two runs could demote two managers.",
			Remedy: diag.Remedy(diag.LockNeeded),
		}
	}
	return cluster.Unmet{}
}

// isMissingManagerReported reports whether u is about a manager that has not joined, and the recovery has already added
// an unmet goal for that manager.
func (p *Planner) isMissingManagerReported(u cluster.Unmet) bool {
	isGone := func(o cluster.Unmet) bool { return o.About == cluster.GoalManager(u.Node) }
	return u.About == cluster.GoalJoined(u.Node) && slices.ContainsFunc(p.Plan.Unmet, isGone)
}

// isResolvedByRecovery reports whether the plan's recovery already resolves a difference, by joining the node or by
// removing its entry.
func (p *Planner) isResolvedByRecovery(u cluster.Unmet) bool {
	if p.Plan.Recovery == nil {
		return false
	}
	if u.Node != "" && u.About == cluster.GoalJoined(u.Node) && p.hosts.HasJoinStep(u.Node) {
		return true
	}
	for _, s := range p.Plan.Steps {
		m := p.Cluster.Membership.SwarmEntryByID(s.Entry)
		if m != nil && s.Kind == document.RemoveNode && u.About == cluster.GoalRemoved(p.Cluster.Membership, m) {
			return true
		}
	}
	return false
}

// addStepOnNode appends a step that runs on a declared node. format and args give the step's description.
func (s *changePlanner) addStepOnNode(n *cluster.Node, step document.Step, format string, args ...any) {
	step.Node, step.Reason = n.Declared.Name, words.Sentence(fmt.Sprintf(format, args...))
	if step.Kind != document.Join && !s.joiningNodeNames[n.Declared.Name] {
		step.NodeID = cmp.Or(n.NodeID(), n.State.NodeID)
	}
	s.AppendStep(step)
}

// addStepChangingSwarmNode appends a step that changes the swarm's node entry m. n is the corresponding declared node, or nil if
// no node block declares it.
func (s *changePlanner) addStepChangingSwarmNode(
	m *state.SwarmNode, n *cluster.Node, step document.Step, format string, args ...any,
) {
	step.Entry = m.ID
	if step.Change != nil {
		step.OldNode = oldValues(m, step.Change)
	}
	if n != nil {
		if held := s.Cluster.Observed.Swarm.ServicesWithVolumesOn(m.ID); len(held) > 0 && step.Kind == document.UpdateNode &&
			step.Risk == document.Interrupts {
			step.Notice = "Idle containers protect the volumes of " + words.Some(held) + " from a prune, " +
				"until no service waits for the node."
		}
		s.addStepOnNode(n, step, format, args...)
		return
	}
	step.NodeID, step.Host, step.Reason = m.ID, m.Hostname, words.Sentence(fmt.Sprintf(format, args...))
	s.AppendStep(step)
}

// refuseGoal records why no step reaches a goal, so that the plan reports that reason.
func (s *changePlanner) refuseGoal(goal cluster.Goal, node string, u cluster.Unmet) {
	u.About, u.Node = goal, node
	s.refusalByGoal[goal] = u
}

// Summary returns the part of the plan's summary that lists the changes of nodes and settings, or "" if there are none.
// It groups consecutive steps of the same kind, and counts the labelling of a joining host as part of its join.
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
		if s.Purpose() != document.ForShape || s.Kind.Judges() || s.Kind == document.UpdateNode && s.Entry == "" {
			continue
		}
		name := s.Where()
		switch m := p.Cluster.Membership.SwarmEntryByID(s.Entry); {
		case s.Tie != nil:
			name = s.Tie.Service
		case s.Service != "":
			name = s.Service
		case s.Node == "" && m != nil:
			name = p.Cluster.Membership.DescribeEntry(m, nil)
		}
		if next := draft.StepSummaryVerb(s); next != does {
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
