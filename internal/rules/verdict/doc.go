// Package verdict says of each application whether its backups protect it. Status, metrics, the end of a run,
// messages and the heartbeat all repeat this one judgement. Whether a single copy is good is state's
// Grade, by which latest and retention choose, too.
//
// It also has the rules about losses. MarkSuspect marks the copies of a new backup that have lost rows, files or their
// database, and DataChanges finds the losses that may be on purpose.
//
// It is pure: it has no clock, contacts nothing and knows no plan.
package verdict
