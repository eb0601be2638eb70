// Package backup plans new backups of the swarm and of its data, finishes interrupted ones, and plans their copies
// and their pruning. It also finds how a configuration changes the protection. phases.go is its entry.
package backup
