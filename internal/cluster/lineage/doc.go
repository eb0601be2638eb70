// Package lineage reconstructs a swarm's history of recoveries from its backups, and decides which backup "latest"
// means.
//
// An epoch is the period between two recoveries. A branch is an epoch together with the epochs that it continues. An
// ordinary history has one branch, and a trial restore on other hosts that writes to the same repository adds another.
//
// [Continuity] asks the same of a single host: whether its data continues what the repositories have of it.
package lineage
