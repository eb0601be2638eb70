package shape

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// promote plans that workers become managers, one after the other.
func (s *changePlanner) promote() {
	for _, n := range s.Cluster.Membership.Nodes {
		if !s.TargetFlagCoversNode(n.Declared.Name) || !n.IsManager() || n.Entry == nil || n.Doubt != nil || s.Cluster.Drift.IsConsideredDead(n) || s.moving(n) || cluster.RoleDifference(n) == "" {
			continue
		}
		if n.AwaitsRaftAdmission() {
			continue // it is promoted already
		}
		if u := unpromotable(n); u != nil {
			s.refuseGoal(cluster.GoalRole(n), n.Declared.Name, *u)
			continue
		}
		s.goalsReachedBySteps[cluster.GoalRole(n)] = true
		s.addStepChangingSwarmNode(n.Entry, n, document.Step{Kind: document.Promote, Risk: document.Safe, TimeoutSeconds: draft.Seconds(roleTimeout)},
			"%s Promotes it. It then counts for the quorum", cluster.RoleDifference(n))
	}
}

// unpromotable says why a worker does not become a manager as it is, nil if it can: it
// would be a voter from the first moment on, up or not.
func unpromotable(n *cluster.Node) *cluster.Unmet {
	name, difference := n.Declared.Name, cluster.RoleDifference(n)
	if !n.IsReady() {
		return &cluster.Unmet{Code: diag.NodeDiffers, Remedy: "Bring that node back, then plan again.",
			Reason: fmt.Sprintf("%s It is not promoted, because the swarm sees it as %s, and a manager that is not up only weakens the quorum.", difference, cmp.Or(n.Entry.Status, "unknown"))}
	}
	if have := n.OtherAddress(); have != "" {
		return &cluster.Unmet{Code: diag.NodeDiffers, Remedy: fmt.Sprintf("If the configuration is wrong, "+
			"correct the node's address. Otherwise make %s leave the swarm, "+
			"and the next plan joins it as a manager at %s. Type on %[1]s: docker swarm leave", name,
			n.Declared.Address),
			Reason: fmt.Sprintf("%s It is not promoted, because it has the address %s in the swarm, but is declared with %s.", difference, have, n.Declared.Address)}
	}
	if skew := n.Host.ClockSkew.Abs(); n.Host.Looked == state.Present && skew > cluster.MaxSkew {
		return &cluster.Unmet{Code: diag.ClockSkew, Remedy: diag.Remedy(diag.ClockSkew),
			Reason: fmt.Sprintf("%s It is not promoted, because its clock is %s off.", difference, words.Span(skew))}
	}
	return nil
}

// drop is an entry that is to be no manager, or to go.
type drop struct {
	entry  *state.SwarmNode
	node   *cluster.Node // nil where no node block declares it
	goal   cluster.Goal  // of the difference
	why    string        // a sentence
	remove bool
	done   bool // it is no manager any more, by the plan's steps, or never was
}

// findDrops gathers what is declared otherwise than a manager, what is taken for dead,
// what prune_nodes wants out, and what hosts had before they were wiped.
func (s *changePlanner) findDrops() {
	// What is not declared is removed before what is dead: with its entry gone a dead
	// node could not be told apart from the rest any more.
	for _, m := range s.Cluster.Drift.EntriesToPrune() {
		if !s.TargetFlagCoversNode("") {
			break
		}
		s.demotionsAndRemovals = append(s.demotionsAndRemovals, &drop{entry: m, goal: cluster.GoalRemoved(s.Cluster.Membership, m), remove: true,
			why: fmt.Sprintf("%s %s is not in the configuration, and cluster.prune_nodes is set. The swarm sees it as %s.", words.Capital(m.Role), s.Cluster.Membership.DescribeEntry(m, nil), cmp.Or(m.Status, "unknown"))})
	}
	for _, n := range s.Cluster.Membership.Nodes {
		if !s.TargetFlagCoversNode(n.Declared.Name) {
			continue
		}
		switch {
		case n.Doubt != nil || len(n.Rivals) > 0 || n.AwaitsRaftAdmission():
		case s.Cluster.Drift.IsConsideredDead(n):
			u := s.Cluster.Drift.DeadNodeDifference(n)
			s.demotionsAndRemovals = append(s.demotionsAndRemovals, &drop{entry: n.Entry, node: n, goal: u.About, why: u.Reason, remove: true})
		case n.Entry != nil && n.Declared.Role == schema.RoleWorker && cluster.RoleDifference(n) != "":
			s.demotionsAndRemovals = append(s.demotionsAndRemovals, &drop{entry: n.Entry, node: n, goal: cluster.GoalRole(n), why: cluster.RoleDifference(n)})
		}
		for _, m := range s.Cluster.Membership.OldEntries(n) {
			listed := func(d *drop) bool { return d.entry.ID == m.ID } // as another host's, whose address it has
			joins := n.Fresh() && hosts.CheckJoinable(s.Cluster.Membership, n) == nil && s.restores.Refill.JoinRefusal(n) == nil
			if !slices.ContainsFunc(s.demotionsAndRemovals, listed) && (n.Entry != nil || joins) {
				why := fmt.Sprintf("%s no longer uses its old node entry %s.", n.Declared.Name, m.ID)
				if len(n.Declared.Replaces) > 0 && m.Hostname != n.Host.Hostname {
					why = fmt.Sprintf("%s takes the place of the lost host %s, whose node entry is %s.", n.Declared.Name, m.Hostname, m.ID)
				}
				s.demotionsAndRemovals = append(s.demotionsAndRemovals, &drop{entry: m, node: n, goal: cluster.GoalRemoved(s.Cluster.Membership, m), remove: true, why: why})
			}
		}
	}
	for _, d := range s.demotionsAndRemovals {
		d.done = !cluster.IsVoter(d.entry)
		if d.done && !d.remove {
			s.refuseGoal(d.goal, d.node.Declared.Name, cluster.Unmet{Code: diag.NodeDiffers,
				Reason: d.why + " It is not a voting member of the quorum, so the swarm can't demote it.",
				Remedy: cluster.OnManager("docker node rm --force "+s.Cluster.Membership.UniqueHostnameOrID(d.entry)) + " (then plan again)"})
		}
	}
}

