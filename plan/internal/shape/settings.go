package shape

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// newcomer is a node over which services are to be spread, with the labels that it has
// once they are.
type newcomer struct {
	node   *cluster.Node
	joins  bool // in this plan
	labels map[string]string
}

// markNew marks a node that joins and takes tasks, so that a plan that is made after a cut
// knows that services are still to be spread over it.
func (s *changePlanner) markNew(n *cluster.Node, change *document.NodeChange) (until string) {
	if len(s.Cluster.Declared.Cluster.Rebalance) == 0 || change.Availability != "" || s.Plan.Creates() {
		return ""
	}
	s.newNodesToRebalanceOnto = append(s.newNodesToRebalanceOnto, newcomer{n, true, cluster.Unmarked(change.Labels)})
	change.Labels = pending(change.Labels)
	return ". The requeen label is removed once services are spread over " + n.Declared.Name
}

// findNew finds a node that an earlier plan has marked. The mark stays when its labels
// change, and until its engine takes part.
func (s *changePlanner) findNew(n *cluster.Node, change *document.NodeChange) {
	if !cluster.AwaitsRebalance(s.Cluster.Declared, n) {
		return
	}
	labels := cluster.Unmarked(n.Entry.Labels)
	if change.Labels != nil {
		labels, change.Labels = cluster.Unmarked(change.Labels), pending(change.Labels)
	}
	if n.IsReady() {
		s.newNodesToRebalanceOnto = append(s.newNodesToRebalanceOnto, newcomer{n, false, labels})
	}
}

// throughAtEnd is the manager by which services are updated once the roles are changed:
// the one by which the swarm is asked now, where it stays one.
func (s *changePlanner) throughAtEnd() *cluster.Node {
	stays := func(n *cluster.Node) bool {
		id := s.Sim.ID(n.Declared.Name)
		return s.Sim.Votes(id) && s.Sim.Up(id)
	}
	if n := s.Cluster.Quorum.PreferredManager(); n != nil && stays(n) {
		return n
	}
	return lists.Find(s.Cluster.Membership.Managers(), func(n *cluster.Node) bool { return n.Doubt == nil && n.Host.Looked == state.Present && stays(n) })
}

// pending are labels with the mark of a node over which services are to be spread.
func pending(labels map[string]string) map[string]string {
	marked := maps.Clone(labels)
	if marked == nil {
		marked = map[string]string{}
	}
	marked[state.RebalanceLabel] = "pending"
	return marked
}

// rebalance spreads the named services anew where nodes have joined that take tasks, by
// this plan or by one that was cut, and takes the marks off.
func (s *changePlanner) rebalance() {
	if len(s.newNodesToRebalanceOnto) == 0 || !s.TargetFlagCoversNode("") {
		return
	}
	via := s.throughAtEnd()
	names := lists.Map(s.newNodesToRebalanceOnto, func(n newcomer) string { return n.node.Declared.Name })
	for _, service := range s.Cluster.Declared.Cluster.Rebalance {
		if via == nil {
			break // no declared manager is left to ask
		}
		notice := s.StopFirstNoticeIfNeeded(service, s.HasStartFirstOrder(service))
		s.addStepOnNode(via, document.Step{Kind: document.Rebalance, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(rebalanceTimeout),
			Service: service, Notice: strings.TrimSpace(notice)},
			"Restarts the tasks of service %s by its own update rules, so that they are spread over %s, too. A swarm does not do that by itself.%s",
			service, words.Some(names), notice)
	}
	for _, n := range s.newNodesToRebalanceOnto {
		step := document.Step{Kind: document.UpdateNode, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout), Change: &document.NodeChange{Labels: n.labels}}
		const why = "The services are spread over %s. Removes the label that marked it as new (%s)"
		if n.joins {
			s.addStepOnNode(n.node, step, why, n.node.Declared.Name, state.RebalanceLabel)
		} else {
			entry := *n.node.Entry
			entry.Labels = n.labels // An earlier step has made any other change to the labels.
			s.addStepChangingSwarmNode(&entry, n.node, step, why, n.node.Declared.Name, state.RebalanceLabel)
		}
	}
}

