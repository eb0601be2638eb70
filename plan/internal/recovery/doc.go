// Package recovery plans how a swarm comes back that has lost its quorum, its disks or its nodes. phases.go is its
// entry. Each rung of the ladder has a file: start.go, force.go, restore.go and grow.go. order.go lists the phases of
// force and restore, which share those of takeover.go.
package recovery
