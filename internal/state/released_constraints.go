package state

import (
	"maps"
	"slices"
)

// Package placement sets these for two released methods. It imports this package, and so can't be imported here. Each
// public package that has the methods' types imports placement.
var (
	PlacementUnmet     func(nodes []SwarmNode, constraints []string) []string
	PlacementAfterMove func(m *Move, st *State, constraints []string, targets map[string]SwarmNode) []string
)

// UnmetConstraints returns the owner's placement constraints of a service if none of the nodes fulfils them all.
func (a *Application) UnmetConstraints(nodes []SwarmNode) []string {
	return PlacementUnmet(nodes, a.Constraints)
}

// Placed returns the constraints of a service on the new side. targets has the new nodes by their names.
func (m *Move) Placed(constraints []string, targets map[string]SwarmNode) []string {
	return PlacementAfterMove(m, &State{Swarm: &Swarm{Nodes: slices.Collect(maps.Values(targets))}}, constraints, targets)
}
