package state

import (
	"slices"
	"strings"
)

// FitsElsewhere tells whether a service with these placement constraints could ever be started on another node
// than one, also on a node that is away now. What can't be judged here keeps it from none.
func FitsElsewhere(nodes []SwarmNode, constraints []string, nodeID string) bool {
	return slices.ContainsFunc(nodes, func(n SwarmNode) bool { return n.ID != nodeID && len(Unfulfilled(&n, constraints)) == 0 })
}

// Unfulfilled are the placement constraints that keep a service from a node. One that can't be judged
// does not.
func Unfulfilled(n *SwarmNode, constraints []string) []string {
	return slices.DeleteFunc(slices.Clone(constraints), func(c string) bool { is, judged := fulfils(n, c); return is || !judged })
}

// UnmetConstraints returns the owner's placement constraints of a service if none of the nodes fulfils them all.
func (a *Application) UnmetConstraints(nodes []SwarmNode) []string {
	own := OwnConstraints(a.Constraints)
	if slices.ContainsFunc(nodes, func(n SwarmNode) bool { return len(Unfulfilled(&n, own)) == 0 }) {
		return nil
	}
	return own
}

// IsUnjudged reports whether a placement constraint asks for something that requeen does not observe, such as a label of the engine.
func IsUnjudged(constraint string) bool {
	_, judged := fulfils(&SwarmNode{}, constraint)
	return !judged
}

func fulfils(n *SwarmNode, constraint string) (is, judged bool) {
	key, want, equal := strings.Cut(constraint, "==")
	if !equal {
		var unequal bool
		if key, want, unequal = strings.Cut(constraint, "!="); !unequal {
			return false, false
		}
	}
	value := ""
	switch key = strings.TrimSpace(key); {
	case key == "node.id":
		value = n.ID
	case key == "node.hostname":
		value = n.Hostname
	case key == "node.role":
		value = n.Role
	case strings.HasPrefix(key, "node.labels."):
		value = n.Labels[strings.TrimPrefix(key, "node.labels.")]
	case key == "node.platform.os":
		value = "linux" // as every host of requeen has
	default:
		return false, false
	}
	return strings.EqualFold(value, strings.TrimSpace(want)) == equal, true
}

// SelectsNodes reports whether the owner has chosen the nodes of a service, by a label or a name. The data of any
// other global service are each node's own.
func SelectsNodes(constraints []string) bool {
	return slices.ContainsFunc(OwnConstraints(constraints), func(c string) bool {
		key, operator, _ := SplitConstraint(c)
		return operator == "==" && key != "node.role" && !strings.HasPrefix(key, "node.platform.")
	})
}
