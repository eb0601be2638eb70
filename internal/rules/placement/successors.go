package placement

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// WithSuccessors returns placement constraints that name the successors of lost nodes. The constraints by
// which requeen has tied a service to its data are among them.
func WithSuccessors(constraints []string, list []state.Succession) []string {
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

// AfterMove returns the constraints of a service on the new side of a move. targets has the new nodes by their names.
func AfterMove(m *state.Move, st *state.State, constraints []string, targets map[string]state.SwarmNode) []string {
	if len(m.Applications) > 0 {
		target := targets[m.Nodes[0].To]
		return append(lists.Filter(constraints, func(text string) bool { return !Parse(text).NamesNode() }), st.Tie(&target))
	}
	return WithSuccessors(constraints, lists.Map(m.Nodes, func(n state.MovedNode) state.Succession {
		to := targets[n.To]
		return state.Succession{FormerID: n.ID, ID: to.ID, FormerHostname: n.Hostname, Hostname: to.Hostname, IsHostnameShared: st.IsHostnameShared(to.Hostname)}
	}))
}
