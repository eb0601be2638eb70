// Package recovery plans the recovery of a swarm that has lost its quorum, its disks or its nodes.
//
// The entry points are in phases.go. Each recovery strategy has its own file: start.go starts the existing managers,
// force.go creates a new cluster from a surviving manager, restore.go creates one from a backup, and grow.go lets nodes
// rejoin. order.go lists the phases of force and restore, and takeover.go implements the phases that they share.
package recovery
