package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// joinHosts plans that the empty hosts join, once they have their data.
func (s *changePlanner) joinHosts() {
	for _, n := range s.hosts.TargetedNodesInNoSwarm() {
		if u := cmp.Or(hosts.CheckJoinable(s.Cluster.Membership, n), s.restores.Refill.JoinRefusal(n)); u != nil {
			s.refuseGoal(cluster.GoalJoined(n.Declared.Name), n.Declared.Name, *u)
			continue
		}
		s.goalsReachedBySteps[cluster.GoalJoined(n.Declared.Name)] = true
		s.join(n, n.Declared.Name+" is not in the swarm yet", s.Cluster.Membership.OldEntries(n))
	}
}

// join plans that a host joins in its role, at its declared address, and gets the
// labels and the availability that are declared, else those of its entry from before.
func (s *changePlanner) join(n *cluster.Node, why string, old []*state.SwarmNode) {
	change := inherited(s.Cluster.Drift, n, old)
	name := n.Declared.Name
	end := "as a worker"
	if n.IsManager() {
		end = "as a manager, and counts for the quorum from then on"
	}
	s.joiningNodeNames[name] = true
	joins := document.JoinAs{Role: n.Declared.Role, Labels: change.Labels, Availability: change.Availability}
	s.addStepOnNode(n, document.Step{Kind: document.Join, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.JoinTimeout),
		Join: &joins},
		"%s. It joins at %s %s", why, n.Declared.Address, end)
	s.updateNewEntry(n, change)
}

// updateNewEntry plans the labels and the availability of a host that has just come into the swarm.
func (s *changePlanner) updateNewEntry(n *cluster.Node, change document.NodeChange) {
	until := s.markNew(n, &change)
	if what := changeWords(change); what != "" {
		s.addStepOnNode(n, document.Step{Kind: document.UpdateNode, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout), Change: &change}, "Gives %s %s%s", n.Declared.Name, what, until)
	}
}

// inherited is what a host's new entry is to have.
func inherited(drift *cluster.Drift, n *cluster.Node, old []*state.SwarmNode) document.NodeChange {
	c := document.NodeChange{Availability: n.Declared.Availability, Labels: drift.WantedLabels(n, old...)}
	if len(old) > 0 {
		last := old[len(old)-1]
		if c.Availability == "" {
			c.Availability = last.Availability
		}
		if c.Labels == nil {
			c.Labels = cluster.Unmarked(last.Labels)
		}
	}
	if c.Availability == schema.AvailabilityActive {
		c.Availability = "" // every new entry is
	}
	if len(c.Labels) == 0 {
		c.Labels = nil // and has no label
	}
	return c
}

// changeWords says what a change gives, "" where it gives nothing.
func changeWords(c document.NodeChange) string {
	var parts []string
	if c.Availability != "" {
		parts = append(parts, "the availability "+c.Availability)
	}
	if c.Labels != nil {
		labels := lists.Map(cluster.SortedKeys(c.Labels), func(k string) string { return labelWords(k, c.Labels[k]) })
		switch len(labels) {
		case 0:
			parts = append(parts, "no labels")
		case 1:
			parts = append(parts, "the label "+labels[0])
		default:
			parts = append(parts, "the labels "+strings.Join(labels, " "))
		}
	}
	return words.List(parts)
}

// labelWords returns key=value as it may be shown.
func labelWords(key, value string) string {
	return words.Argument(diag.Hide(key + "=" + sensitive.MaskLabelIfSecret(key, value)))
}

// lostLabels returns the labels that a change removes or replaces, as they may be shown.
func lostLabels(c document.NodeChange, m *state.SwarmNode) (list []string) {
	if c.Labels == nil {
		return nil
	}
	have := cluster.Unmarked(m.Labels)
	for _, k := range cluster.SortedKeys(have) {
		if value, stays := c.Labels[k]; !stays || value != have[k] {
			list = append(list, labelWords(k, have[k]))
		}
	}
	return list
}

// oldValues returns what a change replaces in an entry. It adds no secret to the plan.
func oldValues(m *state.SwarmNode, c *document.NodeChange) *document.NodeChange {
	old := &document.NodeChange{Availability: m.Availability}
	if c.Labels == nil {
		return old
	}
	old.Labels = cluster.Unmarked(m.Labels)
	for key, value := range old.Labels {
		if value != c.Labels[key] {
			old.Labels[key] = sensitive.MaskLabelIfSecret(key, value)
		}
	}
	return old
}

