package state

import (
	"maps"
	"slices"
)

// Package placement sets these functions to implement two released methods. It imports this package, so this package
// can't import it. Every public package that exposes the methods' types imports placement.
var (
	// UnmetConstraintsFunc implements Application.UnmetConstraints.
	UnmetConstraintsFunc func(nodes []SwarmNode, constraints []string) []string
	// ConstraintsAfterMoveFunc implements Move.Placed.
	ConstraintsAfterMoveFunc func(m *Move, st *State, constraints []string, targets map[string]SwarmNode) []string
)

// UnmetConstraints returns the service's own placement constraints, without requeen's, if none of the nodes satisfies
// them all. Otherwise it returns nil.
func (a *Application) UnmetConstraints(nodes []SwarmNode) []string {
	return UnmetConstraintsFunc(nodes, a.Constraints)
}

// Placed returns a service's placement constraints, rewritten to refer to the nodes that the move takes it to. targets
// maps the names of the new nodes to their entries in the swarm.
func (m *Move) Placed(constraints []string, targets map[string]SwarmNode) []string {
	st := &State{Swarm: &Swarm{Nodes: slices.Collect(maps.Values(targets))}}
	return ConstraintsAfterMoveFunc(m, st, constraints, targets)
}
