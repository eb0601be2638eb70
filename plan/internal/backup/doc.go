// Package backup plans new backups of the swarm and its data, the completion of interrupted backups, copies between
// repositories, and pruning. It also determines how a configuration changes the protection that backups provide. Its
// entry points are in phases.go.
package backup