// updateNodes plans labels and availability of the nodes that are in the swarm and
// stay, and takes the tasks off workers that go.
func (s *changePlanner) updateNodes() {
	isPaused := func(n *cluster.Node) bool { return n.Declared.Availability == schema.AvailabilityPause }
	others := slices.DeleteFunc(slices.Clone(s.Cluster.Membership.Nodes), isPaused)
	for _, n := range append(lists.Filter(s.Cluster.Membership.Nodes, isPaused), others...) { // a paused node is to get none of the tasks that end
		if !s.TargetFlagCoversNode(n.Declared.Name) || n.Entry == nil || n.Doubt != nil || s.Cluster.Drift.IsConsideredDead(n) || s.moving(n) {
			continue
		}
		change, goals := nodeChange(s.Cluster, n)
		s.findNew(n, &change)
		s.update(n, change, goals)
	}
	for _, d := range s.demotionsAndRemovals {
		if !cluster.IsVoter(d.entry) {
			s.drain(d)
		}
	}
}

// update plans what a node's entry is to have.
func (s *changePlanner) update(n *cluster.Node, change document.NodeChange, goals []cluster.Goal) {
	what := changeWords(change)
	if what == "" {
		return
	}
	what = "gets " + what
	risk, lost := document.Safe, lostLabels(change, n.Entry)
	if len(lost) > 0 {
		what += " and loses " + words.List(lost)
	}
	switch {
	case change.Availability == schema.AvailabilityDrain:
		risk = document.Interrupts
		what += ". Its tasks end"
	case len(lost) > 0 && s.displacesService(n.Entry, change.Labels):
		risk = document.Interrupts
		what += ". Tasks that need " + words.Plural(len(lost), "that label", "one of them") + " have to leave the node"
	}
	for _, goal := range goals {
		s.goalsReachedBySteps[goal] = true
	}
	why := "as declared"
	if len(goals) == 0 {
		why = "to match its old node entry, because an earlier run was interrupted"
	}
	timeout := hosts.NodeTimeout
	if change.Availability == schema.AvailabilityDrain {
		timeout = drainTimeout
	}
	s.addStepChangingSwarmNode(n.Entry, n, document.Step{Kind: document.UpdateNode, Risk: risk, TimeoutSeconds: draft.Seconds(timeout), Change: &change}, "Changes %s %s: it %s", n.Declared.Name, why, what)
}

// displacesService reports whether new labels make a node violate a service's constraint that it satisfies now.
func (s *changePlanner) displacesService(entry *state.SwarmNode, labels map[string]string) bool {
	relabelled := *entry
	relabelled.Labels = labels
	return slices.ContainsFunc(s.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
		violated := placement.UnsatisfiedConstraints(entry, a.Constraints)
		return slices.ContainsFunc(placement.UnsatisfiedConstraints(&relabelled, a.Constraints), func(constraint string) bool {
			return !slices.Contains(violated, constraint)
		})
	})
}

// nodeChange is what a node's entry is to have otherwise, with the goals that this
// reaches. What is not declared comes from an entry that it had before a cut join.
func nodeChange(c *cluster.Cluster, n *cluster.Node) (change document.NodeChange, goals []cluster.Goal) {
	m := n.Entry
	if want := n.Declared.Availability; want != "" && want != m.Availability {
		change.Availability = want
		goals = append(goals, cluster.GoalAvailability(n))
	}
	want, have := c.Drift.WantedAndActualLabels(n)
	if want != nil && !maps.Equal(want, have) {
		change.Labels = maps.Clone(want)
		goals = append(goals, cluster.GoalLabels(n))
	}
	old := c.Membership.OldEntries(n)
	if len(old) == 0 || !n.IsReady() {
		return change, goals
	}
	last := old[len(old)-1]
	if n.Declared.Availability == "" && last.Availability != m.Availability && m.Availability == schema.AvailabilityActive {
		change.Availability = last.Availability
	}
	if want == nil {
		both := cluster.Unmarked(last.Labels)
		maps.Copy(both, have)
		if !maps.Equal(both, have) {
			change.Labels = both
		}
	}
	return change, goals
}

