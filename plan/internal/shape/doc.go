// Package shape plans changes to a swarm's nodes, roles, labels and settings, and moves of applications to other nodes.
//
// It also forecasts where the services run after a plan, and prevents changes that would separate a service from its
// data. The entry points are in phases.go. A move reuses the steps of the backup, recovery and restore planners, as
// move_stages.go shows.
package shape