// demoteDead takes managers that are down out of the quorum, which makes it smaller
// and loses none that is up.
func (s *changePlanner) demoteDead() {
	for _, d := range s.demotionsAndRemovals {
		if !d.done && !s.Sim.Up(d.entry.ID) {
			s.demote(d)
		}
	}
}

// demote plans that an entry is no manager any more, or says why it stays one.
func (s *changePlanner) demote(d *drop) {
	if u := s.undemotable(d.entry, d.node, true); u != nil {
		u.Reason = d.why + " " + u.Reason
		node := ""
		if d.node != nil {
			node = d.node.Declared.Name
		}
		s.refuseGoal(d.goal, node, *u)
		return
	}
	d.done = true
	if !d.remove {
		s.goalsReachedBySteps[d.goal] = true
	}
	s.addStepChangingSwarmNode(d.entry, d.node, document.Step{Kind: document.Demote, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(roleTimeout)}, "%s %s", d.why, s.demoted(d.entry))
}

// demoted says what the demotion of a manager is for the quorum.
func (s *changePlanner) demoted(m *state.SwarmNode) string {
	switch {
	case !s.Sim.Up(m.ID):
		return "Demotes it: it is down, and without it the quorum needs fewer managers"
	case s.Sim.Leads(m.ID):
		return "Demotes it last, because it is the leader. The others elect a new one within seconds"
	}
	return "Demotes it. The other managers are still a quorum"
}

// undemotable says why a manager stays one, nil where it need not. Only for a while,
// as in a move, there may be fewer managers than are declared.
func (s *changePlanner) undemotable(m *state.SwarmNode, n *cluster.Node, forGood bool) *cluster.Unmet {
	rest, name := s.Sim.Tally().Without(s.Sim.Up(m.ID)), s.Cluster.Membership.DescribeEntry(m, n)
	switch {
	case rest.Up == 0:
		return &cluster.Unmet{Code: diag.QuorumWouldBeLost, Remedy: "Declare another manager and let it join first.",
			Reason: fmt.Sprintf("%s can't be demoted, because it is the only manager that is up.", name)}
	case rest.Spare() < 0:
		return &cluster.Unmet{Code: diag.QuorumWouldBeLost, Remedy: s.missing(),
			Reason: fmt.Sprintf("%s can't be demoted now, because the quorum would be lost: %d of %d managers would be up, and %d are needed.",
				name, rest.Up, rest.Managers, rest.Needed())}
	case forGood && s.Sim.Up(m.ID) && rest.Up < len(s.Cluster.Membership.Managers()):
		return &cluster.Unmet{Code: diag.ManagersFirst, Remedy: s.missing(),
			Reason: fmt.Sprintf("%s is demoted only when the new managers are up: %d would be left, and %d are declared.",
				name, rest.Up, len(s.Cluster.Membership.Managers()))}
	}
	return nil
}

// missing says which managers are to be brought back: those that are not up when the
// plan comes here.
func (s *changePlanner) missing() string {
	var list []string
	for _, n := range s.Cluster.Membership.Managers() {
		if id := s.Sim.ID(n.Declared.Name); !s.Sim.Up(id) {
			list = append(list, fmt.Sprintf("%s is %s (%s)", n.Declared.Name, n.State.State, strings.TrimSuffix(n.State.Reason, ".")))
		}
	}
	for _, v := range s.Cluster.Quorum.Voters {
		if v.Node == nil && s.Sim.Votes(v.ID) && !s.Sim.Up(v.ID) {
			list = append(list, v.Label()+" is unreachable")
		}
	}
	if len(list) == 0 {
		return "Bring the missing managers back, then plan again."
	}
	return "Bring the missing managers back, then plan again: " + strings.Join(list, "; ") + "."
}