// findMoves gathers the managers that advertise another address than is declared. An
// engine keeps its address for as long as it is in a swarm, so each leaves and joins
// again, under a new node ID. One that a cut plan has marked and demoted is a worker
// by now, and moves on.
func (s *changePlanner) findMoves() {
	for _, n := range s.Cluster.Membership.Nodes {
		if !s.TargetFlagCoversNode(n.Declared.Name) || !n.IsManager() || n.Entry == nil || n.Doubt != nil || s.Cluster.Drift.IsConsideredDead(n) || n.OtherAddress() == "" || cluster.RoleDifference(n) != "" && !isMarked(n) {
			continue
		}
		if u := s.immovable(n); u != nil {
			s.refuseGoal(cluster.GoalAddress(n), n.Declared.Name, *u)
			continue
		}
		s.managersChangingAddress = append(s.managersChangingAddress, n)
	}
}

// isMarked tells whether a plan has begun to move a node.
func isMarked(n *cluster.Node) bool {
	return n.Entry != nil && n.Entry.Labels[state.MovesLabel] == n.Declared.Name
}

// moving tells whether a node leaves and joins again in this plan.
func (s *changePlanner) moving(n *cluster.Node) bool {
	return slices.Contains(s.managersChangingAddress, n)
}

// immovable says why a manager keeps its address whatever the others do.
func (s *changePlanner) immovable(n *cluster.Node) *cluster.Unmet {
	reason := fmt.Sprintf("%s has the address %s in the swarm, but is declared with %s.", n.Declared.Name, n.OtherAddress(), n.Declared.Address)
	v := s.Cluster.Quorum.VoterOf(n)
	switch {
	case v == nil && isMarked(n):
	case v == nil || !v.Up:
		return &cluster.Unmet{Code: diag.NodeDiffers,
			Reason: reason + " To change that, it must leave and join again, but the other managers can't reach it.",
			Remedy: fmt.Sprintf("If the configuration is wrong, correct the node's address. "+
				"Otherwise type on another manager: docker node demote %s; then on %s: docker swarm leave --force. "+
				"The next plan joins it at %s.", s.Cluster.Membership.UniqueHostnameOrID(n.Entry), n.Declared.Name,
				n.Declared.Address)}
	}
	switch {
	case n.Back: // and its engine answers then
	case n.Host.Looked != state.Present || n.Host.Engine.Answered != state.Present || !n.Host.Engine.Active():
		return &cluster.Unmet{Code: diag.NodeDiffers,
			Reason: reason + " To change that, it must leave and join again, but its host can't be reached or its engine takes no part in the swarm.",
			Remedy: fmt.Sprintf("If the configuration is wrong, correct the node's address. "+
				"Otherwise make the host of %s reachable, then plan again.", n.Declared.Name)}
	}
	if u := hosts.CheckJoinable(s.Cluster.Membership, n); u != nil {
		u.Reason = reason + " " + u.Reason
		return u
	}
	return nil
}

// move plans that one manager leaves and joins again at its declared address. Its old
// entry is marked before, so that a plan that is made after a cut knows whose it is,
// and goes once the new one has what it had.
func (s *changePlanner) move(n *cluster.Node) {
	goal := cluster.GoalAddress(n)
	if u := s.undemotable(n.Entry, n, false); u != nil {
		u.Reason = fmt.Sprintf("%s has the address %s in the swarm, but is declared with %s. To change that, it must leave and join again. %s", n.Declared.Name, n.OtherAddress(), n.Declared.Address, u.Reason)
		if s.Sim.Margin().Managers == 1 { // and every join goes to the address that it advertises
			u.Remedy = fmt.Sprintf("If %s still leads to %s, declare another manager and let it join first. "+
				"If it does not, no node can join, and the swarm must be rebuilt at %s: requeen apply -backup, then %s",
				n.OtherAddress(), n.Declared.Name, n.Declared.Address, cmdline.PlanRestore(cmdline.Latest, "swarm"))
		}
		s.refuseGoal(goal, n.Declared.Name, *u)
		change, goals := nodeChange(s.Cluster, n)
		s.findNew(n, &change)
		s.update(n, change, goals)
		return
	}
	s.goalsReachedBySteps[goal] = true
	for _, kept := range s.keptWithJoin(n) {
		s.goalsReachedBySteps[kept] = true
	}
	m, old := n.Entry, *n.Entry
	old.Labels = cluster.Unmarked(m.Labels)
	if marked := maps.Clone(old.Labels); !isMarked(n) {
		marked[state.MovesLabel] = n.Declared.Name
		s.addStepChangingSwarmNode(m, n, document.Step{Kind: document.UpdateNode, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout), Change: &document.NodeChange{Labels: marked}},
			"%s has the address %s, but is declared with %s. To change that, it leaves and joins again. Marks it first (label %s), so that its labels survive an interruption", n.Declared.Name, n.OtherAddress(), n.Declared.Address, state.MovesLabel)
	}
	if cluster.IsVoter(m) {
		s.addStepChangingSwarmNode(m, n, document.Step{Kind: document.Demote, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(roleTimeout)}, "A manager can leave only as a worker. %s", s.demoted(m))
	}
	s.addStepChangingSwarmNode(m, n, document.Step{Kind: document.Leave, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(leaveTimeout)},
		"%s leaves the swarm. Its tasks end", n.Declared.Name)
	s.join(n, fmt.Sprintf("%s has left", n.Declared.Name), []*state.SwarmNode{&old})
	s.addStepChangingSwarmNode(m, n, document.Step{Kind: document.RemoveNode, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout)},
		"Removes the old entry of %s, which is back under a new node ID", n.Declared.Name)
}

