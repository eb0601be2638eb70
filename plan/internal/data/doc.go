// Package data writes the steps and hazards that bring the applications' data back: volumes, directories, images, dumps
// and containers. The rooms restore, recovery and shape make a Restore (request.go) to a Target, and RestoreSteps plans
// it in fixed phases (phases.go). It does not choose the backup, and does not decide whether the swarm is recovered.
package data
