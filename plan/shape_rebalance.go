package plan

import (
	"maps"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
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
func (s *shaping) markNew(n *cluster.Node, change *NodeChange) (until string) {
	if len(s.cluster.Declared.Cluster.Rebalance) == 0 || change.Availability != "" {
		return ""
	}
	s.news = append(s.news, newcomer{n, true, cluster.Unmarked(change.Labels)})
	change.Labels = pending(change.Labels)
	return ". The requeen label is removed once services are spread over " + n.Declared.Name
}

// findNew finds a node that an earlier plan has marked. The mark stays when its labels
// change, and until its engine takes part.
func (s *shaping) findNew(n *cluster.Node, change *NodeChange) {
	if !s.cluster.Spreads(n) {
		return
	}
	labels := cluster.Unmarked(n.Entry.Labels)
	if change.Labels != nil {
		labels, change.Labels = cluster.Unmarked(change.Labels), pending(change.Labels)
	}
	if n.IsReady() {
		s.news = append(s.news, newcomer{n, false, labels})
	}
}

// throughAtEnd is the manager by which services are updated once the roles are changed:
// the one by which the swarm is asked now, where it stays one.
func (s *shaping) throughAtEnd() *cluster.Node {
	stays := func(n *cluster.Node) bool {
		id := s.sim.ID(n.Declared.Name)
		return s.sim.Votes(id) && s.sim.Up(id)
	}
	if n := s.cluster.Through(); n != nil && stays(n) {
		return n
	}
	return lists.Find(s.cluster.Managers(), func(n *cluster.Node) bool { return n.Doubt == nil && n.Host.Looked == state.Present && stays(n) })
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
func (s *shaping) rebalance() {
	if len(s.news) == 0 || !s.wantsNode("") {
		return
	}
	via := s.throughAtEnd()
	names := lists.Map(s.news, func(n newcomer) string { return n.node.Declared.Name })
	for _, service := range s.cluster.Declared.Cluster.Rebalance {
		if via == nil {
			break // no declared manager is left to ask
		}
		s.on(via, Step{Kind: Rebalance, Risk: Interrupts, TimeoutSeconds: seconds(rebalanceTimeout), Service: service},
			"Restarts the tasks of service %s by its own update rules, so that they are spread over %s, too. A swarm does not do that by itself", service, words.Some(names))
	}
	for _, n := range s.news {
		step := Step{Kind: UpdateNode, Risk: Safe, TimeoutSeconds: seconds(nodeTimeout), Change: &NodeChange{Labels: n.labels}}
		const why = "The services are spread over %s. Removes the label that marked it as new (%s)"
		if n.joins {
			s.on(n.node, step, why, n.node.Declared.Name, state.RebalanceLabel)
		} else {
			s.at(n.node.Entry, n.node, step, why, n.node.Declared.Name, state.RebalanceLabel)
		}
	}
}