// updateSwarm plans the swarm's settings and auto-lock in one step, first of all: a
// manager that joins later is sealed from its first start.
func (s *changePlanner) updateSwarm(cfg *schema.Config, st *state.State, via *cluster.Node) {
	c, parts, goals := swarmChange(cfg, st)
	if u := tooFewTicks(cfg, st); u != nil {
		s.refuseGoal(cluster.GoalSettings, "", *u)
		c, parts, goals = document.SwarmChange{Autolock: c.Autolock}, nil, nil
		if on := c.Autolock; on != nil {
			parts, goals = []string{"auto-lock " + words.OnOff(*on)}, []cluster.Goal{cluster.GoalAutolock(*on)}
		}
	}
	if len(parts) == 0 || !s.TargetFlagCoversNode("") {
		return
	}
	if via == nil {
		for _, goal := range goals {
			s.refuseGoal(goal, "", cluster.Unmet{Code: diag.SwarmDiffers,
				Reason: "The swarm's settings differ: " + words.Sentence(words.List(parts)) + " requeen can't reach any manager to change them.",
				Remedy: "Make the host of a manager reachable, then plan again."})
		}
		return
	}
	step := document.Step{Kind: document.UpdateSwarm, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout), Settings: &c}
	step.OldSettings = oldSettings(*st.Swarm)
	end := ""
	if c.Autolock != nil {
		step.Risk = document.Interrupts
		end = ". From then on, managers start without a key"
		if *c.Autolock {
			step.TimeoutSeconds = draft.Seconds(hosts.KeyTimeout)
			end = ". From then on, a manager that restarts waits for the unlock key"
			if to, _ := s.hosts.RotatedUnlockKeyDestination(); to != nil {
				step.KeyTo = to
				end += ". The key " + hosts.DescribeUnlockKeyDestination(to)
			}
		}
	}
	for _, goal := range goals {
		s.goalsReachedBySteps[goal] = true
	}
	s.addStepOnNode(via, step, "Changes the swarm's settings as declared: %s%s", words.List(parts), end)
}

// oldSettings returns a copy of the settings that a plan can change.
func oldSettings(swarm state.Swarm) *document.SwarmChange {
	if swarm.Settings == nil {
		return &document.SwarmChange{Autolock: &swarm.Autolock}
	}
	v := *swarm.Settings
	return &document.SwarmChange{Autolock: &swarm.Autolock, TaskHistoryLimit: &v.TaskHistoryLimit, CertExpiry: &v.CertExpiry,
		SnapshotInterval: &v.SnapshotInterval, LogEntriesForSlowFollowers: &v.LogEntriesForSlowFollowers,
		HeartbeatTick: &v.HeartbeatTick, ElectionTick: &v.ElectionTick, DispatcherHeartbeat: &v.DispatcherHeartbeat}
}

// swarmChange is what the swarm's spec is to have, in words too, and the goals of the
// differences that it reaches.
func swarmChange(cfg *schema.Config, st *state.State) (change document.SwarmChange, parts []string, goals []cluster.Goal) {
	if st.Swarm.Settings != nil {
		var list []cluster.Setting
		list, change = cluster.SettingDifferences(cfg, st)
		for _, d := range list {
			parts = append(parts, fmt.Sprintf("%s %s (now %s)", d.Name, d.Want, d.Have))
		}
		if len(list) > 0 {
			goals = append(goals, cluster.GoalSettings)
		}
	}
	if on := cfg.Cluster.Autolock; on != nil && *on != st.Swarm.Autolock {
		change.Autolock = on
		parts = slices.Insert(parts, 0, "auto-lock "+words.OnOff(*on))
		goals = slices.Insert(goals, 0, cluster.GoalAutolock(*on))
	}
	return change, parts, goals
}

// tooFewTicks refuses settings with which managers would elect a new leader before the
// old one could be heard; where both are declared, the configuration is refused before.
func tooFewTicks(cfg *schema.Config, st *state.State) *cluster.Unmet {
	want, have := cfg.Cluster.Settings, st.Swarm.Settings
	if have == nil || want.HeartbeatTick == nil && want.ElectionTick == nil {
		return nil
	}
	heartbeat, election := have.HeartbeatTick, have.ElectionTick
	if want.HeartbeatTick != nil {
		heartbeat = *want.HeartbeatTick
	}
	if want.ElectionTick != nil {
		election = *want.ElectionTick
	}
	if election > heartbeat {
		return nil
	}
	return &cluster.Unmet{Code: diag.SwarmDiffers, Remedy: "Declare both settings. " +
		"election_tick must be larger than heartbeat_tick, and is usually ten times as large.",
		Reason: fmt.Sprintf("The declared settings don't work together: with election_tick %d and heartbeat_tick %d, "+
			"managers would elect a new leader before the old one could send a heartbeat. No setting is changed.",
			election, heartbeat)}
}
