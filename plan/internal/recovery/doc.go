// Package recovery plans how a swarm comes back that has lost its quorum, its disks or its nodes. phases.go is its
// entry. Each rung of the ladder has a file: start.go, force.go, restore.go and grow.go. Force and restore end in
// takeover.go, and then ask the room restore for the applications.
package recovery