// keptWithJoin are the goals that a node reaches by joining anew: what an engine fixes
// then, and its labels and availability.
func (s *changePlanner) keptWithJoin(n *cluster.Node) []cluster.Goal {
	goals := []cluster.Goal{cluster.GoalRole(n), cluster.GoalLabels(n), cluster.GoalAvailability(n)}
	if want := s.Cluster.Declared.Cluster.ListenAddr; want != "" && n.Declared.Role == schema.RoleManager {
		goals = append(goals, cluster.GoalFixed(n, "listen_addr", want))
	}
	if want := s.Cluster.Declared.Cluster.DataPathAddr; want != "" {
		goals = append(goals, cluster.GoalFixed(n, "data_path_addr", want))
	}
	return goals
}

// replaceManagers plans the moves, then the demotions of those that are up, the
// leader's own last.
func (s *changePlanner) replaceManagers() {
	leads := func(id string) bool { return s.Sim.Leads(id) }
	var last []func()
	for _, n := range s.managersChangingAddress {
		if leads(n.Entry.ID) {
			last = append(last, func() { s.move(n) })
			continue
		}
		s.move(n)
	}
	for _, d := range s.demotionsAndRemovals {
		switch {
		case d.done || s.refusalByGoal[d.goal].Code != "":
		case leads(d.entry.ID):
			last = append(last, func() { s.demoteUp(d) })
		default:
			s.demoteUp(d)
		}
	}
	for _, f := range last {
		f()
	}
}

// demoteUp demotes a manager that is up, and takes the tasks off it where it goes.
func (s *changePlanner) demoteUp(d *drop) {
	s.demote(d)
	if d.done {
		s.drain(d)
	}
}

// drain takes the tasks off a node that is up and goes.
func (s *changePlanner) drain(d *drop) {
	if !d.remove || !d.entry.Ready() || d.entry.Availability == schema.AvailabilityDrain {
		return
	}
	s.addStepChangingSwarmNode(d.entry, d.node, document.Step{Kind: document.UpdateNode, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(drainTimeout), Change: &document.NodeChange{Availability: schema.AvailabilityDrain}},
		"Ends all tasks of %s before it is removed", s.Cluster.Membership.DescribeEntry(d.entry, d.node))
}

// removeEntries takes entries out of the swarm's list that are no managers any more.
func (s *changePlanner) removeEntries() {
	for _, d := range s.demotionsAndRemovals {
		if !d.remove || !d.done {
			continue
		}
		s.goalsReachedBySteps[d.goal] = true
		risk := document.Interrupts
		if d.node != nil && (d.node.Entry == nil || d.node.Entry.ID != d.entry.ID) {
			risk = document.Safe // the host is back under another ID
		}
		s.addStepChangingSwarmNode(d.entry, d.node, document.Step{Kind: document.RemoveNode, Risk: risk, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout)}, "%s Removes it by force", d.why)
		s.requireApprovalOfIdleVolumes(d.entry)
	}
}
