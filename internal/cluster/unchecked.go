package cluster

import (
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// UncheckedNodeGroup are nodes whose application data was not observed for the same reason.
type UncheckedNodeGroup struct {
	Names  []string
	Remedy string
	// OnlyUnreachableNodeName is the only one of Names if that node's host can't be reached, and otherwise "".
	OnlyUnreachableNodeName string
}

// GroupUncheckedNodesByRemedy groups nodes whose application data was not observed by the remedy that applies to them.
func (ms *Membership) GroupUncheckedNodesByRemedy(names []string) (groups []UncheckedNodeGroup) {
	for _, alike := range words.GroupBy(names, func(name string) string { return uncheckedRemedy(ms.Node(name), "") }) {
		n := ms.Node(alike[0])
		group := UncheckedNodeGroup{Names: alike, Remedy: uncheckedRemedy(n, words.Some(alike))}
		if len(alike) == 1 && n != nil && n.Host.Looked != state.Present && !n.Declared.Connection.None {
			group.OnlyUnreachableNodeName = alike[0]
		}
		groups = append(groups, group)
	}
	return groups
}

// uncheckedRemedy returns the remedy for the named nodes, which are all like n. n is nil if they are not declared.
func uncheckedRemedy(n *Node, names string) string {
	switch {
	case n == nil:
		return "To declare " + names + " in the configuration: requeen node add"
	case n.Declared.Connection.None:
		return "Declare a connection for " + names + "."
	case n.Host.Looked == state.Present:
		return "Check that Docker is running on " + names + ", and that it responds."
	case n.Host.Problem != nil && n.UnreachableHostRemedy() != diag.Remedy(diag.HostUnreachable):
		return n.UnreachableHostRemedy()
	}
	return "Check that SSH reaches " + names + "."
}
