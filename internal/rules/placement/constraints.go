package placement

import (
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Constraint is a parsed placement constraint. The zero value stands for a constraint that the swarm can't parse.
type Constraint struct {
	// Key and Value are the two operands. Key is in lower case, except for the name of a label.
	Key, Value       string
	IsEqualsOperator bool // true for the operator ==, and false for !=

	parsed []swarmkitConstraint
}

const (
	nodeLabelPrefix   = "node.labels."
	engineLabelPrefix = "engine.labels."
)

// parsedConstraintCache maps the text of each constraint to its parsed Constraint, because one plan matches the same
// constraints thousands of times.
var parsedConstraintCache sync.Map

// Parse parses a placement constraint with swarmkit's parser. It returns the zero Constraint if the text is invalid.
func Parse(text string) Constraint {
	if known, isKnown := parsedConstraintCache.Load(text); isKnown {
		c, _ := known.(Constraint)
		return c
	}
	c := parseWithSwarmkit(text)
	parsedConstraintCache.Store(text, c)
	return c
}

// Operator returns == or !=.
func (c Constraint) Operator() string {
	if c.IsEqualsOperator {
		return "=="
	}
	return "!="
}

// NodeLabelKey returns the name of the node label that the constraint tests, or "" if the constraint tests something else.
func (c Constraint) NodeLabelKey() string {
	if name, isOnLabel := strings.CutPrefix(c.Key, nodeLabelPrefix); isOnLabel {
		return name
	}
	return ""
}

// TestsNodeIDOrHostname reports whether the constraint tests a node's ID or hostname.
func (c Constraint) TestsNodeIDOrHostname() bool {
	return c.Key == "node.id" || c.Key == "node.hostname"
}

// IsUndecidable reports whether a constraint can't be evaluated for a node, because the constraint is invalid or tests a
// property that was not observed.
func IsUndecidable(n *state.SwarmNode, text string) bool { return Parse(text).isUndecidable(n) }

func (c Constraint) isUndecidable(n *state.SwarmNode) bool {
	if label, isOnEngine := strings.CutPrefix(c.Key, engineLabelPrefix); isOnEngine {
		return n.Description == nil || n.Description.EngineLabels[label] == state.HiddenLabel
	}
	switch c.Key {
	case "node.platform.arch":
		return n.Description == nil
	case "node.ip":
		return n.Addr == ""
	}
	return c.parsed == nil
}

// UnsatisfiedConstraints returns the constraints that a node does not satisfy. A constraint that can't be evaluated counts as
// satisfied.
func UnsatisfiedConstraints(n *state.SwarmNode, constraints []string) (list []string) {
	for _, text := range constraints {
		if c := Parse(text); !c.isUndecidable(n) && !c.matches(n) {
			list = append(list, text)
		}
	}
	return list
}

// AnyOtherNodeSatisfies reports whether any node other than nodeID satisfies the constraints. Nodes that are down or drained
// count too.
func AnyOtherNodeSatisfies(nodes []state.SwarmNode, constraints []string, nodeID string) bool {
	return slices.ContainsFunc(nodes, func(n state.SwarmNode) bool {
		return n.ID != nodeID && len(UnsatisfiedConstraints(&n, constraints)) == 0
	})
}

// UserConstraintsIfUnsatisfiable returns a service's user-defined constraints if no node satisfies them all, and nil
// otherwise. Constraints that requeen added are ignored.
func UserConstraintsIfUnsatisfiable(nodes []state.SwarmNode, constraints []string) []string {
	own := state.OwnConstraints(constraints)
	if slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return len(UnsatisfiedConstraints(&n, own)) == 0 }) {
		return nil
	}
	return own
}

// SelectsByLabelOrName reports whether user-defined constraints select a service's nodes by label or by name. A global service
// without such constraints is assumed to keep separate data for each node.
func SelectsByLabelOrName(constraints []string) bool {
	return slices.ContainsFunc(state.OwnConstraints(constraints), func(text string) bool {
		c := Parse(text)
		return c.IsEqualsOperator && c.Key != "node.role" && !strings.HasPrefix(c.Key, "node.platform.")
	})
}

// SingleNodeConstraints returns the user-defined constraints that require one particular node, by its ID or hostname.
func SingleNodeConstraints(constraints []string) []string {
	return lists.Filter(state.OwnConstraints(constraints), func(text string) bool {
		return Parse(text).TestsNodeIDOrHostname() && Parse(text).IsEqualsOperator
	})
}
