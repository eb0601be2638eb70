// Package data plans the steps and hazards of the applications' data: volumes, directories, images and dumps.
// backup.go plans how they are read. Restorable finds the places of a backup's sources, and RestoreSteps plans
// a Restore of them (request.go) to a Target, in fixed phases (phases.go).
//
// It is as pure as package plan, its only importer. It does not choose the backup to restore, and does not decide
// whether the swarm is recovered. All that it needs of the planner is Builder.
package data
