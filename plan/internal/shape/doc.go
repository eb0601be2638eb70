// Package shape plans the swarm's nodes, roles, labels and settings, and the moves of applications to other nodes.
// It forecasts where the services run after a plan, and restrains changes that would part one from its data.
// phases.go is its entry. A move is made of the steps of the other rooms: see move_stages.go.
package shape
