// Package verdict decides for each application whether its backups protect it. The status report, the metrics, the
// summary of a run, notifications and the heartbeat all use this one result. Whether a single copy is good is decided
// by Grade in package state, which "latest" and retention use too.
//
// The package also detects losses of data. MarkSuspectCopies marks the copies in a new backup that have lost rows, files or
// their database, and DataChangesForManifest finds the losses that may have been intended.
//
// The package reads no clock, performs no I/O and does not depend on the planner.
package verdict
