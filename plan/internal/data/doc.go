// Package data plans the steps and hazards that restore application data: volumes, directories, images, database dumps
// and standalone containers.
//
// The packages restore, recovery and shape build a Restore (request.go) for a Target, and AddRestoreSteps plans it in
// fixed phases (phases.go). This package does not choose the backup, and does not decide whether the swarm is
// recovered.
package data
