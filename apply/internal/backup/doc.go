// Package backup runs the backup steps of a plan: it copies a manager's swarm state, reads the applications' data, and
// copies and prunes the backups in repositories. It also restarts the managers and services that a failed backup has
// stopped. steps.go lists the step kinds.
package backup
