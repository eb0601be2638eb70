package placement

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RewriteConstraintsToSuccessors returns the constraints with each reference to a lost node rewritten to its
// replacement. That includes the constraints that requeen added to keep a service with its data.
func RewriteConstraintsToSuccessors(constraints []string, list []state.Succession) []string {
	changed := slices.Clone(constraints)
	for i, text := range constraints {
		c := Parse(text)
		for _, s := range list {
			if next := s.Rewrite(text, c.Key, c.Operator(), c.Value); next != text {
				changed[i] = next
			}
		}
	}
	return changed
}

// ConstraintsAfterMove returns the constraints that a service needs on the target side of a move. targets maps the names of the
// new nodes to their swarm entries.
func ConstraintsAfterMove(m *state.Move, st *state.State, constraints []string, targets map[string]state.SwarmNode) []string {
	if len(m.Applications) > 0 {
		target := targets[m.Nodes[0].To]
		return append(lists.Filter(constraints, func(text string) bool { return !Parse(text).TestsNodeIDOrHostname() }),
			st.Tie(&target))
	}
	return RewriteConstraintsToSuccessors(constraints, lists.Map(m.Nodes, func(n state.MovedNode) state.Succession {
		to := targets[n.To]
		return state.Succession{
			FormerID: n.ID, ID: to.ID,
			FormerHostname: n.Hostname, Hostname: to.Hostname, IsHostnameShared: st.IsHostnameShared(to.Hostname),
		}
	}))
}
