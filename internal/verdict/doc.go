// Package verdict says of each application whether its backups protect it. Status, metrics, the end of a run,
// messages and the heartbeat all repeat this one judgement. Whether a single copy is good is state's
// Grade, by which latest and retention choose, too.
//
// It is pure: it has no clock, contacts nothing and knows no plan.
package verdict
